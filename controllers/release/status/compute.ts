/** Computes the controller's part of the status from the outcome of a reconcile. @module */
import { isFailedResult } from "../../../shared/api/history/mod.ts";
import {
  activeRender,
  durationMs,
  getRestoreState,
  GROUP,
  type InventoryEntry,
  isDeletionPostponed,
  isHubOnly,
  type Release,
  type ReleaseInventory,
  type ReleaseStatus,
} from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import {
  conditionStatus,
  earliestRequeue,
  isActionRunning,
  isRolloutSucceeded,
  POLL_MS,
  rolloutStatus,
} from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import { getHooksEndTime } from "../hooks/rollout.ts";
import { type ActionProgress, blockedActionProgress } from "../lifecycle/progress.ts";
import { rolloutStart, type RolloutVerdict } from "../rollout/evaluate.ts";
import type { RolloutResult } from "../rollout/result.ts";
import { recordApproval } from "./approval.ts";
import { recordFreeze } from "./freeze.ts";
import { StatusBuilder, type StatusInputs } from "./builder.ts";
import { takeChanges } from "./causes.ts";
import { appendOperations, setRejected, setRolloutResult } from "./history.ts";
import { selectTakeoverBase } from "../../../shared/release/changes/manifest_changes.ts";
import type { Outcome } from "./outcome.ts";
import { endRemediation, recordRemediation } from "./remediation.ts";
import { deriveRolloutSucceeded } from "./rollout_condition.ts";
import { recordRunningVersion } from "./versions.ts";
import { recordReferences, repeatsFailure, withFailedPolls } from "../../../shared/api/state/mod.ts";
import { pickSubmodules } from "../../../shared/release/render/submodules.ts";
import { hasFailedWrite } from "./failed_write.ts";

/** Limits the size of `status.warnings`. */
const MAX_WARNINGS = 20;
const MAX_WARNING_LENGTH = 1024;
/** Limits the size of `status.failedRevisions`. */
const MAX_FAILED_REVISIONS = 10;
const MAX_FAILURE_LENGTH = 256;

type ComputeInputs = StatusInputs & Uses<"status" | "inventory" | "healthOutage" | "healthRecoveredAt">;

/** Returns the new status, and the ms until the next reconcile is needed. It modifies none of its arguments. */
export function computeStatus(
  ctx: ComputeInputs,
  outcome: Outcome,
): { status: ReleaseStatus; requeueAfter?: number | undefined } {
  const { blocked, rollout, retirement, checkpoint } = outcome;
  const builder = new StatusBuilder(ctx, outcome.started ?? ctx.status);
  const { status, release } = builder;
  const applied = checkpoint ? { reason: "Progressing" as const, message: checkpoint } : blocked ?? rollout!.applied;
  builder.setApplied(applied.reason, applied.message);
  if (!hasFailedWrite(status)) builder.remove("Delayed");
  if (release.metadata.deletionTimestamp) return { status, requeueAfter: blocked?.requeueAfter };
  recordSource(builder, outcome, ctx.inventory());
  if (outcome.hasCheckpoint) {
    delete status.appliedGeneration;
    delete status.applyingGeneration;
  }
  // A rollout that this reconcile has opened is running, even if nothing has evaluated it yet.
  const isOpened = status.history?.at(-1)?.startedAt !== ctx.status.history?.at(-1)?.startedAt;
  const opened = isOpened ? progressing(applied.message) : undefined;
  recordFreeze(builder, outcome, isOpened);
  if (checkpoint) {
    deriveRolloutSucceeded(builder, opened, false);
    return { status };
  }

  // While its deletion is postponed, other Releases may take over this Release's objects. Set `interruptedBy`, so that
  // reverting the commit that removed this Release starts a rollout, which takes the objects back.
  if (isDeletionPostponed(release) && !release.spec.suspend) status.interruptedBy ??= "Handover";
  recordApproval(builder, outcome);
  if (applied.reason === "WaitingForSync") {
    // The unpin has deployed nothing, so it is not the cause of the next rollout.
    const unpins = takeChanges(builder, ({ trigger }) => trigger === "Unpin");
    status.history = appendOperations(status.history, unpins, builder.now);
  }
  // A sync request stays pending while the target is unavailable, unless there is nothing to reapply.
  const needsNoApply = retirement || applied.reason === "RenderFailed" || applied.reason === "RestoreBlocked";
  if (outcome.isSyncHandled || needsNoApply || !activeRender(status)) status.handledSyncRequest = ctx.syncRequest;
  recordRollout(builder, rollout);
  // The whole Release lacks a Grant now, which readers must not take for the refusal of a manifest.
  if (!rollout && applied.reason === "NotGranted") {
    status.unapplied &&= status.unapplied.filter(({ reason }) => reason !== "NotGranted");
  }
  if (rollout?.completed && !blocked) endRemediation(builder, rollout.completed.renderRef);
  recordFailedRevisions(builder, outcome);
  if (retirement) recordRetirement(builder, retirement);
  // The rollout and the action in a backup do not time out, because their real results are unknown.
  const isFromBackup = !rollout && !retirement && getRestoreState(release) !== undefined;
  const verdict = rollout?.verdict ??
    (retirement || isFromBackup ? undefined : evaluateBlockedRollout(builder, outcome, ctx.inventory())) ?? opened;
  if (verdict) recordResult(builder, verdict);
  recordRunningVersion(builder, outcome);
  const requeueAfter = earliestRequeue(
    outcome.requeueAfter,
    outcome.rereadAfter,
    blocked?.requeueAfter,
    rollout ? rollout.requeueAfter : verdict?.requeueAfter,
    isFromBackup ? undefined : recordLifecycle(builder, outcome, ctx),
    recordRemediation(builder, outcome, verdict, ctx.healthOutage !== undefined),
  );
  deriveRolloutSucceeded(builder, verdict, blocked !== undefined);
  return { status, requeueAfter };
}

/** Records what is known about the source's current revision. */
function recordSource(
  { release, status }: StatusBuilder,
  outcome: Outcome,
  inventory: ReleaseInventory | undefined,
): void {
  const { attempted, attemptedGenerators, notes, sourceRender, checkpoint } = outcome;
  if ("next" in outcome) {
    status.takeoverBase = selectTakeoverBase(release, status);
    status.next = outcome.next;
  }
  if (sourceRender) status.sourceRender = hasChildren(release, inventory) ? sourceRender : undefined;
  if (sourceRender && release.spec.convertedFrom && !status.observedSince) {
    status.admittedGeneration = release.metadata.generation;
  }
  const warnings = withFailedPolls(notes ?? status.warnings, outcome.failedPolls);
  if (status.warnings || warnings.length > 0) {
    status.warnings = warnings.slice(0, MAX_WARNINGS).map((note) => note.slice(0, MAX_WARNING_LENGTH));
  }
  if (checkpoint) return;
  status.references = "references" in outcome ? outcome.references : recordReferences(status);
  if (!attempted) return;
  const { revision: attemptedRevision, valuesRevision: attemptedValuesRevision, images: attemptedImages } = attempted;
  Object.assign(status, { attemptedRevision, attemptedValuesRevision, attemptedImages, attemptedGenerators });
}

/** A revision that cannot be rendered starts no rollout, so the history does not keep its result. */
function recordFailedRevisions(
  { status, now }: StatusBuilder,
  { attempted, blocked, rollout }: Outcome,
): void {
  const hasFailed = blocked?.reason === "RenderFailed" || blocked?.reason === "SourceFailed";
  if (!attempted || !(hasFailed || (rollout?.completed && !blocked))) return;
  const tried = [attempted.revision, ...attempted.valuesRevision ? [attempted.valuesRevision] : []];
  // If only one input is new, the other one is not at fault.
  const added = tried.filter((one) => one !== status.source?.revision && one !== status.source?.valuesRevision);
  const subjects = new Set(hasFailed && added.length > 0 ? added : tried);
  const failures = (status.failedRevisions ?? []).filter(({ revision }) => !subjects.has(revision));
  for (const revision of hasFailed ? subjects : []) {
    const message = blocked!.message.slice(0, MAX_FAILURE_LENGTH);
    const known = status.failedRevisions?.find((one) => one.revision === revision && one.message === message);
    failures.push(
      known ?? { revision, message, time: rfc3339(now), ...status.source && { applied: status.source.revision } },
    );
  }
  while (failures.length > MAX_FAILED_REVISIONS) {
    const repeated = failures.slice(0, -1).findIndex(repeatsFailure);
    failures.splice(Math.max(0, repeated), 1);
  }
  status.failedRevisions = failures.length > 0 ? failures : undefined;
}

/**
 * Whether the Release may be a parent: it manages Releases or ReleaseSets, or ConfigMaps and Secrets that those could
 * read. ConfigMaps and Secrets count on every Cluster, because any Cluster could be the one that hosts the hub.
 */
export function hasChildren(release: Release, inventory: ReleaseInventory | undefined): boolean {
  const isChild = ({ group, kind }: InventoryEntry): boolean =>
    group === GROUP ? ["Release", "ReleaseSet"].includes(kind) : !group && ["ConfigMap", "Secret"].includes(kind);
  return isHubOnly(release) || (inventory?.inventory?.some(isChild) ?? false);
}

/**
 * Records the progress of a rollout. `status.renderRef` and `status.source` change only after a complete apply. Until
 * then, `activeRender` is the Render that is being rolled out.
 */
function recordRollout(builder: StatusBuilder, rollout: RolloutResult | undefined): void {
  const { status, release } = builder;
  // Update these fields even if this reconcile ran no rollout, which clears them. Otherwise `unconfirmedSets` could
  // still list ReleaseSets to delete when the `Applied` condition no longer asks the user to confirm that.
  status.unconfirmedSets = rollout?.unconfirmedSets;
  status.isPruning = rollout?.isPruning;
  if (!rollout) return;
  const { waves, verdict, entries, completed, corrections } = rollout;
  status.waves = waves;
  status.unapplied = rollout.unapplied;
  status.unpruned = rollout.unpruned;
  status.keptFields = rollout.keptFields;
  status.deferredPrune = rollout.deferredPrune;
  status.heldBy = rollout.heldBy;
  if (status.history?.at(-1)?.hooksPending && !rollout.hooksPending) {
    const { hooksPending: _, ...last } = status.history.at(-1)!;
    status.history = status.history.with(-1, last);
  }
  if (release.spec.hub && !isRolloutSucceeded(status)) status.history = setRejected(status.history, rollout.rejected);
  if (corrections && !equalJson(corrections, status.corrections)) {
    status.corrections = corrections;
    status.history = appendOperations(status.history, [{ trigger: "DriftCorrection" }], builder.now);
  }
  status.degradedBeforeRollout = verdict.status === "True"
    ? []
    : entries.filter((entry) => entry.degradedBeforeRollout).map(entryId);
  status.applyingGeneration = completed ? undefined : release.metadata.generation;
  if (!completed) return;
  status.renderRef = completed.renderRef;
  // A stored Render says nothing about the submodules of the revision that follows it.
  const submodules = completed.source?.digest === undefined ? pickSubmodules(status.source) : {};
  // End a rollback once the Release has applied its source again, which sets `source.digest`. If a user reverts the bad
  // commit, the manifests already match and no new rollout starts, so nothing else would end the rollback. Keep only
  // the rollback's ID, so that a later `convoy pin` is not mistaken for a part of this rollback.
  const stored = status.source?.rollback;
  const rollback = stored && (completed.source?.digest === undefined ? stored : { id: stored.id });
  status.source = completed.source && { ...completed.source, ...submodules, ...rollback && { rollback } };
  status.appliedGeneration = release.metadata.generation;
}

/** Stores the verdict in the last history entry. Success is final. */
function recordResult({ release, status, now }: StatusBuilder, verdict: RolloutVerdict): void {
  if (isRolloutSucceeded(status)) return;
  // A rollout that succeeds while suspended has run no Pod. It gets its own result, so that no rollback selects it.
  const reason = verdict.status === "True" && release.spec.desiredState === "Suspended" ? "Suspended" : verdict.reason;
  const history = setRolloutResult(status.history, { ...verdict, reason }, now);
  if (!history) return;
  const recovers = release.spec.hub && verdict.status !== "False" && isFailedResult(status.history!.at(-1)!.result);
  status.history = recovers ? history.with(-1, { ...history.at(-1)!, hadFailed: true }) : history;
}

function recordRetirement(builder: StatusBuilder, retirement: Outcome["retirement"]): void {
  const { status, now } = builder;
  const requests = takeChanges(builder, ({ trigger }) => trigger === "Retire");
  if (status.interruptedBy !== "Retirement") {
    status.history = appendOperations(status.history, requests.slice(0, 1), now);
  }
  status.interruptedBy = "Retirement";
  delete status.observedSince;
  delete status.unapplied;
  delete status.appliedGeneration;
  if (retirement !== "Done") return;
  delete status.renderRef;
  status.waves = [];
}

/**
 * Evaluates a running rollout that this reconcile could not advance. It still times out, unless the Release or its
 * Cluster is paused. Returns undefined if there is nothing to report.
 */
function evaluateBlockedRollout(
  builder: StatusBuilder,
  { blocked }: Outcome,
  inventory: ReleaseInventory | undefined,
): RolloutVerdict | undefined {
  const { status, now, release: { spec } } = builder;
  const { reason, message } = blocked!;
  if (status.observedSince || rolloutStatus(status) !== "Unknown") return undefined;
  const startedAt = rolloutStart(status);
  if (startedAt === undefined) return progressing(`No rollout has started: ${message}`);
  if (reason === "Suspended") {
    status.interruptedBy ??= "Suspend";
    return undefined;
  }
  const remainingMs = Math.max(startedAt, getHooksEndTime(inventory, builder)) + durationMs(spec.timeout) - now;
  return remainingMs > 0
    ? { ...progressing(message), requeueAfter: Math.min(remainingMs, POLL_MS) }
    : { status: "False", reason: "TimedOut", message: `Timed out after ${spec.timeout}: ${message}` };
}

function progressing(message: string): RolloutVerdict {
  return { status: "Unknown", reason: "Progressing", message };
}

/** Sets `LifecycleSucceeded`. Returns the ms until the next check. */
function recordLifecycle(
  builder: StatusBuilder,
  { blocked, rollout, retirement, action }: Outcome,
  { inventory, healthOutage, healthRecoveredAt, now }: ComputeInputs,
): number | undefined {
  const needsHealth = rollout
    ? builder.status.lifecycle?.action !== "Restart"
    : retirement && inventory()?.hooks?.some(({ phase }) => phase === "PreDelete" || phase === "PostDelete");
  // The timeout starts again after an outage of the health loop.
  const notBefore = !needsHealth ? 0 : healthOutage ? now : healthRecoveredAt;
  return recordAction(builder, rollout || retirement ? action : blockedActionProgress(blocked!), notBefore);
}

/**
 * Records an action's progress in `LifecycleSucceeded`, and returns the ms until the next check. An action that has
 * failed becomes successful if the requested state is reached later.
 */
function recordAction(builder: StatusBuilder, progress: ActionProgress | undefined, notBefore = 0): number | undefined {
  const { status, now, release: { spec: { timeout } } } = builder;
  const { lifecycle } = status;
  if (!lifecycle || !progress) return undefined;
  const recovers = "done" in progress && conditionStatus(status, "LifecycleSucceeded") === "False";
  if (!isActionRunning(status) && !recovers) return undefined;
  const { action, startedAt = rfc3339(now) } = lifecycle;
  if ("pending" in progress) {
    const remainingMs = Math.max(Date.parse(startedAt), notBefore) + durationMs(timeout) - now;
    if (remainingMs <= 0) return recordAction(builder, { failed: `timed out after ${timeout}: ${progress.pending}` });
    builder.set("LifecycleSucceeded", "Unknown", "Progressing", `${action}: ${progress.pending}`);
    return earliestRequeue(remainingMs, progress.after);
  }
  lifecycle.finishedAt = rfc3339(now);
  if ("done" in progress) builder.set("LifecycleSucceeded", "True", "Succeeded", `${action}: ${progress.done}`);
  else builder.set("LifecycleSucceeded", "False", "Failed", `${action}: ${progress.failed}`);
  return undefined;
}
