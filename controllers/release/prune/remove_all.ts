/** Removes all objects of a Release that is deleted or retired. @module */
import { entryId, formatObjectRef, managedEntries, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { deletionPollDelay, requeueDelay } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import { loadLastManifests } from "../../../shared/hub/mod.ts";
import { handOver } from "./handover.ts";
import type { RemoveContext } from "../../../shared/release/changes/removal.ts";
import { removeEntries } from "./remove.ts";
import { findByOwnerLabel, type Recovery } from "../../../shared/release/changes/untracked.ts";
import { decideUninstall, explainKept, selectEntries } from "../../../shared/release/changes/change_set.ts";
import { waitForSuccessors } from "./successor.ts";

export type RemoveAllContext = RemoveContext & Uses<"now" | "wallTime" | "events" | "pruneCache" | "hookCache">;

interface PendingRemoval {
  /** Messages about the objects and Releases that the uninstall is waiting for. */
  pending: string[];
  /** Requeue delay in ms. */
  requeueAfter: number;
}

/**
 * Hands over the objects that peers claim, orphans the protected ones and deletes the rest. Call again until it returns
 * undefined. The caller updates the inventory.
 *
 * @throws TargetError, TransportError if the target cannot be reached
 */
export async function removeAll(
  all: readonly ManagedEntry[],
  ctx: RemoveAllContext,
): Promise<PendingRemoval | undefined> {
  const { release, pruneCache, client, events } = ctx;
  // Each retirement starts with an empty cache, because a partly retired Release may have been resumed in between.
  const { deletionTimestamp, generation } = release.metadata;
  const uninstallId = deletionTimestamp ?? `generation ${generation}`;
  if (pruneCache.removed.uninstallId !== uninstallId) {
    pruneCache.removed = { uninstallId, ids: new Set() };
    pruneCache.deletionPolls = 0;
  }
  const { ids } = pruneCache.removed;
  const remaining = () => all.filter((entry) => !ids.has(entryId(entry)));
  // Look for pending peers before the handover. A peer that renders between the two steps is then either still awaited
  // or receives its objects. In the opposite order, both steps could miss it.
  const awaited = waitForSuccessors(ctx, all, true);
  const handover = await handOver(ctx, remaining(), true);
  for (const id of handover.ids) ids.add(id);
  const unclaimed = () => remaining().filter((entry) => !handover.handoverErrors.has(entryId(entry)));
  // The other objects in the hub stay, with their owner labels, so that recreating or resuming the Release adopts them again.
  const changes = decideUninstall(release, unclaimed(), false);
  for (
    const [reason, kept] of Map.groupBy(selectEntries(changes, "Keep"), (entry) => explainKept(changes.get(entry)!))
  ) {
    for (const entry of kept) ids.add(entryId(entry));
    events.event(
      release,
      "Normal",
      "KeptOnDeletion",
      `Did not delete ${formatList(kept.map(formatObjectRef))}: ${reason}`,
    );
  }
  if (awaited && ids.size < all.length) return { pending: [awaited.message], requeueAfter: 500 };

  const entries = unclaimed();
  const manifests = await loadLastManifests(entries, release, client);
  const removal = await removeEntries(ctx, entries, { cause: "uninstall", manifests });
  for (const entry of removal.done) ids.add(entryId(entry));
  for (const [entry, reason] of removal.orphaned) {
    events.event(release, "Normal", "KeptOnDeletion", `Did not delete ${formatObjectRef(entry)}: ${reason}`);
  }
  const pending = [...handover.handoverErrors.values(), ...removal.pending];
  const hasProgress = pending.length === 0 || handover.ids.size + removal.done.length > 0;
  pruneCache.deletionPolls = hasProgress ? 0 : pruneCache.deletionPolls + 1;
  if (pending.length === 0) {
    const message = `${
      formatCount(ids.size, "object")
    } deleted, handed over or orphaned on Cluster ${release.spec.cluster.name}`;
    events.event(release, "Normal", "Deleted", message);
    ids.clear();
    return undefined;
  }
  if (pruneCache.deletionPolls === 5) events.event(release, "Warning", "DeletionWaits", formatList(pending));
  const polls = pruneCache.deletionPolls;
  return { pending, requeueAfter: removal.failed ? requeueDelay(polls, 300_000) : deletionPollDelay(polls) };
}

export async function loadOrRecoverEntries(
  ctx: Uses<"release" | "status" | "target" | "signal" | "events" | "inventory">,
): Promise<ManagedEntry[]> {
  const { release, target, signal, events, status } = ctx;
  const inventory = ctx.inventory();
  if (inventory || status.renderRef === undefined) return managedEntries(inventory);
  const found = await findByOwnerLabel(release, target, signal, false);
  events.event(release, "Warning", "InventoryLost", describeRecovery(found));
  return found.entries;
}

export function describeRecovery({ entries, listErrors }: Recovery): string {
  return `The inventory was missing: ${formatCount(entries.length, "object")} found by their owner label` +
    (listErrors.length > 0 ? `; these kinds could not be listed: ${formatList(listErrors)}` : "");
}
