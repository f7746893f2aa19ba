/** The progress of a lifecycle action, which `LifecycleSucceeded` reports. @module */
import type { Blocked } from "../../../shared/release/common/mod.ts";
import { appliedStatus } from "../../../shared/api/state/mod.ts";

/** The state of a lifecycle action, with its message. `after` is the delay until the next check, in ms. */
export type ActionProgress = { done: string } | { failed: string } | { pending: string; after?: number };

/**
 * Returns the progress of an action that could not run because the reconcile was blocked. The action fails if `Applied`
 * is False, except for SourceFailed, because a source may recover by itself.
 */
export function blockedActionProgress({ reason, message }: Blocked): ActionProgress {
  if (reason === "ObserveOnly") return { failed: message };
  return appliedStatus(reason) === "False" && reason !== "SourceFailed" ? { failed: message } : { pending: message };
}
