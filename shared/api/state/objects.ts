/** Reads the state of a Release's objects, hooks and Pods, as the CLI and the web UI show it. @module */
import { formatNames } from "../../base/format/mod.ts";
import type { LiveKey, LiveNode } from "../live/mod.ts";
import type { HookRecord, InventoryEntry } from "../kinds/release_inventory.ts";
import type { ReleaseState, Staleness } from "./release_state.ts";
import { showConditions } from "./overview.ts";
import { isObserved } from "../queries/monitored_entries.ts";

const MAX_FIELDS = 5;

type RecordedState = NonNullable<(InventoryEntry | HookRecord | NonNullable<InventoryEntry["drift"]>)["state"]>;

/** The health or the drift of an object, or the progress of a hook. */
export interface ObjectResult {
  state: RecordedState | "Pending" | "Stale";
  /** The recorded result, if it no longer counts. */
  outdated?: { state: string; cause: string } | undefined;
}

/** Says why the results in the inventory are stale. It retains the last ones while the cluster is unreachable. */
export function readInventoryStaleness(state: ReleaseState): Staleness {
  const stale = showConditions(state).filter((c) => c.status === "Stale" || c.reason === "ClusterUnreachable");
  return Object.fromEntries(stale.map(({ type, message }) => [type, message]));
}

/** Reports whether the entry's health state applies to its current manifest. */
export function isManifestAssessed({ renderRef, assessedRenderRef, unchanged }: InventoryEntry): boolean {
  return assessedRenderRef === renderRef || unchanged === true;
}

export function readObjectHealth(entry: InventoryEntry, stale: Staleness = {}): ObjectResult {
  return toResult(entry.state, stale.Healthy, isManifestAssessed(entry));
}

export function readObjectDrift({ drift, renderRef }: InventoryEntry, stale: Staleness = {}): ObjectResult {
  return toResult(drift?.state, stale.InSync, drift?.checkedRenderRef === renderRef);
}

/** A recorded state and its message count only if they refer to the hook's latest run. */
export function readHookState(hook: HookRecord, stale: Staleness = {}): ObjectResult & { message: string } {
  const { state, message = "" }: Partial<HookRecord> = hook.assessedRun === hook.run ? hook : {};
  if (state === "Succeeded" || state === "Failed") return { state, message };
  return { ...toResult(state ?? (hook.startedAt ? "Running" : "Pending"), stale.Healthy), message };
}

function toResult(state: ObjectResult["state"] | undefined, cause: string | undefined, isCurrent = true): ObjectResult {
  if (cause !== undefined) return { state: "Stale", outdated: state && { state, cause } };
  if (state && isCurrent) return { state };
  return { state: "Unknown", outdated: state && { state, cause: "The result is for an earlier version" } };
}

export function isHookFailing(hook: HookRecord): boolean {
  if (hook.assessedRun !== hook.run) return false;
  return hook.state === "Failed" || (hook.state === "Running" && hook.cause !== undefined);
}

/** Returns the key of a hook's object. The record's name may have a prefix that ends in "/", which is removed. */
export function hookObject({ name, group = "", kind = "", namespace = "" }: HookRecord): LiveKey {
  return { group, kind, namespace, name: name.slice(name.lastIndexOf("/") + 1) };
}

/** Whether the last drift check found a difference. */
export function hasDrifted({ drift }: InventoryEntry): boolean {
  return drift?.state === "Drifted" || drift?.state === "Missing";
}

/** Returns 0 for an object without a recorded problem, and a higher number for a worse one. */
export function rankProblem(entry: InventoryEntry): number {
  const { state, cause } = entry;
  if (state === "Degraded" || cause) return 4;
  if (state === "Missing") return 3;
  if (hasDrifted(entry)) return 2;
  // An object that awaits deletion is not monitored.
  return state === "Unknown" && !entry.stale ? 1 : 0;
}

/** Says why the object is not healthy, and how it has drifted. */
export function listObjectProblems(entry: InventoryEntry, stale: Staleness = {}): string[] {
  const { message, drift } = entry;
  const { state } = readObjectHealth(entry, stale);
  const problems = message && state !== "Stale" && (state !== "Healthy" || entry.pods?.lost) ? [message] : [];
  if (readObjectDrift(entry, stale).state !== "Drifted") return problems;
  const fields = formatNames(drift?.fields ?? [], MAX_FIELDS);
  const managers = drift?.changedBy?.map(({ manager }) => manager).join(", ");
  // The Release has not applied an observed object, so the source may have changed instead.
  const difference = isObserved(entry)
    ? `differs from its manifest in ${fields}${managers ? ` (managed by ${managers})` : ""}`
    : `${fields} changed${managers ? ` by ${managers}` : ""}`;
  return [...problems, difference];
}

/** Returns the Pods whose logs best explain their owner's state: only the failing ones, worst first, if it has a problem. */
export function selectRelevantPods(pods: readonly LiveNode[], hasProblem: boolean): LiveNode[] {
  const rank = (pod: LiveNode): number => hasProblem ? rankPod(pod) : Math.min(1, rankPod(pod));
  const sorted = pods.toSorted((a, b) => rank(b) - rank(a));
  const failing = sorted.filter((pod) => rank(pod) > 2);
  return failing.length > 0 ? failing : sorted;
}

function rankPod({ health, cause, status, restarts, containers = [] }: LiveNode): number {
  if (status === "Terminating") return 0;
  if (health === "Degraded" || cause) return 4;
  // The ready Pod of a Job is not healthy until it completes.
  if (health !== "Healthy" && (status === "NotReady" || containers.some(({ ready }) => !ready))) return 3;
  // A container in a crash loop can be ready for a moment.
  return restarts ? 2 : 1;
}
