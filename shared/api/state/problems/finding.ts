/** Defines a finding: one problem or hold of one object. list_problems.ts groups findings by their cause. @module */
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
  /** The type of the condition that reports it. */
  type?: string | undefined;
  /** The command to run next, without a namespace flag. */
  next: string;
  /** The namespace in which to run `next`. The default is the object's namespace. */
  nextNamespace?: string | undefined;
  /** Whether the finding reports a hold, such as the pin of a ready Release. `reason` is then the name of the hold. */
  isHold?: boolean | undefined;
  /** Whether another finding of the same object has the same cause. */
  isEffect?: boolean | undefined;
  /** Findings with the same object kind, state, reason and signature are grouped as one problem. */
  signature: string;
  /** Set if this finding is an effect of another object's finding. It matches an entry of that finding's `explains`. */
  causedBy?: string | undefined;
  explains?: string[] | undefined;
  /**
   * In a finding about the health of a parent, the number of children that make it fail or wait. It is `Inventory` if
   * the parent also has objects on a cluster, because the children must then be counted in its ReleaseInventory.
   */
  children?: number | "Inventory" | undefined;
}
