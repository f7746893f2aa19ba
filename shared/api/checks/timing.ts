/** Computes when a check takes its samples. @module */
import type { StepCheck } from "../kinds/release_set_check.ts";
import { durationMs } from "../durations.ts";

/** Data that is missing for this many intervals is a gap. */
export const GAP_INTERVALS = 3;
const DEFAULT_INTERVAL_MS = 30_000;
/** A short period shortens the default interval, so that a gap cannot hide more than half of it. */
const MIN_DEFAULT_INTERVALS = 2 * GAP_INTERVALS;

export interface CheckTiming {
  delayMs: number;
  /** The soak period without the delay, or 0 for a check before the step. */
  periodMs: number;
  /** A whole number of seconds. */
  intervalMs: number;
}

export function getCheckTiming({ delay, interval }: StepCheck, soakMs: number | undefined): CheckTiming {
  const delayMs = delay ? durationMs(delay) : 0;
  const periodMs = Math.max(0, (soakMs ?? 0) - delayMs);
  const defaultMs = Math.min(DEFAULT_INTERVAL_MS, soakMs === undefined ? Infinity : periodMs / MIN_DEFAULT_INTERVALS);
  const seconds = Math.floor((interval ? durationMs(interval) : defaultMs) / 1000);
  return { delayMs, periodMs, intervalMs: Math.max(1, seconds) * 1000 };
}
