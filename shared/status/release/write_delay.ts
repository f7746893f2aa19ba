/**
 * The policy for delayed status and inventory writes. A write is delayed only if a result is likely to replace it, and every
 * delay ends at a deadline that counts from the first attempt.
 * @module
 */
import type { Release, ReleaseStatus } from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { ConditionResult } from "./in_sync.ts";
import { CONTROLLER_CONDITIONS, statusChanged } from "./release_controller.ts";

/** The longest delay of each kind of write, in milliseconds. */
export const WRITE_DELAYS_MS = {
  /** The first health results, while new objects are Progressing. Most objects become healthy quickly. */
  newObjects: 1_000,
  /** Progress in `Healthy` or `InSync`. Most applies finish within this time, even under load. */
  observerProgress: 3_000,
  /** Progress in the controller's fields. With the observer's write interval and the polls, it is at most 10 s behind. */
  controllerProgress: 5_000,
  /** A loop's first status, if it has no result. An absent condition already means that nothing is known. */
  firstStatus: 8_000,
  /** The reset of `Healthy` and `InSync` for a terminating Release. Most deletions finish within this time. */
  deletion: 10_000,
  /** The reset of entries that await pruning. Most are pruned, or reset together with other results, within this time. */
  unmonitoredEntries: 30_000,
  /**
   * The first write of `Healthy` or `InSync`, if the result is `Unknown` because the first rollout has no objects yet.
   * The delay starts once the `Applied` condition exists.
   */
  firstRollout: 60_000,
} as const;

/** Returns how many milliseconds the Release controller may delay its change from `before` to `next`. */
export function selectControllerDelay(before: ReleaseStatus, next: ReleaseStatus): number {
  if (!statusChanged(before, next) || !equalJson(withoutProgress(before), withoutProgress(next))) return 0;
  return before.reconciledAt ? WRITE_DELAYS_MS.controllerProgress : WRITE_DELAYS_MS.firstStatus;
}

/**
 * Returns how many milliseconds the drift or health loop may delay its condition. `Healthy=True` is withdrawn without a
 * delay, because other Releases and pipelines wait for that condition.
 * @param phase Whether the Release has objects to monitor, is expected to get some, or neither.
 */
export function selectObserverDelay(
  release: Release,
  type: "InSync" | "Healthy",
  next: ConditionResult,
  phase: "Monitored" | "Starting" | "Idle",
): number {
  const stored = findCondition(release.status?.conditions, type);
  if (!stored) {
    if (next.status !== "Unknown" || phase === "Idle") return 0;
    return phase === "Starting" ? WRITE_DELAYS_MS.firstRollout : WRITE_DELAYS_MS.firstStatus;
  }
  const isOnlyProgress = stored.reason === "InSync"
    ? next.awaitsApply
    : stored.reason === "Progressing" && next.reason === "Progressing" && stored.message !== next.message;
  return isOnlyProgress && isCurrent(stored, release) ? WRITE_DELAYS_MS.observerProgress : 0;
}

/**
 * Omits wave counts and Progressing messages. A fully applied wave is more than progress, because the health loop waits for it.
 */
function withoutProgress({ waves, conditions, ...rest }: ReleaseStatus): unknown {
  // The retention policy only repeats the spec.
  const { observedGeneration: _generation, reconciledAt: _at, resolvedRetentionPolicy: _retention, ...fields } = rest;
  return {
    ...Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)),
    degradedBeforeRollout: rest.degradedBeforeRollout ?? [],
    // An omitted list equals an empty list.
    history: rest.history ?? [],
    renders: rest.renders ?? [],
    waves: (waves ?? []).map((
      { wave, startedAt, finishedAt, applied, objects },
    ) => [wave, startedAt !== undefined, finishedAt !== undefined, applied >= objects]),
    conditions: CONTROLLER_CONDITIONS.flatMap((type) => {
      const condition = conditions?.find((c) => c.type === type);
      if (!condition || condition.status === "Unknown" && condition.reason === "Progressing") return [];
      const { status, reason, message } = condition;
      return [{ type, status, reason, message }];
    }),
  };
}
