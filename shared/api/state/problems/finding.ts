/**
 * Defines a finding: one problem or one hold of one object. A hold is anything that keeps a Release from running the
 * newest revision of its source, such as a pause or a pin. list_problems.ts groups findings by their cause.
 * @module
 */
import type { OverallState } from "../overview.ts";

export interface Finding {
  state: OverallState;
  reason: string;
  message: string;
  /** A one-sentence form of `message` that names the root cause. Unset if it would equal `message`. */
  summary?: string | undefined;
  /** The commit that introduced the failure. */
  origin?: string | undefined;
  note?: string | undefined;
  /** The type of the condition that the finding comes from, such as `Healthy`. */
  type?: string | undefined;
  /** The command to run next, without a namespace flag. */
  next: string;
  /** The namespace in which to run `next`. The default is the object's namespace. */
  nextNamespace?: string | undefined;
  /** Whether the finding is a hold, such as a pin, instead of an error. `reason` is then one of `HOLDS`. */
  isHold?: boolean | undefined;
  /** Whether this finding only repeats or follows from another finding, so that lists hide it by default. */
  isEffect?: boolean | undefined;
  /**
   * The part of the grouping key that identifies the cause, such as the message with the Release's name masked.
   * Findings form one problem if this value and their object kind, state, reason and origin are equal.
   */
  signature: string;
  /** Set if this finding is an effect of another object's finding. It matches an entry of that finding's `explains`. */
  causedBy?: string | undefined;
  explains?: string[] | undefined;
  /**
   * For a finding about health or a rollout, the number of children that are failing or still progressing. A child is a
   * Release or ReleaseSet that this Release applies.
   * The value is `Inventory` if the Release also applies objects to a cluster. The counts in its status then include
   * those objects, so the caller must count the children in the ReleaseInventory.
   */
  children?: number | "Inventory" | undefined;
}
