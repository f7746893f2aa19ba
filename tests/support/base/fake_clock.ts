import type { Clock } from "../../../shared/base/runtime/mod.ts";

/** A clock for tests. Time passes only when {@link FakeClock.advance} is called. */
export class FakeClock implements Clock {
  #now: number;
  #wallOffset = 0;
  readonly #origin: number;
  #timers = new Set<{ at: number; callback: () => void }>();
  constructor(now = Date.UTC(2026, 0, 1)) {
    this.#now = now;
    this.#origin = now;
  }
  now(): number {
    return this.#now + this.#wallOffset;
  }
  monotonic(): number {
    return this.#now - this.#origin;
  }
  /** Moves only the wall clock, as a correction by NTP does. A negative value sets it back. */
  shiftWallClock(ms: number): void {
    this.#wallOffset += ms;
  }
  after(ms: number, callback: () => void): () => void {
    const timer = { at: this.#now + ms, callback };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }
  /** The number of pending timers. */
  get pending(): number {
    return this.#timers.size;
  }
  /** Advances the time and fires due timers in order. Pending microtasks run before and after each timer. */
  async advance(ms: number): Promise<void> {
    await flushMicrotasks();
    const end = this.#now + ms;
    for (;;) {
      let next: { at: number; callback: () => void } | undefined;
      for (const timer of this.#timers) if (timer.at <= end && (!next || timer.at < next.at)) next = timer;
      if (!next) break;
      this.#timers.delete(next);
      this.#now = Math.max(this.#now, next.at);
      next.callback();
      await flushMicrotasks();
    }
    this.#now = end;
    await flushMicrotasks();
  }
}

async function flushMicrotasks(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}
