/**
 * Marks a successful rollout or lifecycle action, such as a restart, as *settling*: its new Pods are ready, but are
 * still being watched for an early crash. The mark is written together with the success. Otherwise a client that waits
 * for the Release could take the success as final.
 * @module
 */
import type { InventoryEntry, ReleaseInventory, ReleaseStatus } from "../../../shared/api/mod.ts";
import { formatObjectRef, managedEntries } from "../../../shared/status/inventory/mod.ts";

export function markSettling(
  before: ReleaseStatus,
  status: ReleaseStatus,
  inventory: ReleaseInventory | undefined,
): ReleaseStatus {
  const settling = managedEntries(inventory).filter(({ pods, stale }) => pods?.phase === "Settling" && !stale);
  return markAction(markRollouts(before, status, settling), settling);
}

/**
 * Sets `isSettling` on each successful rollout in the history whose new Pods, or those of an earlier rollout, are still
 * watched for an early crash. It skips a rollout that `before` has already reported as a final success.
 */
function markRollouts(
  before: ReleaseStatus,
  status: ReleaseStatus,
  settling: readonly InventoryEntry[],
): ReleaseStatus {
  const { history = [] } = status;
  const starts = settling.map(({ pods }) => history.findLastIndex(({ renderRef }) => renderRef === pods!.startedBy));
  const first = Math.min(...starts.filter((index) => index >= 0));
  if (first === Infinity && !history.some(({ isSettling }) => isSettling)) return status;
  const reported = before.history?.filter(({ result, isSettling }) => result === "Succeeded" && !isSettling) ?? [];
  return {
    ...status,
    history: history.map(({ isSettling: _, ...row }, index) =>
      index >= first && row.result === "Succeeded" &&
        !reported.some(({ startedAt, renderRef }) => startedAt === row.startedAt && renderRef === row.renderRef)
        ? { ...row, isSettling: true }
        : row
    ),
  };
}

function markAction(status: ReleaseStatus, settling: readonly InventoryEntry[]): ReleaseStatus {
  if (!status.lifecycle) return status;
  const { settling: _, ...lifecycle } = status.lifecycle;
  const restarted = settling.filter(({ pods }) => pods!.isRestarted);
  const entry = restarted.find(({ pods }) => pods!.fault) ?? restarted[0];
  if (!entry) return { ...status, lifecycle };
  const message = `${formatObjectRef(entry)}: ${entry.pods!.fault ?? "waiting to see whether its new Pods stay up"}`;
  return { ...status, lifecycle: { ...lifecycle, settling: message } };
}
