/** Measures `deletionDelay` on the monotonic clock. @module */

export class DelayTimer {
  #start: { since: string; at: number } | undefined;

  /** Returns the ms since a timestamp. Only the time before its first call is taken from the wall clock. */
  measure(since: string, now: number, monotonicNow: number): number {
    if (this.#start?.since !== since) this.#start = { since, at: monotonicNow - (now - Date.parse(since)) };
    return monotonicNow - this.#start.at;
  }
}
