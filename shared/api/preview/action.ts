/**
 * Defines how the API server reports what an action, such as a rollback or an approval, would do to a Release or a
 * ReleaseSet. See docs/reference/previews.md.
 * @module
 */

/** With this query parameter set to `true`, the response to a dry run has the field `preview`. */
export const PREVIEW = "preview";

/** The prefix of a `Warning` header that describes an intended effect of the action, and not a problem. */
export const NOTE = "note: ";

/** The rollout that an action starts. If something blocks the rollout, such as a pause, it starts later. */
export interface PlannedRollout {
  /** The name of the Release. */
  name: string;
  /** The name of the Render (snapshot of manifests) that the Release runs now, or `none`. */
  from: string;
  to: string;
  /**
   * Whether `convoy pin` or a rollback selects the Render `to`, instead of the source. This decides which hooks run.
   */
  isPinned: boolean;
  /** The other Releases of the same ReleaseSet that have the same diff. */
  alike?: string[];
}

export interface ActionPreview {
  rollouts: PlannedRollout[];
}

export type Previewed<T> = T & { preview?: ActionPreview };
