/** Measures soak periods on the monotonic clock, so that neither a clock change nor downtime shortens one. @module */

interface Entry {
  ms: number;
  /** The time of the last reading, from `Clock.monotonic()`. */
  at: number;
  isPaused: boolean;
  durationMs: number;
}

/** The soak periods of one set. Losing it loses only the time since the last checkpoint in the status. */
export class SoakTimer {
  #previous = new Map<string, Entry>();
  #current = new Map<string, Entry>();
  #now = 0;

  /** Starts a planning pass. A period that the previous pass did not read falls back to its checkpoint. */
  advanceTo(monotonicNow: number): this {
    this.#previous = this.#current;
    this.#current = new Map();
    this.#now = monotonicNow;
    return this;
  }

  /** Whether any soak period is still running. Only periods that `read` has seen in this reconcile count. */
  get isRunning(): boolean {
    return this.#current.values().some(({ ms, durationMs }) => ms < durationMs);
  }

  /** Returns how long the period has lasted, in ms. With `isPaused`, the time until the next reading does not count. */
  read(period: string, checkpointMs: number, isPaused = false, durationMs = Infinity): number {
    const last = this.#previous.get(period);
    const ms = Math.max(checkpointMs, last ? last.ms + (last.isPaused ? 0 : this.#now - last.at) : 0);
    this.#current.set(period, { ms, at: this.#now, isPaused, durationMs });
    return ms;
  }
}
