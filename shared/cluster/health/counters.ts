/** Finds the progress counters in a custom object's status, such as `readyMembers` and `members`. @module */
import { getNumber } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import type { Field } from "./helpers.ts";
import { toWords } from "./vocabulary.ts";

export interface Counter {
  /** Whether it counts the parts that are ready, or the work that is done. */
  type: "Readiness" | "Completion";
  /** Whether it has reached its goal. Work that ended with failures is neither met nor unfinished. */
  state: "Met" | "Unfinished" | "Inconclusive";
  description: string;
}

/** A numeric field, whose name is split into its role and the noun that it counts. */
interface Count {
  name: string;
  role: Role | undefined;
  noun: string;
  value: number;
}

/** In order of precedence: `desiredHealthy` is a goal. */
const ROLES = {
  goal: /^(desired|expected|wanted)$/,
  total: /^total$/,
  ready: /^(ready|healthy)$/,
  available: /^available$/,
  done: /^(completed?|succeeded|successful|finished|done|processed)$/,
  failed: /^(failed|errored)$/,
  skipped: /^skipped$/,
};
type Role = keyof typeof ROLES;
const ROLE_NAMES = Object.keys(ROLES) as Role[];
const FILLER = /^(count|num|number|of|current|scheduled)$/;
/** For other nouns, such as addresses, `available` is the free part of a total. */
const WORKLOAD_NOUN = /^(replica|pod|instance|member|node|machine|worker)$/;
const PROGRESS_FIELD = /^(progress|completions?|completed)( percent(age)?)?$|^percent(age)? (completed?|done)$/;

export function readCounters(sections: readonly Field<JsonObject>[], object: JsonObject): Counter[] {
  return sections.flatMap((section) => [
    ...readPairs(section, section.path === "status" ? object.spec : undefined),
    ...readProgressFields(section),
  ]);
}

function readPairs({ path, value: section }: Field<JsonObject>, spec: JsonValue | undefined): Counter[] {
  const all = readCounts(section);
  const byNoun = Map.groupBy(all, ({ noun }) => noun);
  const inSpec = new Map(readCounts(spec).filter(isGoal).map((count) => [count.noun, count]));
  const counters: Counter[] = [];
  for (const [noun, counts] of byNoun) {
    const find = (role: Role | undefined): Count | undefined => counts.find((count) => count.role === role);
    // The generic rule compares the counts of a Deployment itself.
    if (path === "status" && noun === "replica" && !find("total") && !find("goal")) continue;
    const goal = find("goal") ?? find("total") ?? find(undefined) ?? inSpec.get(noun) ??
      (noun ? undefined : all.find((count) => WORKLOAD_NOUN.test(count.noun) && isGoal(count)));
    const isWorkload = goal?.role === "goal" || WORKLOAD_NOUN.test(goal?.noun ?? "");
    const ready = find("ready") ?? (isWorkload ? find("available") : undefined);
    const actual = ready ?? find("done");
    if (!actual || !goal || goal.value <= 0) continue;
    const failed = ready ? 0 : find("failed")?.value ?? 0;
    const skipped = ready ? 0 : find("skipped")?.value ?? 0;
    counters.push({
      type: ready ? "Readiness" : "Completion",
      state: actual.value + failed + skipped < goal.value ? "Unfinished" : failed > 0 ? "Inconclusive" : "Met",
      description: `${path}.${actual.name} is ${actual.value} of ${goal.value}`,
    });
  }
  return counters;
}

function isGoal({ role }: Count): boolean {
  return !role || role === "goal" || role === "total";
}

function readCounts(section: JsonValue | undefined): Count[] {
  return Object.keys(isObject(section) ? section : {}).flatMap((name) => {
    const value = getNumber(section, name);
    if (value === undefined) return [];
    const words = toWords(name).split(" ").filter((word) => !FILLER.test(word));
    const role = ROLE_NAMES.find((candidate) => words.some((word) => ROLES[candidate].test(word)));
    const noun = words.filter((word) => !ROLE_NAMES.some((other) => ROLES[other].test(word))).join(" ").replace(
      /s$/,
      "",
    );
    return role || noun ? [{ name, role, noun, value }] : [];
  });
}

/** Reads fields such as `ready: 1/3`, `progress: 45%` and `percentComplete: 45`. */
function readProgressFields({ path, value: section }: Field<JsonObject>): Counter[] {
  return Object.entries(section).flatMap(([name, value]): Counter[] => {
    if (typeof value === "object") return [];
    const text = /percent/i.test(name) && typeof value === "number" ? `${value}%` : String(value);
    const [, actual, total] = /^(\d+(?:\.\d+)?)(?:%|\/([1-9]\d*))$/.exec(text) ?? [];
    if (actual === undefined) return [];
    const isReadiness = total !== undefined && /ready|replicas/i.test(name);
    if (!isReadiness && !PROGRESS_FIELD.test(toWords(name))) return [];
    return [{
      type: isReadiness ? "Readiness" : "Completion",
      state: Number(actual) < Number(total ?? 100) ? "Unfinished" : "Met",
      description: `${path}.${name} is ${value}`,
    }];
  });
}
