/**
 * Defines how the API server reports the effects of an action on a Release or a ReleaseSet. See
 * docs/reference/previews.md.
 * @module
 */

/** With this query parameter set to `true`, the response to a dry run has the field `preview`. */
export const PREVIEW = "preview";

/** The prefix of a `Warning` header that describes an intended effect of the action, and not a problem. */
export const NOTE = "note: ";

/** The rollout that an action starts, at once or when its holds end. */
export interface PlannedRollout {
  /** The name of the Release. */
  name: string;
  /** The active Render, or `none`. */
  from: string;
  to: string;
  /** Whether a pin or a rollback selects the Render `to`. This decides which hooks run. */
  isPinned: boolean;
  /** The other Releases of the set that have the same diff. */
  alike?: string[];
}

export interface ActionPreview {
  rollouts: PlannedRollout[];
}

export type Previewed<T> = T & { preview?: ActionPreview };
