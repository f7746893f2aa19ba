/** Polls for a condition, so that tests do not need fixed sleeps. @module */
import { type Clock, systemClock } from "../../../shared/base/runtime/mod.ts";

export interface EventuallyOptions {
  /** Maximum time to wait, in milliseconds. @default 5000 */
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
  { timeout = 5000, on = "the condition", every = 5, clock = systemClock }: EventuallyOptions = {},
): Promise<NonNullable<T>> {
  const deadline = clock.monotonic() + timeout;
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
    await new Promise((resolve) => setTimeout(resolve, every));
  }
}
