/** Assesses started hooks from their live objects. @module */
import { durationMs, type HookRecord, type Release, type ReleaseInventory } from "../../shared/api/mod.ts";
import { assess, type Assessment, type CompiledHealthRules, isLostPod } from "../../shared/cluster/health/mod.ts";
import {
  type AssessedHook,
  entryId,
  hookObject,
  type ManagedEntry,
  recordedHooks,
} from "../../shared/status/inventory/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { isHealthUnreachable } from "../../shared/release/common/mod.ts";
import { belongsToHookRun, runsToCompletion } from "../../shared/render/pipeline/mod.ts";
import { type Clock, rfc3339 } from "../../shared/base/runtime/mod.ts";
import type { ClusterView, Observation } from "../live/mod.ts";
import type { HealthCache } from "./cache.ts";
import { assessCustomHook } from "./custom_hooks.ts";
import { observeEntry, readEntry } from "./observe.ts";

/** The record of a hook whose object has been created. */
export type StartedHook = HookRecord & { renderRef: string; startedAt: string };

/**
 * The state of a hook. `object` is the live object that was assessed. `after` is the delay in ms until the state can
 * change without a watch event.
 */
export type HookHealth = AssessedHook & { object?: Unstructured | undefined; after?: number | undefined };

/** Returns the started hooks whose current run has no recorded result. */
export function runningHooks(inventory: ReleaseInventory | undefined): StartedHook[] {
  return recordedHooks(inventory).filter((h): h is StartedHook =>
    h.startedAt !== undefined && !(h.finishedAt !== undefined && h.assessedRun === h.run)
  );
}

/** Returns an entry for watching the hook's object. */
export function hookEntry(hook: StartedHook): ManagedEntry {
  return { ...hookObject(hook), version: "v1", renderRef: hook.renderRef };
}

/** Assesses the hooks. Those without new information are omitted, so their records stay unchanged. */
export async function assessHooks(
  release: Release,
  hooks: readonly StartedHook[],
  view: ClusterView,
  cache: HealthCache,
  rules: CompiledHealthRules,
  clock: Clock,
  signal: AbortSignal,
): Promise<HookHealth[]> {
  const results: HookHealth[] = [];
  const endsOutage = isHealthUnreachable(release.status ?? {});
  for (const hook of hooks) {
    const entry = hookEntry(hook);
    let observed: Observation = { kind: "pending" };
    if (runsToCompletion(hook)) observed = await observeEntry(entry, view, cache, clock.monotonic(), signal);
    // A resumed watch has yet to deliver what it has missed, and the end of the outage lets the hook time out.
    if (observed.kind === "object" && endsOutage) {
      const live = await readEntry(entry, view, signal);
      if (live.kind === "object") observed = live;
    }
    // The hook may have finished and been deleted before its result was recorded.
    const last = observed.kind === "absent" ? cache.finished.get(entryId(entry)) : undefined;
    if (last && belongsToHookRun(last, hook)) observed = { kind: "object", object: last };
    const object = observed.kind === "object" ? observed.object : undefined;
    const now = clock.now();
    const custom = hook.awaited && object
      ? await assessCustomHook(view.target, object, { rules, startedAt: Date.parse(hook.startedAt), now })
      : undefined;
    let assessed = findLoss(release, hook, observed, now) ?? assessHook(hook, observed, now, custom);
    if (last && assessed?.state === "Running") assessed = assessHook(hook, { kind: "absent" }, now);
    if (assessed) results.push({ ...assessed, object, after: custom?.after });
  }
  return results;
}

/** A test whose Pod the cluster has ended shows nothing, so it runs again. A migration may not be safe to repeat. */
function findLoss({ spec }: Release, hook: StartedHook, observed: Observation, now: number): AssessedHook | undefined {
  const { name, phase, kind, run, startedAt, timeoutSeconds } = hook;
  if (phase !== "Test" || kind !== "Pod" || !run) return undefined;
  const timeoutMs = timeoutSeconds === undefined ? durationMs(spec.timeout) : timeoutSeconds * 1000;
  const isInTime = now < Math.min(Date.parse(startedAt), Date.parse(run) + durationMs(spec.timeout)) + timeoutMs;
  const isLost = observed.kind === "absent" ||
    (observed.kind === "object" && belongsToHookRun(observed.object, hook) && isLostPod(observed.object as JsonObject));
  const message = "its Pod was evicted or deleted, so it runs again";
  return isLost && isInTime
    ? { name, phase, assessedRun: run, state: "Unknown", lostStart: startedAt, message }
    : undefined;
}

/**
 * Returns the state to record for a hook, or undefined if there is no new information. `now` is in milliseconds.
 * @param custom the result of `assessCustomHook`, if the hook is of a custom kind
 */
export function assessHook(
  hook: StartedHook,
  observed: Observation,
  now: number,
  custom?: Assessment,
): AssessedHook | undefined {
  const { name, phase, run, startedAt } = hook;
  const record = { name, phase, ...(run === undefined ? {} : { assessedRun: run }) };
  if (!runsToCompletion(hook)) return { ...record, state: "Succeeded", finishedAt: startedAt, message: "applied" };
  if (observed.kind === "unwatchable") return { ...record, state: "Unknown", message: observed.message };
  if (observed.kind === "absent") {
    const message = "was deleted before it finished";
    return { ...record, state: "Failed", finishedAt: rfc3339(now), message };
  }
  // Without an object of this hook run, there is nothing to record. The watch cache is stale, or another client has
  // replaced the object.
  if (observed.kind !== "object" || !belongsToHookRun(observed.object, hook)) return undefined;
  const { state, message } = custom ?? assess(observed.object, { now });
  const detail = message ? { message } : {};
  // Only the phase counts: a crashing Pod may still succeed, and a ready one has not finished.
  if (hook.kind === "Pod" && !hasFinished(observed.object)) {
    const endless = { message: "the Pod will never finish because its restartPolicy is Always" };
    return { ...record, state: "Running", ...(state === "Healthy" ? endless : detail) };
  }
  if (state !== "Healthy" && state !== "Degraded") return { ...record, state: "Running", ...detail };
  // Clamp the finish time, because the target cluster's clock may be skewed.
  const end = Math.max(Date.parse(startedAt), Math.min(now, getFinishTime(observed.object) ?? now));
  return { ...record, state: state === "Healthy" ? "Succeeded" : "Failed", finishedAt: rfc3339(end), ...detail };
}

/** Reports whether a Job or Pod has finished. */
export function hasFinished(object: Unstructured): boolean {
  const { phase } = isObject(object.status) ? object.status : {};
  return getFinishTime(object) !== undefined || phase === "Succeeded" || phase === "Failed";
}

/** Returns the time of a Job's terminal condition, in ms. */
function getFinishTime(object: Unstructured): number | undefined {
  const conditions = isObject(object.status) && Array.isArray(object.status.conditions) ? object.status.conditions : [];
  for (const c of conditions) {
    if (!isObject(c) || c.status !== "True" || (c.type !== "Complete" && c.type !== "Failed")) continue;
    const at = typeof c.lastTransitionTime === "string" ? Date.parse(c.lastTransitionTime) : NaN;
    return Number.isNaN(at) ? undefined : at;
  }
  return undefined;
}
