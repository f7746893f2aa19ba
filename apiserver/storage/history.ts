/** Limits the history that a store retains for resuming watches and for listing at older revisions. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";

/** History that exceeds either limit is compacted during later writes. */
export interface HistoryLimits {
  /** The maximum number of events to retain. @default 20_000 (sqlite), 2_000 (memory) */
  count: number;
  /** The maximum age of a retained event. @default 600_000 */
  ageMs: number;
}

/** Tracks approximately when revisions were written, without timers, so that history can be compacted by age. */
export class RevisionTimes {
  /** Each bucket covers `precisionMs` from `start` and holds the time and revision of its latest write. */
  #buckets: { start: number; at: number; revision: number }[] = [];
  constructor(readonly clock: Clock, readonly precisionMs = 10_000) {}

  record(revision: number): void {
    const at = this.clock.monotonic();
    const last = this.#buckets.at(-1);
    if (!last || at - last.start >= this.precisionMs) this.#buckets.push({ start: at, at, revision });
    else Object.assign(last, { at, revision });
  }

  /** Returns the newest revision known to be older than `ageMs`, or 0 if there is none, and drops earlier buckets. */
  olderThan(ageMs: number): number {
    const limit = this.clock.monotonic() - ageMs;
    let n = 0;
    while (n < this.#buckets.length && this.#buckets[n]!.at <= limit) n++;
    if (n === 0) return 0;
    const { revision } = this.#buckets[n - 1]!;
    this.#buckets.splice(0, n - 1);
    return revision;
  }
}
