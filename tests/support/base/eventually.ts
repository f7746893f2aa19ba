/** Polls for a condition, so that tests do not need fixed sleeps. @module */
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { getTestTime } from "./test_time.ts";

export interface EventuallyOptions {
  /** Maximum time to wait, in milliseconds. @default 5 s of virtual time, or 5 minutes of real time */
  timeout?: number;
  /** A description of the condition for the timeout error. */
  on?: string;
  /** Polling interval in milliseconds. @default 5 */
  every?: number;
  /** Measures the timeout. If the condition advances a fake clock, pass it, so that the machine's speed has no effect. */
  clock?: Clock;
}

/**
 * Polls `condition` until it returns a truthy value, and returns that value. A condition that throws is retried.
 * @throws Error on timeout, with the last error or value.
 */
export async function eventually<T>(
  condition: () => T | Promise<T>,
  { timeout = getTestTime().timeoutMs, on = "the condition", every = 5, clock = getTestTime().clock }:
    EventuallyOptions = {},
): Promise<NonNullable<T>> {
  const deadline = clock.monotonic() + timeout;
  const startedAt = performance.now();
  let last: unknown;
  for (;;) {
    try {
      const value = await condition();
      if (value) return value as NonNullable<T>;
      last = value;
    } catch (error) {
      last = error;
    }
    if (clock.monotonic() >= deadline) {
      const lastResult = last instanceof Error ? last.message : String(last);
      throw new Error(`Timed out after ${timeout} ms waiting for ${on}; last result: ${lastResult}`, { cause: last });
    }
    await getTestTime().pass(every, performance.now() - startedAt);
  }
}
