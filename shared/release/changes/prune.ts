/** Decides what happens to the objects that were removed from a Render. @module */
import { formatObjectRef, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import { formatCount, formatList } from "../../base/format/mod.ts";
import type { Uses } from "../context.ts";
import { checkFleetLimit, isFleetObject } from "./fleet_limit.ts";
import { isConfirmed, isOverLimit } from "./limit.ts";
import { previewRemoval, type RemoveContext, type RemoveOptions } from "./removal.ts";
import type { Rendered } from "../render/renderer.ts";

export interface PruneResult {
  /** IDs of the entries that leave the inventory: deleted, orphaned or handed over. */
  removed: Set<string>;
  /** Objects that are being deleted, with the reason for the delay. The rollout waits for them. */
  pending: string[];
  /** Objects that a guard is holding, with the reason. The rollout succeeds without their deletion. */
  held: string[];
  /** Set if nothing can be deleted until a user confirms the prune or changes the source. */
  blocked?: { reason: "PruneBlocked" | "EmptyRender"; message: string };
  /** Requeue delay in ms. */
  requeueAfter?: number | undefined;
}

/**
 * Whether the controller can check which stale objects other Releases claim. It cannot for a fallback Render without an
 * artifact digest. That Render's revision may have moved objects to other Releases, so nothing is pruned.
 */
export function canCheckPeers({ digest, isFallback }: Rendered): boolean {
  return digest !== undefined || !isFallback;
}

/** Returns a blocked result if deleting the entries exceeds `spec.maxPrune` or `spec.hub.maxDelete` and has not been confirmed. */
export async function checkPruneLimit(
  ctx: RemoveContext & Uses<"status" | "rendered" | "inventory">,
  entries: readonly ManagedEntry[],
  options: RemoveOptions,
): Promise<PruneResult | undefined> {
  const { release, status, rendered } = ctx;
  const { maxPrune } = release.spec;
  const before = Math.max(options.manifests.count, entries.length);
  const isFleet = (entry: ManagedEntry) => isFleetObject(release, entry);
  const mayExceed = entries.some(isFleet) || isOverLimit(entries.length, before, maxPrune);
  if (!mayExceed || isConfirmed(release, status)) return undefined;
  const outcomes = await previewRemoval(ctx, entries, options);
  const deleted = entries.filter((e) => ["deletable", "wait", "failed"].includes(outcomes.get(e)!.kind));
  const names = deleted.map(formatObjectRef);
  const fleet = checkFleetLimit(ctx, "delete", deleted.filter(isFleet), managedEntries(ctx.inventory()));
  if (fleet) {
    const held = names.map((name) => `${name} (spec.hub.maxDelete)`);
    return { removed: new Set(), pending: [], held, blocked: { reason: "PruneBlocked", message: fleet.message } };
  }
  if (!isOverLimit(names.length, before, maxPrune)) return undefined;
  const message = `${rendered.revision} would delete ${names.length} of ${formatCount(before, "object")}, ` +
    `more than spec.maxPrune: ${maxPrune} allows: ${formatList(names)}. Restore them in the source, ` +
    `or run "convoy sync ${release.metadata.name} --confirm-prune" to delete them and any data in them`;
  const held = names.map((name) => `${name} (spec.maxPrune)`);
  return { removed: new Set(), pending: [], held, blocked: { reason: "PruneBlocked", message } };
}
