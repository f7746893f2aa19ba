/** Computes `status.waves` and `RolloutSucceeded` from the per-object health in the inventory. @module */
import {
  durationMs,
  type HealthState,
  type InventoryEntry,
  type ReleaseSpec,
  type ReleaseStatus,
} from "../../../shared/api/mod.ts";
import { hasHealthPrefix, omitBuiltInRule } from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { entryId, type EntryKey, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { isHealthyOrSuspended, POLL_MS } from "../../../shared/release/common/mod.ts";
import type { RolloutReason } from "../common/reasons.ts";

export type Wave = NonNullable<ReleaseStatus["waves"]>[number];

/** An object of the active Render, with its health. */
export interface RolloutEntry extends EntryKey, Pick<InventoryEntry, "isPromoting"> {
  wave: number;
  applied: boolean;
  /** The object's health. Set only if it was assessed for the active Render. */
  state?: HealthState;
  message?: string;
  cause?: string;
  /**
   * Whether the workload is healthy, but still runs Pods of an earlier template. Its wave may finish, but the rollout
   * waits until those Pods are replaced.
   */
  hasOutdatedPods?: boolean;
  /**
   * Whether the object was degraded before the rollout, and the rollout has not changed it. The rollout did not cause
   * that problem, so the object fails it only at the timeout.
   */
  degradedBeforeRollout?: boolean;
  /** Whether the workload counts as healthy only because it is unchanged and no worse than before. */
  isTolerated?: boolean;
  /** Set if Pods of this workload are on nodes that have stopped reporting. The message names those nodes. */
  lostNodes?: string;
}

export function addHealthStates(
  entries: readonly (EntryKey & { wave: number; applied: boolean; degradedBeforeRollout?: boolean })[],
  states: readonly InventoryEntry[],
  renderRef: string,
): RolloutEntry[] {
  const byId = new Map(states.filter((s) => s.assessedRenderRef === renderRef).map((s) => [entryId(s), s]));
  return entries.map((entry) => {
    const s = byId.get(entryId(entry));
    return {
      ...entry,
      ...(s?.state === undefined ? {} : { state: s.state }),
      // An eviction can leave a workload without a ready Pod, which fails a rollout only at its timeout.
      ...(s?.state === "Degraded" && s.pods?.isRoutine ? { state: "Progressing" as const } : {}),
      ...(s?.pods?.isTolerated && s.state !== "Unknown" ? { state: "Healthy" as const, isTolerated: true } : {}),
      ...(s?.pods?.lost ? { lostNodes: s.pods.lost.message } : {}),
      ...(s?.message === undefined ? {} : { message: s.message }),
      ...(s?.cause === undefined ? {} : { cause: s.cause }),
      ...(s?.hasOutdatedPods ? { hasOutdatedPods: true } : {}),
      ...(s?.isPromoting ? { isPromoting: true } : {}),
    };
  });
}

/**
 * Computes `status.waves`, preserving the times in `previous`. A wave starts when one of its objects is sent and all
 * earlier waves have finished. The second condition matters because a Namespace may be sent ahead of its wave.
 *
 * @param hasStarted whether an object of the wave was sent in this rollout
 */
export function computeWaves(
  entries: readonly RolloutEntry[],
  previous: readonly Wave[],
  now: number,
  hasStarted: (wave: number) => boolean = () => false,
): Wave[] {
  const waves = new Map<number, Wave>();
  for (const entry of entries) {
    const wave = waves.getOrInsertComputed(
      entry.wave,
      () => ({ wave: entry.wave, objects: 0, applied: 0, healthy: 0 }),
    );
    wave.objects++;
    if (entry.applied) wave.applied++;
    if (isHealthyOrSuspended(entry.state)) wave.healthy++;
  }
  const sorted = [...waves.values()].sort((a, b) => a.wave - b.wave);
  let isDue = true;
  for (const wave of sorted) {
    const before = previous.find((w) => w.wave === wave.wave);
    const holdsNext = wave !== sorted.at(-1) && entries.some((entry) => entry.wave === wave.wave && entry.isPromoting);
    const done = wave.applied === wave.objects && wave.healthy === wave.objects && !holdsNext;
    if (before?.startedAt) wave.startedAt = before.startedAt;
    else if (done || isDue && (wave.applied > 0 || hasStarted(wave.wave))) wave.startedAt = rfc3339(now);
    if (before?.finishedAt) wave.finishedAt = before.finishedAt;
    else if (done) wave.finishedAt = rfc3339(now);
    isDue &&= wave.finishedAt !== undefined;
  }
  return sorted;
}

/** Returns the start of the latest rollout in ms, or undefined if there was none. */
export function rolloutStart({ history, waves }: Pick<ReleaseStatus, "history" | "waves">): number | undefined {
  const last = history?.at(-1);
  if (last) return Date.parse(last.attemptStartedAt ?? last.startedAt);
  const starts = (waves ?? []).flatMap((w) => w.startedAt ? [Date.parse(w.startedAt)] : []);
  return starts.length > 0 ? Math.min(...starts) : undefined;
}

/**
 * Returns the unfinished wave with the earliest deadline. Times are in ms.
 *
 * @param notBefore the earliest time from which a timeout counts
 */
export function findWaveDeadline(
  waves: readonly Wave[],
  settings: ReleaseSpec["waves"],
  now: number,
  notBefore = 0,
): { wave: Wave; timeout: string; remainingMs: number } | undefined {
  return waves.flatMap((wave) => {
    const timeout = settings?.find((s) => s.wave === wave.wave)?.timeout;
    if (timeout === undefined || !wave.startedAt || wave.finishedAt) return [];
    return [{
      wave,
      timeout,
      remainingMs: Math.max(Date.parse(wave.startedAt), notBefore) + durationMs(timeout) - now,
    }];
  }).sort((a, b) => a.remainingMs - b.remainingMs)[0];
}

/** The input of {@link evaluateRollout}. Times are in ms. */
export interface RolloutInput {
  entries: readonly RolloutEntry[];
  applied: { status: "True" | "False" | "Unknown"; message: string };
  /** Whether the rollout has already succeeded. Only `recordEarlyCrash` revokes that. */
  succeeded: boolean;
  startedAt: number;
  timeout: number;
  now: number;
  /** The unfinished wave whose own timeout expires first. */
  waveDeadline?: ReturnType<typeof findWaveDeadline>;
  /** Failed or unfinished hooks. Each has its own deadline. */
  hooks?: HooksVerdict | undefined;
  /** Why health is stale, if it is. The rollout then neither fails on health nor times out. */
  healthOutage?: string | undefined;
  /** Stale objects that still exist. The rollout waits for `pending` ones, but not for those that a guard holds. */
  pruning?: { pending: readonly string[]; held: readonly string[] } | undefined;
}

/**
 * The effect of hooks on a rollout. `pending` hooks are running. `upcoming` hooks wait for healthy objects, and `hint`
 * is added to the message if those objects fail the rollout.
 */
export type HooksVerdict = { failed: string } | { pending: string } | { upcoming: string; hint?: string };

/** The result of the rollout so far. `requeueAfter` is the delay in ms until it must be evaluated again. */
export interface RolloutVerdict {
  status: "True" | "False" | "Unknown";
  reason: RolloutReason;
  message: string;
  requeueAfter?: number;
}

/**
 * Evaluates a rollout. A success stands. A failed or timed-out rollout succeeds if its objects recover, like a
 * Deployment's Progressing condition.
 */
export function evaluateRollout(input: RolloutInput): RolloutVerdict {
  const total = formatCount(input.entries.length, "object");
  const { pending = [], held = [] } = input.pruning ?? {};
  const healthyCount = input.entries.filter((entry) => isHealthyOrSuspended(entry.state)).length;
  const isHealthy = input.applied.status === "True" && healthyCount === input.entries.length;
  const outdated = input.entries.filter((entry) => entry.hasOutdatedPods);
  if (input.succeeded || (isHealthy && !input.hooks && pending.length === 0 && outdated.length === 0)) {
    const notPruned = held.length > 0 ? `; not pruned: ${formatList(held)}` : "";
    const tolerated = input.entries.filter((entry) => entry.isTolerated && !entry.lostNodes).map(formatObjectRef);
    const lost = input.entries.flatMap((one) => one.lostNodes ? `${formatObjectRef(one)} (${one.lostNodes})` : []);
    const exceptions = [
      ...tolerated.length > 0 ? [`an earlier fault of ${formatList(tolerated)}`] : [],
      ...lost.length > 0 ? [`Pods of ${formatList(lost)}`] : [],
    ];
    const except = exceptions.length > 0 ? `, except for ${exceptions.join(" and ")}` : "";
    return { status: "True", reason: "Succeeded", message: `${total} applied and healthy${except}${notPruned}` };
  }
  if (input.hooks && "failed" in input.hooks) {
    return { status: "False", reason: "HookFailed", message: input.hooks.failed };
  }
  if (input.applied.status === "False") return { status: "False", reason: "Failed", message: input.applied.message };
  if (input.healthOutage) {
    const message = `Waiting for current health: ${input.healthOutage}`;
    return { status: "Unknown", reason: "Progressing", message, requeueAfter: POLL_MS };
  }
  // A degraded object does not fail the rollout while a hook runs, because the hook may be what makes it healthy.
  if (input.hooks && "pending" in input.hooks) {
    return { status: "Unknown", reason: "Progressing", message: input.hooks.pending };
  }
  const hint = input.hooks?.hint && input.applied.status === "True" ? `. ${input.hooks.hint}` : "";
  const degraded = input.entries.filter((entry) => entry.state === "Degraded" && !entry.degradedBeforeRollout);
  if (degraded.length > 0) {
    const message = `${formatCount(degraded.length, "object")} degraded: ${describeHealth(degraded)}${hint}`;
    return { status: "False", reason: "Failed", message };
  }
  const waiting = input.applied.status !== "True"
    ? input.applied.message
    : isHealthy
    ? input.hooks?.upcoming ?? (outdated.length > 0
      ? `Waiting for Pods to be replaced: ${describeHealth(outdated)}`
      : `Waiting for pruning: ${formatList(pending)}`)
    : `${healthyCount} of ${total} healthy; waiting for ${
      describeHealth(input.entries.filter((entry) => !isHealthyOrSuspended(entry.state)))
    }`;
  const remainingMs = input.startedAt + input.timeout - input.now;
  if (remainingMs <= 0) {
    const message = `Timed out after ${Math.round(input.timeout / 1000)}s: ${describeCauses(input) ?? waiting}${hint}`;
    return { status: "False", reason: "TimedOut", message };
  }
  if (input.waveDeadline && input.waveDeadline.remainingMs <= 0) {
    const { wave, timeout } = input.waveDeadline;
    const progress = `${wave.applied} of ${formatCount(wave.objects, "object")} applied, ${wave.healthy} healthy`;
    const message = `Wave ${wave.wave} timed out after ${timeout} (${progress}): ${waiting}${hint}`;
    return { status: "False", reason: "TimedOut", message };
  }
  const after = Math.min(remainingMs, input.waveDeadline?.remainingMs ?? Infinity);
  return { status: "Unknown", reason: "Progressing", message: waiting, requeueAfter: after };
}

/** Names the unready objects with their causes, if all of those are known and nothing else is outstanding. */
function describeCauses({ applied, entries }: RolloutInput): string | undefined {
  const unready = entries.filter(({ state }) => !isHealthyOrSuspended(state));
  const isExplained = unready.every(({ cause }) => cause && !hasHealthPrefix(cause, "UnknownCause"));
  if (applied.status !== "True" || unready.length === 0 || !isExplained) return undefined;
  return formatList(unready.map((entry) => `${formatObjectRef(entry)} is not ready: ${entry.cause}`));
}

function describeHealth(entries: readonly RolloutEntry[]): string {
  return formatList(
    entries.toSorted((a, b) => Number(!a.cause) - Number(!b.cause)).map((entry) => {
      const text = `${formatObjectRef(entry)} (${entry.state ?? "not assessed yet"}`;
      return entry.message ? `${text}: ${omitBuiltInRule(entry.message)})` : `${text})`;
    }),
  );
}
