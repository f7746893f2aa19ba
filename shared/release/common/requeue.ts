/** Requeue delays, in milliseconds. @module */
import { backoffDelay } from "../../base/runtime/mod.ts";

/** The poll interval for a change that no watch reports, such as a permission that is granted on the target. */
export const POLL_MS = 30_000;
/**
 * The poll interval while waiting for another Release whose status change should enqueue this one. It is a safety net.
 */
export const SLOW_POLL_MS = 60_000;
/** The poll interval while waiting for another Release, if no trigger reports the end of the wait. */
export const FAST_POLL_MS = 5_000;
/** For a wait that is expected to end within moments. */
export const BRIEF_POLL_MS = 500;

/** Returns 250 ms, doubled for each attempt up to `maxMs`, with ±10% jitter. */
export function requeueDelay(attempts: number, maxMs: number): number {
  // backoffDelay only adds jitter, so its range is scaled to center it on the nominal delay.
  return 0.9 * backoffDelay(attempts, { minMs: 250, maxMs, jitter: 0.2 / 0.9 });
}

/**
 * Returns the delay until terminating objects are read again. It is short enough for current progress during the first five
 * minutes. An object that remains longer is probably stuck.
 */
export function deletionPollDelay(polls: number): number {
  return requeueDelay(polls, polls < 80 ? 4_000 : POLL_MS);
}

/** Returns the shortest of the delays, or undefined if there is none. */
export function earliestRequeue(...delays: (number | undefined)[]): number | undefined {
  const earliest = Math.min(...delays.filter((delay) => delay !== undefined));
  return earliest === Infinity ? undefined : Math.max(1, earliest);
}
