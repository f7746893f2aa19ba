/** Measures the soak period of a step, and applies the checks that run during it. @module */
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { findFailedCheck, readOpenChecks, waitForChecks } from "./checks.ts";
import { formatClusters, getSoakMs, type StepContext } from "./context.ts";
import type { ClusterState, Verdict } from "./types.ts";

/** The status records the soak time at this interval, or ten times during a short period. */
const CHECKPOINT_MS = 30_000;
/** The end time in the status is corrected only if it is wrong by more than this. */
const END_TOLERANCE_MS = 2_000;

/** Returns what the soak period waits for, or undefined if it is over and its checks have passed. */
export function checkSoak(context: StepContext, healthy: readonly ClusterState[]): Verdict | undefined {
  const { input, step, record: { status } } = context;
  const durationMs = getSoakMs(step);
  if (durationMs === 0) return undefined;
  const unobserved = healthy.filter(({ driftOutage }) => driftOutage !== undefined);
  if (unobserved.length > 0) {
    const message = `Waiting for the drift check of ${formatClusters(unobserved)}: ${unobserved[0]!.driftOutage}`;
    return { reason: "WaitingForObserver", message };
  }
  const unsteady = healthy.filter(({ steadySince }) => steadySince === undefined);
  if (unsteady.length > 0) {
    delete status.soak;
    const drifted = unsteady.filter(({ hasDrifted }) => hasDrifted);
    const advice = "correct the drift, or exclude the fields with drift.ignore";
    const message = `The soak period starts when ${formatClusters(drifted)} is in sync: ${advice}`;
    return drifted.length > 0
      ? { reason: "WaitingForClusters", message, isStuck: true }
      : { reason: "Progressing", message: "" };
  }

  const latest = healthy.reduce((time, state) => Math.max(time, state.steadySince!), input.observedSince ?? 0);
  const steadySince = rfc3339(latest);
  // The period restarts whenever `steadySince` changes. One that an earlier version of Convoy started has none.
  const isContinued = status.soak && (status.soak.steadySince ?? steadySince) === steadySince &&
    !awaitsWallClock(context, status.soak.startedAt);
  const soak = { ...isContinued ? status.soak! : { startedAt: rfc3339(input.now), seconds: 0 }, steadySince };
  const soakedMs = input.soakTimer.read(`${status.step} ${soak.startedAt} ${steadySince}`, soak.seconds * 1000);
  const isOver = soakedMs >= durationMs;
  const interval = Math.min(CHECKPOINT_MS, durationMs / 10);
  if (isOver) soak.seconds = Math.max(soak.seconds, Math.ceil(durationMs / 1000));
  else if (soakedMs - soak.seconds * 1000 >= interval) soak.seconds = Math.floor(soakedMs / 1000);
  status.soak = soak;

  const period = { since: Date.parse(soak.startedAt), durationMs, isOver };
  const open = readOpenChecks(context, "Soak", status.revision!, healthy, period);
  const failure = findFailedCheck(open);
  if (failure) return failure;
  if (isOver && open.length === 0) return undefined;
  if (isOver) return { ...waitForChecks(open), isStuck: open.some(({ state }) => state !== "Pending") };
  const endsAt = input.now + durationMs - soakedMs;
  if (!(Math.abs(Date.parse(status.soakEndsAt ?? "") - endsAt) <= END_TOLERANCE_MS)) {
    status.soakEndsAt = rfc3339(endsAt);
  }
  const message = `Soaking until ${new Date(status.soakEndsAt!).toISOString()}`;
  return { reason: "Soaking", message, requeueAt: endsAt };
}

/** Whether the clock was set back to before the start of the period. A check would take no sample until then. */
function awaitsWallClock({ input, step }: StepContext, startedAt: string): boolean {
  return Date.parse(startedAt) > input.now + END_TOLERANCE_MS &&
    (step.checks ?? []).some((check) => check.when === "Soak");
}

/** Returns the failure of a check that keeps running after the step has passed. */
export function findLateCheckFailure(context: StepContext, healthy: readonly ClusterState[]): Verdict | undefined {
  const { soak, revision } = context.record.status;
  if (!soak || healthy.length === 0) return undefined;
  const period = { since: Date.parse(soak.startedAt), durationMs: getSoakMs(context.step), isOver: true };
  return findFailedCheck(readOpenChecks(context, "Soak", revision!, healthy, period));
}
