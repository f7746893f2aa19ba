/** The result of selecting what a reconcile acts on. @module */
import type { Revisions } from "../../../shared/api/state/mod.ts";
import type { Blocked } from "../../../shared/release/common/mod.ts";

/** Describes the pinned or newest Render, whether or not it can be applied. */
export interface Attempt {
  /** The revisions that the controller tried to render. */
  attempted?: Revisions | undefined;
  attemptedGenerators?: Record<string, string> | undefined;
  failedPolls?: readonly string[] | undefined;
  /** Identifies the inputs of that Render. */
  inputs?: string | undefined;
  /** The delay in ms after which the source must be read again. */
  rereadAfter?: number | undefined;
}

export interface Selection<T> {
  subject: T | Blocked;
  attempt?: Attempt;
  /** Returns what to act on while the subject is blocked, if anything. */
  selectFallback?(blocked: Blocked): Promise<T | Blocked | undefined>;
}
