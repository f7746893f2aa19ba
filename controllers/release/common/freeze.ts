/** Read-only queries on `status.freeze`. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";

/** Whether the Cluster is frozen, and no override covers the Release's current spec and sync request. */
export function isFrozen({ freeze }: Pick<ReleaseStatus, "freeze">): boolean {
  return freeze !== undefined && (freeze.override?.renderRef ?? freeze.override?.revision) === undefined;
}

/** Whether stale objects must stay, because their rollout had ended before the freeze. */
export function isPruneFrozen(status: ReleaseStatus): boolean {
  return isFrozen(status) && !status.freeze!.continuesRollout;
}
