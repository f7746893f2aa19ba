/** Read-only queries on a Release's spec and status. @module */
import {
  getRestoreState,
  type HealthState,
  type Release,
  type ReleaseStatus,
  RESTART_REQUESTED_AT,
} from "../../api/mod.ts";
import { selectMode } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";
import { formatNames } from "../../base/format/mod.ts";

/** The conditions that the Release controller owns. */
export type ControllerCondition = "Applied" | "RolloutSucceeded" | "LifecycleSucceeded" | "Delayed";

export function conditionStatus(status: ReleaseStatus, type: "Applied" | "LifecycleSucceeded"): string | undefined {
  return findCondition(status.conditions, type)?.status;
}

/**
 * Returns whether the latest rollout has succeeded, from the history. `RolloutSucceeded` can differ from it, for example
 * after an automatic rollback or while a Render waits for a sync.
 */
export function rolloutStatus({ history }: ReleaseStatus): "True" | "False" | "Unknown" {
  const result = history?.at(-1)?.result ?? "Progressing";
  return result === "Progressing" ? "Unknown" : result === "Succeeded" || result === "Suspended" ? "True" : "False";
}

export function isRolloutSucceeded(status: ReleaseStatus): boolean {
  return rolloutStatus(status) === "True";
}

/** Whether the health loop cannot reach the cluster. After an outage it may reconnect later than the controller. */
export function isHealthUnreachable(status: ReleaseStatus): boolean {
  return findCondition(status.conditions, "Healthy")?.reason === "ClusterUnreachable";
}

export function isActionRunning(status: ReleaseStatus): boolean {
  return conditionStatus(status, "LifecycleSucceeded") === "Unknown";
}

/** Whether a sync request applies all objects again. For the restart of one workload, that could restart a drifted other one. */
export function isReapplyRequested(
  ctx: { release: Release; syncRequest: string | undefined; status: ReleaseStatus },
): boolean {
  return isSyncRequested(ctx) && ctx.syncRequest !== ctx.release.metadata.annotations?.[RESTART_REQUESTED_AT];
}

export function isSyncRequested(
  { syncRequest, status }: { syncRequest: string | undefined; status: ReleaseStatus },
): boolean {
  return Boolean(syncRequest) && syncRequest !== status.handledSyncRequest;
}

export function isDeletedOrRetired({ metadata, spec }: Pick<Release, "metadata" | "spec">): boolean {
  return metadata.deletionTimestamp !== undefined || spec.desiredState === "Retired";
}

/** Whether the Release applies nothing, so that no other Release may wait for it or hand objects over to it. */
export function isPassive(release: Pick<Release, "metadata" | "spec">): boolean {
  return selectMode(release) !== "Manage";
}

/** Whether a parent has rendered specs that it has yet to send to its children. */
export function isApplyingChildren({ status = {} }: Release): boolean {
  return status.sourceRender?.renderRef !== status.renderRef &&
    findCondition(status.conditions, "Applied")?.reason === "Progressing";
}

/** Whether a health state lets a rollout proceed. */
export function isHealthyOrSuspended(state: HealthState | undefined): boolean {
  return state === "Healthy" || state === "Suspended";
}

/** Whether the Release was restored and has not been compared with its cluster yet. */
export function isUnchecked(release: Release): boolean {
  const state = getRestoreState(release);
  return state !== undefined && !state.checked;
}

/** Whether the Cluster is frozen, and no override covers the Release's current spec and sync request. */
export function isFrozen({ freeze }: Pick<ReleaseStatus, "freeze">): boolean {
  return freeze !== undefined && (freeze.override?.renderRef ?? freeze.override?.revision) === undefined;
}

/** Whether a freeze postpones pruning. Only a rollout that is allowed to continue during the freeze may still prune. */
export function isPruneFrozen(status: ReleaseStatus): boolean {
  return isFrozen(status) && !status.freeze!.continuesRollout;
}

/** The kinds of the group `apps` that can be restarted, with kubectl's short names. */
const RESTARTABLE_KINDS = new Map([["Deployment", "deploy"], ["StatefulSet", "sts"], ["DaemonSet", "ds"]]);

export function isRestartable({ group, kind }: { group?: string | undefined; kind: string }): boolean {
  return group === "apps" && RESTARTABLE_KINDS.has(kind);
}

/**
 * Returns the workloads that a restart affects in wave order, or the reason why it cannot run.
 * @param workload `NAME`, `KIND/NAME` or `KIND/NAMESPACE/NAME`, which must match exactly one
 */
export function selectRestarted<T extends EntryKey & { wave?: number | undefined }>(
  objects: readonly T[],
  workload: string | undefined,
): T[] | { failed: string } {
  const all = objects.filter(isRestartable).sort((a, b) => (a.wave ?? 0) - (b.wave ?? 0));
  if (all.length === 0) return { failed: "the Release has no Deployment, StatefulSet or DaemonSet" };
  if (workload === undefined) return all;
  const text = workload.toLowerCase().replace(/^(\w+)(\.v1)?\.apps\//, "$1/");
  const found = all.filter(({ kind, namespace, name }) => {
    const types = [kind.toLowerCase(), `${kind.toLowerCase()}s`, RESTARTABLE_KINDS.get(kind)];
    return [name, ...types.flatMap((type) => [`${type}/${name}`, `${type}/${namespace}/${name}`])].includes(text);
  });
  if (found.length === 1) return found;
  const choices = (found.length > 0 ? found : all).map(({ kind, namespace, name }) =>
    `${kind.toLowerCase()}/${namespace}/${name}`
  );
  const problem = found.length > 0 ? "several workloads" : "no Deployment, StatefulSet or DaemonSet";
  return { failed: `"${workload}" matches ${problem} of the Release; use one of ${formatNames(choices, 10)}` };
}

/**
 * Whether the cluster may run something newer than the status records. Another tool may have deployed it during an
 * observation, or Convoy after the backup from which the Release was restored.
 */
export function mayRunUnrecorded(release: Release, status: ReleaseStatus): boolean {
  return status.observedSince !== undefined || getRestoreState(release) !== undefined;
}
