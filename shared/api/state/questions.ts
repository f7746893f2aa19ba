/** The questions that readers ask about a Release. Every intended difference between their answers is in this file. @module */
import { findOpenRollback } from "../queries/active_render.ts";
import type { Release } from "../kinds/types.ts";
import { hasUnappliedAttempt } from "../queries/input_revisions.ts";
import { reasonHas } from "./applied_reasons.ts";
import { activePin } from "./expiry.ts";
import { isCurrent } from "./is_current.ts";
import { findPendingRevision, readReleaseState, type ReleaseState, type StoredCondition } from "./release_state.ts";
import { formatNamespaceFlag } from "./namespace_flag.ts";

/** What a Release must have reached. `RolledOut` is `Healthy` and a successful rollout. */
export type Milestone = "Applied" | "Healthy" | "RolledOut";

/** Whether a loop's condition is not needed, because the Release has no objects for it to check. */
export function hasNothingToCheck({ isEmpty, conditions }: ReleaseState, type: "InSync" | "Healthy"): boolean {
  const { stored } = conditions[type];
  return isEmpty && (!stored || stored.status === "True" || ["NotAssessed", "NotChecked"].includes(stored.reason));
}

/** Returns why the objects of the active Render are not known to be healthy, or undefined if they are. */
export function describeUnhealthy(state: ReleaseState): string | undefined {
  if (hasNothingToCheck(state, "Healthy")) return undefined;
  const { stored, current, staleCause, freshness } = state.conditions.Healthy;
  if (staleCause) return `Healthy is stale: ${staleCause}`;
  if (stored?.status !== "True") return describeCondition("Healthy", stored);
  // A condition of an earlier version names no Render. status.waves counts only the active one.
  const wave = state.mode === "Observe"
    ? undefined
    : state.release.status?.waves?.find(({ healthy, objects }) => healthy < objects);
  if (wave) return `${wave.healthy} of ${wave.objects} objects assessed as healthy`;
  return current ? undefined : `its new ${freshness === "OtherRender" ? "Render" : "spec"} is not assessed yet`;
}

/**
 * For `spec.dependsOn` and cluster waves: returns why other Releases cannot build on this one, or undefined if they can.
 * Drift does not count. Neither does a failed rollout for `Applied` and `Healthy`, unless it may be rolled back.
 */
export function describeNotReady(state: ReleaseState, until: Milestone = "Healthy"): string | undefined {
  const { release: { metadata, spec }, conditions: { Applied: applied, RolloutSucceeded: { stored: rollout } } } =
    state;
  // A Release with `observeOnly` applies nothing, so its health decides whether it is ready. The exception is a
  // converted Release when `until` is `Applied`: a separate check waits until Argo CD or Flux has applied the objects.
  if (spec.observeOnly) return until === "Applied" && spec.convertedFrom ? undefined : describeUnhealthy(state);
  const flag = formatNamespaceFlag(state.release);
  if (spec.suspend) return `it is paused by spec.suspend; convoy unpause ${metadata.name}${flag} ends that`;
  if (applied.stored?.reason === "PruneBlocked") {
    return `its pruning is not confirmed (PruneBlocked); ` +
      `convoy sync ${metadata.name} --confirm-prune${flag} deletes the removed objects and their data`;
  }
  if (applied.stored?.status !== "True") return describeCondition("Applied", applied.stored);
  if (!applied.current) return "its new spec is not applied yet";
  if (until !== "Applied") {
    // Workloads that are scaled to zero are reported as healthy, but serve nothing.
    if (state.holds.includes("Stopped")) {
      return `it is stopped; convoy resume ${metadata.name}${flag} starts its workloads`;
    }
    const unhealthy = describeUnhealthy(state);
    if (unhealthy) return unhealthy;
    if (state.release.status?.healthSummary?.promoting) return "a ReleaseSet that it manages is still promoting";
  }
  const needsSuccess = until === "RolledOut" || (until === "Healthy" && spec.remediation);
  const isUnfinished = needsSuccess ? rollout?.status !== "True" : spec.remediation && rollout?.status === "False";
  return isUnfinished ? describeCondition("RolloutSucceeded", rollout) : undefined;
}

/**
 * Returns `RolloutSucceeded` if the controller wrote it for the current spec. It describes the active Render, which is
 * not the desired one while the Release is blocked.
 */
export function findRolloutResult({ release, conditions }: ReleaseState): StoredCondition | undefined {
  const { current } = conditions.RolloutSucceeded;
  return isCurrent(current, release) ? current : undefined;
}

/**
 * For `convoy wait`: whether the desired Render is applied and its rollout has succeeded. Later health and drift do not
 * count. The caller must compare `status.source` with the revision that it expects.
 */
export function hasRolledOut(state: ReleaseState): boolean {
  return state.conditions.Applied.current?.status === "True" && findRolloutResult(state)?.status === "True";
}

/** For ReleaseSets: like {@link hasRolledOut}, but the result survives an outage of the cluster that follows it. */
export function hadRolledOut(state: ReleaseState): boolean {
  return hasRolledOut(state) ||
    (reasonHas(state.conditions.Applied.current?.reason, "targetUnavailable") &&
      findRolloutResult(state)?.status === "True" && !hasUndeployedRevision(state));
}

/** Whether the controller has read a revision that is not the one of the last completed apply. */
function hasUndeployedRevision({ release }: ReleaseState): boolean {
  return findPendingRevision(release) !== undefined || hasUnappliedAttempt(release.status);
}

/** Whether the workloads run and are known to be healthy. Workloads that are scaled to zero prove nothing. */
export function isRunningHealthy(state: ReleaseState): boolean {
  return (state.release.spec.desiredState ?? "Running") === "Running" && describeUnhealthy(state) === undefined;
}

/** For ReleaseSet steps, notifications and commit statuses: rolled out, and healthy now. Drift does not count. */
export function hasSucceeded(state: ReleaseState): boolean {
  return hasRolledOut(state) && isRunningHealthy(state);
}

/** Whether a ReleaseSet leaves the Release alone. It reads the spec, so a request counts before it is reconciled. */
export function isHeldFromSet({ release, mode }: ReleaseState): boolean {
  const { spec } = release;
  return mode === "Delete" || spec.suspend || activePin(release) !== undefined ||
    (spec.desiredState ?? "Running") !== "Running";
}

/** Whether a Render of the source, by default the pending one, is deployed only after a sync. */
export function needsSync(release: Pick<Release, "metadata" | "spec" | "status">, renderRef?: string): boolean {
  return release.spec.syncPolicy === "Manual" || release.status?.overwrites !== undefined ||
    isRolledBack(release, renderRef);
}

/**
 * Completes the phrase "objects of ..." in a message. The message explains why a new Release delays its first rollout:
 * its objects already exist on the cluster, with the label of an unknown Release.
 */
export const LOST_RELEASE =
  "a Release that this hub does not have, and that may have been rolled back or held at an older revision";

export function listOverwrites({ objects, count }: NonNullable<NonNullable<Release["status"]>["overwrites"]>): string {
  return objects.join(", ") + (count > objects.length ? ` and ${count - objects.length} more` : "");
}

/** Whether a Render, by default the pending one, is known to have the changes that `convoy rollback` has undone. */
export function isRolledBack(
  release: Pick<Release, "metadata" | "status">,
  renderRef: string | undefined = release.status?.next?.renderRef,
): boolean {
  const { next } = release.status ?? {};
  const isRepeated = renderRef === next?.renderRef && next?.rolledBack === true;
  return findOpenRollback(release)?.undone.some((one) => isRepeated || one.renderRef === renderRef) ?? false;
}

/** Explains the wait of a Render that has the changes which `convoy rollback` has undone. */
export function describeRolledBack(release: Pick<Release, "metadata" | "status">): string {
  const { undone, replaced } = findOpenRollback(release)!;
  const { revision } = undone.find(({ renderRef }) => renderRef === release.status!.next?.renderRef) ?? replaced;
  return `Revision ${revision} was rolled back, but the source still has its changes: push a fix, and name it with ` +
    `convoy unpin ${release.metadata.name} --revision FIX${formatNamespaceFlag(release)}`;
}

/** For `convoy wait` on a parent: whether the child deploys a new commit without a further request. */
export function followsSource({ release: { spec }, mode, holds }: ReleaseState): boolean {
  return mode === "Manage" && spec.syncPolicy !== "Manual" &&
    !holds.some((hold) => hold === "Paused" || hold === "Stopped" || hold === "Pinned");
}

function describeCondition(type: string, condition: StoredCondition | undefined): string {
  return `${type} is ${condition ? `${condition.status}, ${condition.reason}` : "not reported yet"}`;
}

/** Whether the Release deploys what its set gives it. A set does not wait for the others. */
export function isReachedBySet(release: Release): boolean {
  const state = readReleaseState(release);
  const isManual = release.spec.syncPolicy === "Manual" && state.mode === "Manage" && !activePin(release) &&
    !release.spec.suspend;
  const reason = state.conditions.Applied.current?.reason ?? "";
  return (followsSource(state) || isManual) && !["ClusterUnreachable", "Suspended"].includes(reason);
}

/**
 * Returns a message if the spec no longer requests the action in `status.lifecycle`, or else undefined. For example,
 * the action was Suspend, but a user has since set `spec.desiredState` back to Running.
 */
export function describeUndone(
  { spec }: Release,
  { lifecycle, pin }: NonNullable<Release["status"]>,
): string | undefined {
  const { action, requestedAt } = lifecycle!;
  if (action === "Rollback") {
    const isReplaced = pin?.since !== undefined && requestedAt !== undefined && pin.since !== requestedAt;
    return !pin || isReplaced ? "the pin was removed or replaced before the rollback finished" : undefined;
  }
  const requested: Record<string, string> = { Suspend: "Suspended", Resume: "Running", Retire: "Retired" };
  return requested[action] === spec.desiredState ? undefined : `spec.desiredState is ${spec.desiredState}`;
}
