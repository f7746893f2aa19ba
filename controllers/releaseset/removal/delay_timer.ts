/**
 * Measures `deletionDelay`. A rename appears as one removed and one added Release, in either order, so the delay
 * applies both before and after a removal. Only time during which Convoy was running and had current inputs counts.
 * Neither a clock change nor an outage shortens the delay.
 * @module
 */
import { durationMs, type ReleaseSet } from "../../../shared/api/mod.ts";

/** A longer gap between two reconciles is an outage. */
const MAX_GAP_MS = 10_000;

export class DelayTimer {
  /** The elapsed time that counts toward the delay, in ms. `#removedAt` and `#addedAt` are readings of this counter. */
  #observed = 0;
  #removedAt: number | undefined;
  #addedAt = 0;
  #lastTick: number | undefined;
  /** The next `status.addedSince`. It is kept here because a reconcile that waits for a heartbeat writes no status. */
  #addedSince: number | undefined;

  /** Starts a reconcile. Time does not count while the set's inputs may be outdated. */
  advanceTo(monotonicNow: number, isOutdated: boolean): void {
    if (!isOutdated) this.#observed += Math.min(monotonicNow - (this.#lastTick ?? monotonicNow), MAX_GAP_MS);
    this.#lastTick = monotonicNow;
  }

  /** Returns the observed ms since the last removal. Without a checkpoint from the status, the delay starts again. */
  measure(checkpointMs: number | undefined): number {
    if (checkpointMs === undefined) this.#removedAt = this.#observed;
    this.#removedAt ??= this.#observed - (checkpointMs ?? 0);
    return this.#observed - this.#removedAt;
  }

  /** Returns the time since which a new Release may be an unmatched one under another name, in ms since the epoch. */
  getAddedSince({ spec, status }: ReleaseSet, now: number): number {
    // Timestamps have whole seconds.
    const start = Math.floor((now - durationMs(spec.deletionDelay)) / 1000) * 1000;
    return Math.min(start, this.#addedSince ?? Infinity, Date.parse(status?.addedSince ?? "") || Infinity);
  }

  /**
   * Returns the next `status.addedSince`. It stays while any Release is unmatched, and until the set has created no
   * Release for `deletionDelay`. A restart of Convoy starts that period again.
   * @param change whether Releases are unmatched, or are about to be created
   */
  retainAddedSince(set: ReleaseSet, now: number, change: { removes: boolean; adds: boolean }): number | undefined {
    const { spec, status } = set;
    const adds = change.adds && (spec.items !== undefined || spec.onUnmatch === "Delete");
    if (adds) this.#addedAt = this.#observed;
    const isRecent = status?.addedSince !== undefined &&
      this.#observed - this.#addedAt < durationMs(spec.deletionDelay);
    this.#addedSince = change.removes || adds || isRecent ? this.getAddedSince(set, now) : undefined;
    return this.#addedSince;
  }
}
