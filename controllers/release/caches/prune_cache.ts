/** Cached progress of pruning and deletion. @module */
import type { SetRemoval } from "../../../shared/api/mod.ts";
import type { ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import type { Blocked } from "../../../shared/release/common/mod.ts";

/** The cached prune state of one Release. Losing it repeats requests and events, but changes no decision. */
export class PruneCache {
  /** Consecutive polls in which no object disappeared. */
  deletionPolls = 0;
  /** Polls for stale workloads that block their successors, since the last regular prune. */
  blockerPolls = 0;
  /** The last prune result. It is valid before `until` (ms) while `id` is unchanged. */
  pruning: { id: string; until: number; result: PruneResult } | undefined;
  /** When objects started to wait for other Releases (ms), and whether an event has reported it. */
  handover: { since: number; reported: boolean } | undefined;
  /** The IDs of the entries that the uninstall identified by `uninstallId` has removed. */
  removed = { uninstallId: "", ids: new Set<string>() };
  /** The inventory IDs of the objects that moved to other Releases while this Release was waiting to uninstall. */
  readonly handedOver = new Set<string>();
  /** Entries recovered from owner labels because the inventory was missing at finalization. */
  recovered: ManagedEntry[] | undefined;
  /** Whether the deletion is complete except for removing the finalizer. */
  isUninstalled = false;
}

export interface PruneResult {
  /** IDs of the entries that leave the inventory: deleted, orphaned or handed over. */
  removed: Set<string>;
  /** Objects that are being deleted, with the reason for the delay. The rollout waits for them. */
  pending: string[];
  /** Objects that a guard is holding, with the reason. The rollout succeeds without their deletion. */
  held: string[];
  /**
   * Whether at least one of the `held` objects waits for an event that happens without any user action, such as a
   * ReleaseSet rendering its next revision.
   */
  endsByItself?: boolean | undefined;
  /** See `status.deferredPrune`. */
  deferred?: string | undefined;
  heldBy?: string[] | undefined;
  unconfirmedSets?: SetRemoval[] | undefined;
  /** Set if nothing can be deleted until a user confirms the prune or changes the source. */
  blocked?: Blocked | undefined;
  /** Requeue delay in ms. */
  requeueAfter?: number | undefined;
}
