/** Read-only queries on `status.freeze`. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";

/** Whether the Cluster is frozen, and no override covers the Release's current spec and sync request. */
export function isFrozen({ freeze }: Pick<ReleaseStatus, "freeze">): boolean {
  return freeze !== undefined && (freeze.override?.renderRef ?? freeze.override?.revision) === undefined;
}

/** Whether a freeze postpones pruning. Only a rollout that is allowed to continue during the freeze may still prune. */
export function isPruneFrozen(status: ReleaseStatus): boolean {
  return isFrozen(status) && !status.freeze!.continuesRollout;
}
