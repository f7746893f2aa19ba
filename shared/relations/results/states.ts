/** The states of a commit in one application, and what each means for `convoy wait` and for a commit status. @module */

/** `FailsIfLasting` allows a few seconds for a status that may be older than a repair. */
type WaitEffect = "Passes" | "Warns" | "Continues" | "FailsIfLasting" | "Fails";
type StatusEffect = "Success" | "Pending" | "Failure" | "Superseded";

export const EFFECTS = {
  Succeeded: { wait: "Passes", status: "Success" },
  /** It was rolled out, but its health is unknown. */
  Unverified: { wait: "Passes", status: "Pending" },
  /** A problem or a hold in which the commit has no part. */
  Unrelated: { wait: "Warns", status: "Success" },
  /** It waits as designed, as for an approval or a soak period. */
  Held: { wait: "Warns", status: "Pending" },
  Waiting: { wait: "Continues", status: "Pending" },
  RollingOut: { wait: "Continues", status: "Pending" },
  /** The commit's rollout has succeeded, but its new Pods have not yet stayed up for `POD_SETTLE_MS`. */
  Settling: { wait: "Continues", status: "Pending" },
  /** Its rollout has failed, but can still finish, as after an outage. */
  Interrupted: { wait: "Continues", status: "Failure" },
  /** It needs a user, but is not at fault: a pause, a pin, a failed fetch or an unconfirmed prune. */
  Blocked: { wait: "Fails", status: "Pending" },
  /** A supplier has failed to apply its values, or it lacks a Grant. */
  Unsupplied: { wait: "FailsIfLasting", status: "Pending" },
  Degraded: { wait: "FailsIfLasting", status: "Failure" },
  /** It has failed in an earlier step of the Release's set. */
  Stopped: { wait: "Fails", status: "Failure" },
  Failed: { wait: "Fails", status: "Failure" },
  /** It has left the branch, was reverted before it was rolled out, or its application was removed. */
  Superseded: { wait: "Fails", status: "Superseded" },
  /**
   * The commit was deployed successfully, but a cluster has since returned to an earlier revision, or has started to.
   */
  RolledBack: { wait: "Fails", status: "Success" },
} as const satisfies Record<string, { wait: WaitEffect; status: StatusEffect }>;

export type CommitState = keyof typeof EFFECTS;

export interface CommitResult {
  state: CommitState;
  message: string;
  /** Whether the commit is applied. A status that has a result is then not pending again. */
  isDeployed?: boolean;
  /** The revision of the later commit with which it was rolled out. */
  carriedBy?: string | undefined;
  /** Whether later rollouts have followed, so that no retry or recovery can change the result. */
  isFinal?: boolean;
  /**
   * Set in the state `Settling`. `startedAt` is the start of the commit's rollout. `oldest` is the start of the
   * Release's oldest rollout whose Pods have not yet stayed up long enough.
   */
  settling?: { startedAt: string; oldest: string };
  /** Why it has failed, from the Release's own redacted status. It quotes no other application. */
  cause?: string | undefined;
  /** Why it is superseded, in words that name no other team's objects. */
  summary?: string;
  /** What it waits for, in words that name no other team's objects or commits. */
  hold?: { reason: string; description: string } | undefined;
}

export interface CommitRow extends CommitResult {
  /** As in `Release default/web`. For a supplier, it is the reader that lacks the values. */
  application: string;
  /** A name such as `shop.web on prod`. It is set only for a Release that was converted from Argo CD or Flux. */
  title?: string | undefined;
  /** A `Manager` is a parent that is not among the roots, and may add or change some. */
  relation: "Root" | "Descendant" | "Manager" | "Supplier";
  isParent?: boolean;
  /** The name of the tool that deploys the application, or the observed children of a following root. */
  deployedBy?: string;
  /** Whether Convoy cannot confirm that the tool in `deployedBy` deploys the application. */
  isDeployerUnknown?: boolean;
  /** Whether a later commit has changed the application. */
  isReplaced?: boolean;
  /** Whether it keeps removed objects, because a neighbor may take them over. */
  keepsObjects?: boolean;
}

export const SUCCEEDED: CommitResult = { state: "Succeeded", message: "", isDeployed: true };

/** Adds a warning to a success if a later commit has failed in the same application. */
export function withLaterFailure(own: CommitResult, later: CommitResult, revision: string): CommitResult {
  if (own.state !== "Succeeded" || EFFECTS[later.state].status !== "Failure") return own;
  return { ...own, state: "Unrelated", message: `A later revision than ${revision} has failed: ${later.message}` };
}
