/** Derives the state of hooks from their records in the inventory. @module */
import { durationMs, type HookRecord, type Release } from "../../../shared/api/mod.ts";
import { hookId } from "../../../shared/status/inventory/mod.ts";
import type { StartDelay } from "../caches/hook_cache.ts";
import type { HookState } from "./plan.ts";
import { getDefaultHookTimeout, type RenderHook } from "../../../shared/release/diff/mod.ts";

/** A PostDelete hook waits only briefly for its namespace, which was probably deleted with the application. */
const POST_DELETE_WAIT_MS = 10_000;

/** The rollout or uninstall that hooks run for. All times are in ms. */
export interface HookOperation {
  renderRef: string;
  /** The start of the operation. Hook runs from before this time belong to another operation. */
  startedAt: number;
  /** Start of the latest attempt. Hooks that failed earlier run again. */
  attemptedAt: number;
  now: number;
  /** The default timeout of a hook. */
  timeout: number;
  /** How long a hook without a timeout of its own may wait to start, in ms. It can be shorter than `timeout`. */
  startTimeout?: number;
  /** Whether the health loop cannot report results. A started hook may then have finished, so it does not time out. */
  isUnobserved?: boolean;
}

export function getHookTimeouts(release: Release): Pick<HookOperation, "timeout" | "startTimeout"> {
  return { timeout: getDefaultHookTimeout(release), startTimeout: durationMs(release.spec.timeout) };
}

export interface HookStatus extends HookState {
  hook: RenderHook;
  record: HookRecord | undefined;
  /** Set if the hook was started and has failed. A Job that timed out may still be running. */
  failure?: "Failed" | "TimedOut";
  /** The delay in ms after which the state changes without a watch event. */
  requeueAfter?: number;
}

type State = Pick<HookStatus, "state" | "message" | "failure" | "requeueAfter">;

export function computeHookStates(
  hooks: readonly RenderHook[],
  records: readonly HookRecord[],
  operation: HookOperation,
  delays: ReadonlyMap<string, StartDelay>,
): HookStatus[] {
  const byId = new Map(records.map((record) => [hookId(record), record]));
  const started = hooks.map((hook) => startedState(hook, byId.get(hookId(hook)), operation));
  const unfinished = new Set(hooks.filter((_, i) => started[i]?.state !== "succeeded").map((hook) => hook.phase));
  return hooks.map((hook, i) => {
    const { name, phase, order, sync } = hook;
    const record = byId.get(hookId(hook));
    // On a retry, create a supporting hook such as a ConfigMap again. Its delete policy removed it after the failed
    // attempt, but the Jobs that run again may need it.
    const isNeededAgain = !hook.runsToCompletion && hook.deleteAfter.includes("Succeeded") && unfinished.has(phase) &&
      parseTime(record?.run) < operation.attemptedAt;
    const state = (isNeededAgain ? undefined : started[i]) ??
      pendingState(hook, record, operation, delays.get(hookId(hook)));
    return { name, phase, order, sync, hook, record, ...state };
  });
}

/** Returns when the recorded run finished, in ms, or undefined if it has not. */
export function finishTime({ finishedAt, assessedRun, run }: HookRecord): number | undefined {
  return finishedAt && assessedRun === run ? Date.parse(finishedAt) : undefined;
}

/** Returns since when the hook has been unable to start in this attempt, in ms. */
export function getWaitStartTime(record: HookRecord | undefined, { attemptedAt, now }: HookOperation): number {
  const since = parseTime(record?.waitingSince);
  return since >= attemptedAt ? since : Math.max(now, attemptedAt);
}

/** Returns the state of a hook that has started in this operation, or undefined if it has to be started. */
function startedState(hook: RenderHook, record: HookRecord | undefined, operation: HookOperation): State | undefined {
  if (record?.renderRef !== operation.renderRef || parseTime(record.run) < operation.startedAt) return undefined;
  // The run is recorded but its start is not, so the object may or may not exist. `startHooks` handles both cases.
  if (record.startedAt === undefined) return undefined;
  const { state, message } = record.assessedRun === record.run ? record : {} as Partial<HookRecord>;
  if (!hook.runsToCompletion || state === "Succeeded") return { state: "succeeded" };
  if (record.lostStart === record.startedAt) {
    // The next start must have another time.
    const requeueAfter = Date.parse(record.startedAt) + 1000 - operation.now;
    return requeueAfter > 0 ? { state: "running", requeueAfter, message } : undefined;
  }
  const timeout = hook.timeout ?? operation.timeout;
  const remainingMs = Date.parse(record.startedAt) + timeout - operation.now;
  if (state !== "Failed" && remainingMs > 0) return { state: "running", requeueAfter: remainingMs, message };
  if (parseTime(record.run) < operation.attemptedAt) return undefined;
  if (state !== "Failed" && operation.isUnobserved) return { state: "running", message };
  // When a delete policy removes a hook that timed out, it is recorded as Failed. Its end time still shows the timeout.
  const isLate = parseTime(record.finishedAt) >= Date.parse(record.startedAt) + timeout;
  const failure = state === "Failed" ? "Failed" : "TimedOut";
  if (state === "Failed" && !isLate) return { state: "failed", failure, message };
  const detail = state ? `(${message ?? state})` : "with no status reported; check that the health role is running";
  return { state: "failed", failure, message: `timed out after ${Math.round(timeout / 1000)}s ${detail}` };
}

function pendingState(
  hook: RenderHook,
  record: HookRecord | undefined,
  operation: HookOperation,
  delay: StartDelay | undefined,
): State {
  const { now, attemptedAt } = operation;
  if (delay?.attemptedAt !== attemptedAt || now >= delay.retryAt) return { state: "pending" };
  const { cause, message } = delay;
  const requeueAfter = delay.retryAt - now;
  if (cause === "Rejected") return { state: "failed", message, requeueAfter };
  const isBrief = hook.phase === "PostDelete" && cause === "MissingDependency";
  const timeout = isBrief ? POST_DELETE_WAIT_MS : hook.timeout ?? operation.startTimeout ?? operation.timeout;
  const remainingMs = cause === "Queued" ? Infinity : getWaitStartTime(record, operation) + timeout - now;
  if (remainingMs > 0) return { state: "running", message, requeueAfter: Math.min(remainingMs, requeueAfter) };
  return { state: "failed", message: `did not start within ${Math.round(timeout / 1000)}s: ${message}`, requeueAfter };
}

function parseTime(time: string | undefined): number {
  return time === undefined ? -Infinity : Date.parse(time);
}
