/** Enforces the deadlines of delayed writes. @module */

/** Tracks the delayed writes of one loop by Release key. Losing this state only changes when a write happens. */
export class WriteThrottle {
  readonly #dueAt = new Map<string, number>();

  /**
   * Returns the remaining delay of a Release's write in milliseconds. Zero means that the write is due. A later call can
   * advance the deadline, but never postpones it.
   * @param maxMs The delay that the policy allows for this write.
   * @param now The monotonic time.
   */
  delay(key: string, maxMs: number, now: number): number {
    const dueAt = Math.min(this.#dueAt.get(key) ?? Infinity, now + maxMs);
    if (dueAt > now) this.#dueAt.set(key, dueAt);
    else this.#dueAt.delete(key);
    return Math.max(0, dueAt - now);
  }

  /** Returns the monotonic time of a Release's delayed write, if it has one. */
  dueAt(key: string): number | undefined {
    return this.#dueAt.get(key);
  }

  /** Cancels a delayed write after a final result was written or the Release was deleted. */
  forget(key: string): void {
    this.#dueAt.delete(key);
  }
}
