/** Virtual clocks, which let tests skip the time during which all controllers are idle. @module */
import type { Clock } from "../../../shared/base/runtime/mod.ts";

interface Timer {
  at: number;
  f: () => void;
}

const START = Date.UTC(2026, 0, 1);

/** The clock that all components of a simulation share. */
export class VirtualClock implements Clock {
  #now = START;
  readonly #timers = new Set<Timer>();

  now(): number {
    return this.#now;
  }

  monotonic(): number {
    return this.#now - START;
  }

  after(ms: number, f: () => void): () => void {
    const timer = { at: this.#now + Math.max(0, ms), f };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  /** The due time of the next timer in milliseconds, or Infinity if no timer is set. */
  get next(): number {
    let next = Infinity;
    for (const { at } of this.#timers) if (at < next) next = at;
    return next;
  }

  /** Advances the clock and runs the due timers, earliest first. */
  moveTo(at: number): void {
    this.#now = Math.max(this.#now, at);
    const due = [...this.#timers].filter((t) => t.at <= this.#now).sort((a, b) => a.at - b.at);
    for (const timer of due) if (this.#timers.delete(timer)) timer.f();
  }
}

/** The clock of one process. Killing the process cancels its timers. */
export class ProcessClock implements Clock {
  readonly #cancels = new Set<() => void>();
  #dead = false;
  #wallOffset = 0;
  constructor(private readonly shared: Clock) {}

  now(): number {
    return this.shared.now() + this.#wallOffset;
  }

  monotonic(): number {
    return this.shared.monotonic();
  }

  /** Moves only the wall clock of this process. A negative value sets it back. */
  shiftWallClock(ms: number): void {
    this.#wallOffset += ms;
  }

  after(ms: number, f: () => void): () => void {
    if (this.#dead) return () => {};
    const end = () => {
      this.#cancels.delete(end);
      cancel();
    };
    const cancel = this.shared.after(ms, () => {
      this.#cancels.delete(end);
      f();
    });
    this.#cancels.add(end);
    return end;
  }

  kill(): void {
    this.#dead = true;
    for (const end of [...this.#cancels]) end();
  }
}
