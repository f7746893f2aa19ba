/** What the steps of a reconcile return. The status is computed from it. @module */
import type { ChangedValues } from "../../../shared/api/history/mod.ts";
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import type { Blocked } from "../../../shared/release/common/mod.ts";
import type { Attempt } from "../desired/select_render.ts";
import type { ActionProgress } from "../lifecycle/progress.ts";
import type { RolloutResult } from "../rollout/result.ts";

/** At least one of `blocked`, `rollout` and `checkpoint` is set. */
export interface Outcome extends Attempt {
  /** Why the desired state was not applied. A rollout of the previous Render may have run instead. */
  blocked?: Blocked | undefined;
  /** The result of `recordStart`, if an apply was started or continued. */
  started?: ReleaseStatus;
  rollout?: RolloutResult;
  /**
   * The ConfigMaps and Secrets that differ between the previous and the new Render of a Release with
   * `spec.observeOnly`. It lists only those from which a Release reads values.
   */
  changedValues?: ChangedValues[];
  retirement?: "InProgress" | "Done";
  action?: ActionProgress | undefined;
  /** Set while the steps are still running: what they are about to do. */
  checkpoint?: string;
  /** Whether a checkpoint was written, which marks the apply as unfinished. */
  hasCheckpoint?: boolean;
  /** The Render that was stored for `status.next`. If the key is absent, that field stays as it is. */
  next?: ReleaseStatus["next"];
  /** The stored Render of the source's current revision, if it is known. */
  sourceRender?: ReleaseStatus["sourceRender"];
  /**
   * The Render to which an approval is narrowed, if the Release is blocked and the approval names only a revision. Null
   * if no Render can be produced, which ends the approval.
   */
  approvalCandidate?: ReleaseStatus["sourceRender"] | null;
  /** The warnings of the pinned or newest Render, if they are known. */
  notes?: readonly string[] | undefined;
  /** Whether a pending sync request counts as handled although nothing was applied, as in mode Observe. */
  isSyncHandled?: boolean;
  /** An additional requeue delay in ms. */
  requeueAfter?: number | undefined;
}
