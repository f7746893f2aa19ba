/** Tells a ReleaseSet that was removed from one that is being recreated or is not cached yet. @module */
import { type Release, RELEASE_SET } from "../../shared/api/mod.ts";
import type { BranchLookup } from "../../shared/relations/mod.ts";

/** A set that has been missing for this long counts as removed. */
export const SET_GRACE_MINUTES = 5;

/** Serves one Notification. After a restart, each grace period begins again. */
export class MissingSetTracker {
  /** The end of each grace period, by the set's label. */
  #deadlines = new Map<string, number>();

  constructor(private readonly inputs: Pick<BranchLookup, "findSet">) {}

  /**
   * Returns the labels of the missing sets that may return, each with the ms that remain for that.
   * @param releases all Releases of the namespace
   * @param now the monotonic time
   */
  track(releases: readonly Release[], now: number): Map<string, number> {
    const previous = this.#deadlines;
    const remaining = new Map<string, number>();
    this.#deadlines = new Map();
    for (const release of releases) {
      const label = release.metadata.labels?.[RELEASE_SET];
      if (!label || this.inputs.findSet(release)) continue;
      const deadline = previous.get(label) ?? now + SET_GRACE_MINUTES * 60_000;
      this.#deadlines.set(label, deadline);
      if (deadline > now) remaining.set(label, deadline - now);
    }
    return remaining;
  }
}
