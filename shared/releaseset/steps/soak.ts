/** Measures the soak period of a step, and applies the checks that run during it. @module */
import { rfc3339 } from "../../base/runtime/mod.ts";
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
  const latest = healthy.reduce((a, b) => b.steadySince! > a.steadySince! ? b : a);
  const isAfterOutage = (input.observedSince ?? 0) > latest.steadySince!;
  const steadySince = rfc3339(isAfterOutage ? input.observedSince! : latest.steadySince!);
  const isSteady = (status.soak?.steadySince ?? steadySince) >= steadySince;
  const isContinued = status.soak && isSteady && !awaitsWallClock(context, status.soak.startedAt);
  const restart = isAfterOutage
    ? "the health loop was down"
    : latest.steadyCause && `${latest.cluster}: ${latest.steadyCause}`;
  const isRestart = isAfterOutage || status.soak !== undefined ||
    latest.steadySince! - latest.rolledOutAt! > END_TOLERANCE_MS;
  const soak = isContinued
    ? { ...status.soak!, steadySince }
    : { startedAt: rfc3339(input.now), seconds: 0, steadySince, cause: isRestart && restart || undefined };
  const isPaused = healthy.every(({ isDown }) => isDown);
  const soakedMs = input.soakTimer.read(
    `${status.step} ${soak.startedAt} ${steadySince}`,
    soak.seconds * 1000,
    isPaused,
    durationMs,
  );
  const isOver = soakedMs >= durationMs;
  const interval = Math.min(CHECKPOINT_MS, durationMs / 10);
  if (isOver) soak.seconds = Math.max(soak.seconds, Math.ceil(durationMs / 1000));
  else if (soakedMs - soak.seconds * 1000 >= interval) soak.seconds = Math.floor(soakedMs / 1000);
  status.soak = soak;

  const period = { since: Date.parse(soak.startedAt), durationMs, isOver };
  const open = readOpenChecks(context, "Soak", status.revision!, healthy, period);
  const failure = findFailedCheck(open, healthy);
  if (failure) return failure;
  if (isOver && open.length === 0) return undefined;
  if (isOver) return { ...waitForChecks(open), isStuck: open.some(({ state }) => state !== "Pending") };
  if (isPaused) {
    const message = `The soak period is paused while a workload on ${formatClusters(healthy)} has no ready Pod`;
    return { reason: "Soaking", message, requeueAt: input.now + 1000 };
  }
  const endsAt = input.now + durationMs - soakedMs;
  if (!(Math.abs(Date.parse(status.soakEndsAt ?? "") - endsAt) <= END_TOLERANCE_MS)) {
    status.soakEndsAt = rfc3339(endsAt);
  }
  const message = `Soaking until ${new Date(status.soakEndsAt!).toISOString()}` +
    (soak.cause ? ` (restarted: ${soak.cause})` : "");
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
  return findFailedCheck(readOpenChecks(context, "Soak", revision!, healthy, period), healthy);
}
