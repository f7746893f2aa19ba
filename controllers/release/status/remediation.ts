/**
 * Maintains `status.remediation`. A retry or a rollback is decided from the result of one reconcile and stored. The
 * next reconcile carries it out, so a crash neither repeats nor loses it.
 *
 * A rollback blocks the failed revision and applies the last successful Render as its fallback. `RolloutSucceeded` then
 * stays False, and only the history has the rollback's own result.
 *
 * @module
 */
import {
  activeRender,
  describeRollback,
  getRestoreState,
  pendingFetchRequest,
  type ReleaseStatus,
  type Remediation,
} from "../../../shared/api/mod.ts";
import { backoffDelay, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import {
  isActionRunning,
  isHealthUnreachable,
  isSyncRequested,
  POLL_MS,
  rolloutStatus,
} from "../../../shared/release/common/mod.ts";
import { activePin, isRollbackReason, reasonHas } from "../../../shared/api/state/mod.ts";
import { overridesDigest } from "../../../shared/release/desired/mod.ts";
import { inputsDigest, rolloutSettingsDigest } from "../desired/rollback.ts";
import type { RolloutVerdict } from "../rollout/evaluate.ts";
import type { StatusBuilder } from "./builder.ts";
import type { Outcome } from "./outcome.ts";

const BACKOFF = { minMs: 5_000, maxMs: 300_000, jitter: 0 };
const MAX_MESSAGE = 1024;

/**
 * Resets the remediation if a user asks for another attempt: with a sync, a pin, a change of the rollout settings, or
 * the removal of the remediation policy. After a rollback, the record is only marked, and stays until that attempt
 * starts.
 */
export function recordAttemptRequest(builder: StatusBuilder): void {
  const { release, status, wallTime } = builder;
  const { remediation } = status;
  const policy = release.spec.remediation;
  recordLastSuccess(builder);
  if (!remediation || status.observedSince) return void delete status.remediation;
  const isRequested = isExplicitSync(builder) || remediation.settings !== rolloutSettingsDigest(release) ||
    activePin(release, wallTime) || !(remediation.rollback ? policy?.rollback : policy);
  if (!isRequested) return;
  if (remediation.rollback) remediation.attemptRequested = true;
  else delete status.remediation;
}

/**
 * Whether a user has requested a sync for its own sake. Lifecycle actions and mutations also request one, but they must
 * not bring back a revision that has failed.
 */
function isExplicitSync({ release, status, wallTime, syncRequest }: StatusBuilder): boolean {
  if (!isSyncRequested({ status, syncRequest })) return false;
  const requestedAt = Date.parse(syncRequest!);
  // An action that timed out during an outage is no longer running, but its sync request is still pending.
  const sinceAction = requestedAt - Date.parse(release.spec.lifecycle?.at ?? "");
  const isAction = isActionRunning(status) || (sinceAction >= 0 && sinceAction < 1000);
  return pendingFetchRequest(release) !== undefined ||
    (!isAction && status.appliedOverrides === overridesDigest(release, wallTime));
}

/** Ends the remediation of an earlier rollout once the pinned or newest Render is applied instead. */
export function endRemediation({ status }: StatusBuilder, renderRef: string): void {
  if (status.remediation?.rollback || status.remediation?.renderRef !== renderRef) delete status.remediation;
}

/** Schedules or decides the next retry or the rollback. Returns the ms until the next reconcile is needed. */
export function recordRemediation(
  builder: StatusBuilder,
  outcome: Outcome,
  verdict: RolloutVerdict | undefined,
  isHealthStale: boolean,
): number | undefined {
  const { release, status, now, wallTime } = builder;
  const { spec } = release;
  const reason = outcome.blocked?.reason ?? "";
  if (status.observedSince || (getRestoreState(release) && !outcome.rollout)) {
    return undefined;
  }
  recordLastSuccess(builder);
  if (status.remediation?.rollback) return void reportRollback(builder, outcome);
  const result = rolloutStatus(status);
  const applies = spec.remediation && (spec.desiredState ?? "Running") === "Running" && !activePin(release, wallTime);
  if (!applies || result === "True" || !status.history?.length) {
    if (status.interruptedBy === "Remediation") delete status.interruptedBy;
    return void delete status.remediation;
  }
  if (reasonHas(reason, "targetUnavailable") || isHealthUnreachable(status)) {
    recordOutage(builder);
    // A change of the Release's own Healthy condition does not enqueue it.
    return reasonHas(reason, "targetUnavailable") ? undefined : POLL_MS;
  }
  if (status.interruptedBy || reason === "Suspended") return undefined;
  const wasDue = status.remediation?.nextRetryAt ?? status.remediation?.rollbackAt;
  cancelSchedule(status);
  if (result !== "False") return undefined;

  const remediation = status.remediation = describeFailure(builder, outcome, verdict);
  const { retries = 0 } = spec.remediation!;
  const isRetry = retries < 0 || remediation.retries < retries;
  const target = findRollbackTarget(status);
  if (!isRetry && !target) return undefined;
  // The delay before a rollback lets a briefly degraded object recover.
  const dueAt = wasDue ?? rfc3339(now + backoffDelay(isRetry ? remediation.retries : 0, BACKOFF));
  remediation[isRetry ? "nextRetryAt" : "rollbackAt"] = dueAt;
  if (now < Date.parse(dueAt)) return Date.parse(dueAt) - now;
  if (isHealthStale || outcome.rollout?.awaitsFailureHooks) return POLL_MS;
  if (isRetry) {
    remediation.retries++;
    status.interruptedBy = "Remediation";
  } else {
    delete remediation.rollbackAt;
    remediation.rollback = target;
    if (!outcome.blocked) builder.setApplied("RollingBack", "");
    reportRollback(builder, {});
  }
  return 1;
}

/**
 * Interrupts the current attempt during an outage of the cluster. An outage is not a failure of the revision, so the
 * attempt starts again afterward and does not count as a retry.
 */
function recordOutage({ status, written }: StatusBuilder): void {
  const { reason, nextRetryAt, rollbackAt } = status.remediation ?? {};
  const wasRunning = rolloutStatus(written) === "Unknown";
  if (!wasRunning && !(reason === "TimedOut" && (nextRetryAt || rollbackAt))) return;
  status.interruptedBy ??= "Remediation";
  cancelSchedule(status);
}

/** Removes the times of the next retry and of the rollback. */
export function cancelSchedule({ remediation }: ReleaseStatus): void {
  delete remediation?.nextRetryAt;
  delete remediation?.rollbackAt;
}

function describeFailure(
  builder: StatusBuilder,
  { blocked, inputs, attempted }: Outcome,
  verdict: RolloutVerdict | undefined,
): Remediation {
  const { release, status, now } = builder;
  const last = status.history!.at(-1)!;
  const { renderRef, revision } = last;
  const { reason, message = "" } = verdict ?? { reason: last.result, message: last.message };
  const before = status.remediation?.renderRef === renderRef ? status.remediation : undefined;
  const times = [activeRender(status)?.time, ...(status.waves ?? []).map((wave) => wave.startedAt), rfc3339(now)];
  return {
    retries: 0,
    startedAt: times.filter((time) => time !== undefined).sort()[0]!,
    revision,
    ...before,
    // A later commit may produce the same Render. Record the newest inputs and revision, so that they count as failed.
    ...(inputs && !blocked ? { inputs: inputsDigest(release, inputs), revision: attempted?.revision ?? revision } : {}),
    renderRef,
    settings: rolloutSettingsDigest(release),
    reason,
    message: message.slice(0, MAX_MESSAGE),
  };
}

/**
 * Returns the last successful Render. Returns undefined if it is no longer stored, or if it is the Render that has now
 * failed, for example because a mutation broke it.
 */
function findRollbackTarget(status: ReleaseStatus): Remediation["rollback"] {
  const { lastSuccessfulRenderRef: renderRef, renders = [], history = [] } = status;
  const row = renders.find((r) => r.renderRef === renderRef);
  if (!row || row === activeRender(status)) return undefined;
  return {
    renderRef: row.renderRef,
    revision: history.findLast((h) => h.renderRef === renderRef)?.revision ?? row.revision,
  };
}

/** Reports the failed revision and the state of the rollback in `Applied`, unless its reason concerns something else. */
function reportRollback(builder: StatusBuilder, { rollout }: Outcome): void {
  const { reason, message } = describeRollback(builder.status)!;
  const applied = builder.condition("Applied");
  if (!isRollbackReason(applied?.reason)) return;
  const progress = rollout && reason !== "RollbackFailed" ? `. Rollback: ${rollout.verdict.message}` : "";
  builder.setApplied(reason, message + progress);
}

/**
 * Updates `status.lastSuccessfulRenderRef`, the target of an automatic rollback. The history cannot serve that purpose,
 * because it is trimmed and a retry replaces its last entry.
 */
function recordLastSuccess({ release, status }: StatusBuilder): void {
  const { history = [], lastSuccessfulRenderRef: recorded } = status;
  const last = history.at(-1);
  // What succeeded before the latest installation is not on this cluster, unless the chart has only moved.
  const installedAt = history.findLastIndex((row) => (row.action === "Install" && !row.moved) || row.clusterReplaced);
  const isValid = last?.result !== "Succeeded" && (installedAt < history.length - 1 || recorded === last?.renderRef);
  const renderRef = (isValid ? recorded : undefined) ??
    history.slice(Math.max(0, installedAt)).findLast((row) => row.result === "Succeeded")?.renderRef;
  if (renderRef && release.spec.remediation?.rollback) status.lastSuccessfulRenderRef = renderRef;
  else delete status.lastSuccessfulRenderRef;
}
