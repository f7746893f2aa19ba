/** Finds the conditions, phases, counters and pause markers of a custom object. @module */
import { getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { type Counter, readCounters } from "./counters.ts";
import { type Field, type LiveCondition, parseCondition, selectFields } from "./helpers.ts";
import type { ProjectRule } from "./types.ts";
import { namesCompletion, namesFailure, namesPause, namesProgress } from "./vocabulary.ts";

export interface CustomStatus {
  object: JsonObject;
  /** The conditions that describe the current generation. */
  conditions: LiveCondition[];
  /** The conditions that describe another generation. */
  outdated: LiveCondition[];
  /** The current condition that summarizes the others. */
  summary: LiveCondition | undefined;
  /** The phases, including the fields in `health`. */
  phases: Field<string>[];
  /** The fields that explicitly report health. */
  health: Field<string>[];
  /** The status and the objects nested in it, except for conditions and records of the past. */
  sections: Field<JsonObject>[];
  counters: Counter[];
  /** Whether a phase or condition reports that the work is done. */
  hasCompleted: boolean;
  /** Describes how the object is paused, if it is. */
  pause: string | undefined;
  /** Whether the workload was shut down on purpose, so that it is not expected to be ready. */
  isStopped: boolean;
}

/** In order of precedence. */
const SUMMARY_TYPES = ["Ready", "Available", "Healthy", "Succeeded"];
const PAUSE_TYPES = ["Paused", "Suspended", "ReconciliationPaused", "Stopped"];
const PAUSE_FIELDS = ["spec.paused", "spec.pause", "spec.suspend", "spec.suspended"];
const PHASE_FIELD = /^(phase|state|status|health)$/;
/** Fields such as `clusterStatus`, unless they describe an earlier or a desired state. */
const QUALIFIED_PHASE_FIELD = /^(?!last|previous|desired|target)\w+(Phase|State|Status)$|^compliant$/;
const HEALTH_FIELD = /(^h|[a-z]H)ealth(Status|State)?$|^(isH|h)ealthy$/;
/** Limits the search for embedded containers and counters. */
const MAX_DEPTH = 7;
/** Condition types that name the goal of a lifecycle. */
const GOAL_TYPES = ["Ready", "Running", "Succeeded", "Complete", "Completed"];
const STARTUP_TYPE = /^(Pending|Waiting|Queued|Submitted|Creating|Initializing|Starting)$/;

export function readCustomStatus(
  object: JsonObject,
  projectPause: string | undefined,
  rule: ProjectRule | undefined,
): CustomStatus {
  const own = readConditions(isObject(object.status) ? object.status : {}).filter((c) =>
    !isDueToZeroScale(c, object) && !rule?.ignores?.includes(c.type)
  );
  const all = own.length > 0 ? own : readNestedConditions(object);
  const health = readHealth(object);
  const phases = [...health, ...readPhases(object, own.some((c) => SUMMARY_TYPES.includes(c.type)))];
  const sections = selectFields(object, "status").flatMap((status) => listSections(status, MAX_DEPTH));
  const current = all.filter((c) => isCurrent(c, object));
  const field = PAUSE_FIELDS.flatMap((path) => selectFields(object, path)).find(({ value }) => value === true) ??
    phases.find(({ value, parent }) => parent === object.status && namesPause(value));
  const condition = current.find((c) =>
    c.status === "True" ? PAUSE_TYPES.includes(c.type) : SUMMARY_TYPES.includes(c.type) && namesPause(c.reason)
  );
  const pause = projectPause ?? (field && `${field.path} is ${field.value}`) ??
    (condition && (condition.reason || `${condition.type}=True`));
  // Pausing increments the generation and stops the controller, so its last report still applies.
  const conditions = pause ? all : current;
  const summary = SUMMARY_TYPES.flatMap((type) => own.find((c) => c.type === type) ?? [])
    .find((c) => conditions.includes(c));
  return {
    object,
    conditions,
    outdated: pause ? [] : all.filter((c) => !isCurrent(c, object)),
    summary,
    phases,
    health,
    sections,
    // A project's required condition already reports when its work is done.
    counters: readCounters(sections, object).filter(({ type }) => type === "Readiness" || !rule?.requires),
    hasCompleted: phases.some(({ value }) => namesCompletion(value)) ||
      conditions.some((c) => c.status === "True" && /^(Succeeded|Completed?)$/.test(c.type)),
    pause,
    isStopped: /stopped|hibernated/i.test(pause ?? ""),
  };
}

function isCurrent({ observedGeneration }: LiveCondition, object: JsonObject): boolean {
  const generation = getNumber(object, "metadata", "generation");
  return !observedGeneration || generation === undefined || observedGeneration === generation;
}

function isDueToZeroScale({ type, status, reason }: LiveCondition, object: JsonObject): boolean {
  return type === "Available" && status === "False" && !namesFailure(reason) &&
    getNumber(object, "spec", "replicas") === 0 && getNumber(object, "status", "replicas") === 0;
}

/** Some operators append to the list instead of updating it, so the last condition of a type counts. */
function readConditions(parent: JsonObject): LiveCondition[] {
  const list = getItems(parent, "conditions").map(parseCondition);
  return [...new Map(dropPastStates(list, parent).map((c) => [c.type, c])).values()];
}

/**
 * Some operators add a True condition for each state that they enter, and never reset one. The present state is the one
 * that the phase names, or else a goal that was reached later.
 */
function dropPastStates(list: LiveCondition[], parent: JsonObject): LiveCondition[] {
  const isPassing = ({ type }: LiveCondition) =>
    /^(Failed|Error|Paused)$/.test(type) ||
    /^(?!Progressing|Reconciling)[A-Z][a-z]+$/.test(type) && namesProgress(type);
  if (list.some((c) => c.status === "False" && isPassing(c))) return list;
  const phase = (getString(parent, "phase") || getString(parent, "state")).toLowerCase();
  const named = list.findLast((c) => c.type.toLowerCase() === phase);
  const present = named ?? list.findLast((c) => GOAL_TYPES.includes(c.type));
  if (present?.status !== "True") return list;
  const position = list.indexOf(present);
  return list.filter((c, index) => {
    const age = c.since && present.since ? present.since - c.since : 0;
    if (index >= position || age < 0) return true;
    // An object can become ready in the middle of an upgrade, so only the phase can show that one is over.
    return !(named ? isPassing(c) : STARTUP_TYPE.test(c.type) || c.type === "Failed" && age > 0);
  });
}

/** Reads conditions that are reported per parent or component, such as `status.parents[].conditions`. */
function readNestedConditions(object: JsonObject): LiveCondition[] {
  return [...selectFields(object, "status.*"), ...selectFields(object, "status.*.*")]
    .flatMap(({ path, value }) => isObject(value) && !isHistory(path) ? readConditions(value) : []);
}

/** Returns the standard phase fields. Less certain ones count only if the status has nothing better. */
function readPhases(object: JsonObject, hasSummary: boolean): Field<string>[] {
  const select = (pattern: string, name: RegExp) =>
    selectFields(object, pattern).filter((field): field is Field<string> =>
      typeof field.value === "string" && field.value !== "" && name.test(field.path.split(".").at(-1)!) &&
      !isHistory(field.path)
    );
  // A component's state is often Unknown only because the operator does not assess it.
  const components = (...patterns: string[]) =>
    patterns.flatMap((pattern) => select(pattern, PHASE_FIELD)).filter(({ value }) => !/^unknown$/i.test(value));
  const standard = select("status.*", PHASE_FIELD);
  if (hasSummary) return standard;
  // The last operation is the one that applies the current spec. Its success alone does not make the object healthy.
  const operation = ["status.lastOperation.state", "status.lastOperationStatus"]
    .flatMap((path) => selectFields(object, path))
    .filter((field): field is Field<string> => typeof field.value === "string" && !namesCompletion(field.value));
  if (standard.length > 0) return [...standard, ...operation];
  return [
    ...operation,
    ...select("status", PHASE_FIELD),
    ...select("status.*", QUALIFIED_PHASE_FIELD),
    ...components("status.*.*", "status.*.*.health"),
  ];
}

/** Returns fields such as `status.health`, `status.health.status` and `status.clusterHealth`, and the health of components. */
function readHealth(object: JsonObject): Field<string>[] {
  const own = selectFields(object, "status.*").filter(({ path }) => HEALTH_FIELD.test(path.slice("status.".length)))
    .flatMap((field) =>
      isObject(field.value)
        ? ["status", "state", "overall"].flatMap((name) => selectFields(object, `${field.path}.${name}`))
        : [field]
    );
  const components = selectFields(object, "status.*.health").filter(({ value }) =>
    typeof value !== "string" || !/^unknown$/i.test(value)
  );
  return [...own, ...components]
    .filter(({ path, value }) => (typeof value === "boolean" || typeof value === "string" && value) && !isHistory(path))
    .map((field) => ({ ...field, value: String(field.value) }));
}

function listSections({ path, value, parent }: Field, depth: number): Field<JsonObject>[] {
  if (typeof value !== "object" || value === null || depth === 0) return [];
  const nested = Object.entries(value)
    .filter(([name, child]) =>
      typeof child === "object" && !/conditions$|^retries/i.test(name) && !isHistory(`.${name}`)
    )
    .flatMap(([name, child]) => listSections({ path: `${path}.${name}`, value: child, parent: value }, depth - 1));
  return isObject(value) ? [{ path, value, parent }, ...nested] : nested;
}

const isHistory = (path: string): boolean => /\.(last|previous)|history/i.test(path);
