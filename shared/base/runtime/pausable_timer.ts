/** Timeouts that do not count the time spent in a queue. @module */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Clock } from "./clock.ts";

const enclosing = new AsyncLocalStorage<readonly PausableTimer[]>();

/** Calls `onTimeout` after `ms`, not counting the time for which {@link pauseTimers} has paused it. */
export class PausableTimer {
  #remainingMs: number;
  #startedAt = 0;
  #pauses = 0;
  #isStopped = false;
  #cancel = () => {};

  constructor(private readonly clock: Clock, ms: number, private readonly onTimeout: () => void) {
    this.#remainingMs = ms;
    this.#start();
  }

  /** Runs the operation that the timer limits. Only this operation can pause the timer. */
  run<T>(operation: () => T): T {
    const outer = enclosing.getStore()?.filter((timer) => !timer.#isStopped) ?? [];
    return enclosing.run([...outer, this], operation);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** Replaces the remaining time. */
  reset(ms: number): void {
    this.pause();
    this.#remainingMs = ms;
    this.resume();
  }

  pause(): void {
    if (this.#pauses++ > 0) return;
    this.#cancel();
    this.#remainingMs -= this.clock.monotonic() - this.#startedAt;
  }

  resume(): void {
    if (--this.#pauses === 0 && !this.#isStopped) this.#start();
  }

  #start(): void {
    this.#startedAt = this.clock.monotonic();
    this.#cancel = this.clock.after(Math.max(0, this.#remainingMs), () => {
      this.#isStopped = true;
      this.onTimeout();
    });
  }
}

/** Pauses the timers of all operations that the caller is part of, until `wait` settles. */
export async function pauseTimers<T>(wait: Promise<T>): Promise<T> {
  const timers = enclosing.getStore() ?? [];
  for (const timer of timers) timer.pause();
  try {
    return await wait;
  } finally {
    for (const timer of timers) timer.resume();
  }
}
