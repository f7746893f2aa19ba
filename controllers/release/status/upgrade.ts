/**
 * Converts a status that an earlier version of Convoy wrote. The controller does this in its own next write, because it is
 * the only writer of these fields.
 * @module
 */
import { withChangingCommit } from "../../../shared/api/history/mod.ts";
import { activeRender, pendingFetchRequest, type ReleaseStatus, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { activeMutations } from "../../../shared/cluster/apply/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import {
  Blocked,
  conditionStatus,
  isRolloutSucceeded,
  mayRunUnrecorded,
  rolloutStatus,
} from "../../../shared/release/common/mod.ts";
import { applyOverridesOrBlock, overridesDigest } from "../../../shared/release/desired/mod.ts";
import type { Uses } from "../context.ts";
import type { StatusBuilder } from "./builder.ts";
import { recordRollback } from "./open_rollback.ts";
import { describeVersion, isVerified } from "./versions.ts";

/**
 * Fills in `appliedOverrides`, `appliedGeneration` and other status fields that an earlier version of Convoy did not
 * write. They are derived from the stored status, so that upgrading Convoy reapplies nothing that was already applied.
 */
export function migrateStatus({ release, status, wallTime }: StatusBuilder): void {
  const active = activeRender(status);
  if (!active || status.appliedOverrides !== undefined) return;
  const applied = findCondition(status.conditions, "Applied");
  const { reason = "" } = applied ?? {};
  const request = release.metadata.annotations?.[SYNC_REQUESTED_AT];
  // Treat the current sync request as handled, because Convoy 0.1.0 did not record which request it had handled. A
  // request that also asks for a fetch of the source stays pending, because 0.1.0 never created such requests.
  if (!pendingFetchRequest(release)) status.handledSyncRequest = request;
  const names = (list: readonly { name: string }[] = []) => list.map((m) => m.name).join();
  const hasSameMutations = names(status.mutations) === names(activeMutations(release, wallTime));
  status.appliedOverrides = hasSameMutations ? overridesDigest(release, wallTime) : "unknown";
  const isUnfinished = ["Progressing", "ApplyFailed", "OwnershipConflict"].includes(reason) ||
    (applied?.status !== "True" && (conditionStatus(status, "LifecycleSucceeded") ?? "True") !== "True");
  if (status.renderRef === active.renderRef && !isUnfinished) status.appliedGeneration = applied?.observedGeneration;
  const isEmpty = status.renderRef === undefined && !status.waves?.length && isRolloutSucceeded(status);
  if (reason === "Retired" || isEmpty) status.interruptedBy = "Retirement";
  else if (reason === "Suspended" && rolloutStatus(status) === "Unknown") {
    status.interruptedBy = "Suspend";
  }
}

/**
 * Sets `status.source.rollback` for a rollback that a version before 0.6.0 started. Those versions show a rollback only
 * in the history, and by a missing `status.source.digest`.
 */
export function migrateRollback(builder: StatusBuilder): void {
  const { history = [], source } = builder.status;
  if (!source || source.rollback) return;
  const index = history.findLastIndex(({ trigger, renderRef }, i) =>
    trigger !== "Rollback" && trigger !== "Pin" && renderRef !== history[i - 1]?.renderRef
  );
  const entry = history.slice(index + 1).findLast(({ trigger }) => trigger === "Rollback");
  if (entry && history[index]) {
    const { renderRef, revision } = withChangingCommit(history[index]);
    const isOpen = source.digest === undefined && renderRef !== history.at(-1)!.renderRef;
    const rollback = { id: `${entry.startedAt} ${renderRef}`, ...isOpen && { undone: [{ renderRef, revision }] } };
    builder.status.source = { ...source, rollback };
  }
  // A user may have rolled back to the Render that an automatic rollback had already restored. That only sets
  // `spec.pin` and adds no history entry, so derive the rollback from the pin.
  recordRollback(builder);
}

/**
 * Adds `status.versions`, the deployed chart and images, if it is missing, for example because an earlier version of
 * Convoy wrote the status. It reads the stored Render, so it also works for a Release that is paused or whose cluster
 * is unreachable.
 *
 * If the latest rollout has not succeeded, `versions.running` stays unset. An earlier rollout may still be running, and
 * the status does not record which patches from `spec.mutations` that rollout applied.
 */
export async function addMissingVersions(
  { release, wallTime, renderer }: Uses<"release" | "wallTime" | "renderer">,
  status: ReleaseStatus,
): Promise<ReleaseStatus> {
  const row = activeRender(status);
  if (status.versions || !row || mayRunUnrecorded(release, status) || status.interruptedBy === "Retirement") {
    return status;
  }
  const hasOverrides = status.appliedOverrides !== "none";
  // Give up if the user has changed `spec.mutations`, or suspended or resumed the Release, since the last apply. The
  // applied manifests cannot be reconstructed then. The next apply records the versions.
  if (hasOverrides && status.appliedOverrides !== overridesDigest(release, wallTime)) return status;
  const rendered = await renderer.load(release, row, {});
  if (rendered instanceof Blocked) return status;
  const overridden = hasOverrides ? applyOverridesOrBlock(rendered.objects, release, wallTime) : rendered;
  if (overridden instanceof Blocked) return status;
  const version = describeVersion(release, rendered, overridden.objects);
  const isRunning = hasOverrides ? isVerified(status, release) : status.history?.at(-1)?.result === "Succeeded";
  return { ...status, versions: isRunning ? { running: version } : { rollout: version } };
}
