/** Deliberate bugs that only show under faults. The crash suite must detect each of them. @module */
import { WriteThroughCache } from "../../../shared/status/release/mod.ts";
import { type Reference, runWithFault } from "./runner.ts";
import type { ScriptName } from "./rollout.ts";
import { FAULT_KINDS, type FaultKind } from "./fault_injector.ts";
import type { SimulationOptions } from "../../harness/simulation.ts";

export interface InjectedBug {
  name: string;
  script: ScriptName;
  options: SimulationOptions;
  /** The fault kinds that expose the bug when injected at a write whose name matches `at`. */
  kinds: readonly FaultKind[];
  at: RegExp;
  /** Patches the bug into Convoy's code. Returns a function that restores the code. */
  inject?(): () => void;
}

export const INJECTED_BUGS: readonly InjectedBug[] = [
  {
    name: "the status reports Applied before the object is applied",
    script: "rollout",
    options: { writeDelay: { ms: 1_000, matches: (info) => info.verb === "patch" && info.name === "last" } },
    kinds: ["after"],
    at: /^upgrade.* manager: patch releases.* #[4-7]$/,
  },
  {
    name: "the inventory is written after the apply",
    script: "verbs",
    options: {
      writeDelay: { ms: 5_000, matches: (info) => info.query.get("fieldManager") === "convoy-release-inventory" },
    },
    kinds: ["before"],
    at: /^install, manager: patch namespaces/,
  },
  {
    name: "the finalizer is removed before the objects are deleted",
    script: "rollout",
    options: { writeDelay: { ms: 1_000, matches: (info) => info.verb === "delete" && info.resource === "jobs" } },
    kinds: ["after"],
    at: /^delete, manager: update releases/,
  },
  {
    name: "a process ignores its own writes while its cache is stale",
    script: "rollout",
    options: {},
    kinds: ["stale"],
    at: /^install.* manager: patch releases/,
    inject() {
      const { record: remember } = WriteThroughCache.prototype;
      WriteThroughCache.prototype.record = () => {};
      return () => void (WriteThroughCache.prototype.record = remember);
    },
  },
  {
    name: "informers never relist",
    script: "rollout",
    options: { neverLists: true },
    kinds: ["lost"],
    at: /^install.* patch releaseinventories/,
  },
];

/** Returns a description of the first run that detects the bug, or undefined if none does. */
export async function detectBug(bug: InjectedBug, references: readonly Reference[]): Promise<string | undefined> {
  const reference = references.find((r) => r.script === bug.script);
  if (!reference) return undefined;
  const restore = bug.inject?.();
  try {
    for (const write of reference.writes.filter((w) => bug.at.test(w))) {
      for (const kind of FAULT_KINDS.filter((k) => bug.kinds.includes(k))) {
        const { violations } = await runWithFault(reference, { kind, write }, bug.options);
        if (violations.length > 0) return `${kind} "${write}": ${violations[0]}`;
      }
    }
    return undefined;
  } finally {
    restore?.();
  }
}
