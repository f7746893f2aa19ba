/** Writes the inventory ahead of the apply, so that a crash leaves no untracked objects. @module */
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { entryId, entryKey, membershipWriter } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../../../shared/release/desired/items.ts";
import { dropEntries, handOver, type HandoverContext } from "../prune/handover.ts";
import type { StaleObjects } from "../prune/prune.ts";
import { loadOrRecoverEntries } from "../prune/remove_all.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import { planInventory } from "./plan.ts";
import { findUnchangedManifests } from "../../../shared/release/changes/unchanged_manifests.ts";

/** Records the Render's objects and the stale ones, and hands over stale objects that another Release claims. */
export async function writeInventory(
  ctx: HandoverContext & Uses<"status" | "rendered" | "objects" | "client" | "writer" | "inventory">,
  items: readonly ApplyItem[],
): Promise<StaleObjects> {
  const { release, rendered: { digest, revision, renderRef, isFallback } } = ctx;
  const known = await loadOrRecoverEntries(ctx);
  const unchanged = await findUnchangedManifests(ctx, items, known);
  const { entries, stale } = planInventory(renderRef, items, known);
  const marked = entries.map((entry) => ({
    ...entry,
    unchanged: entry.unchanged || unchanged.has(entryId(entry)),
    stale: entry.renderRef !== renderRef,
  }));
  await membershipWriter.run({ writer: ctx.writer, release, inventory: ctx.inventory(), entries: marked });
  if (digest !== undefined && !isFallback) {
    ctx.peers.recordRender(keyOf(release), { generation: release.metadata.generation, digest, revision, renderRef });
  }
  if (stale.length === 0) return { entries: [], handoverErrors: new Map() };
  const { ids, handoverErrors } = await handOver(ctx, stale);
  // An object that has become a hook leaves the inventory but is not pruned.
  const find = createManifestFinder(ctx.objects, release, { hooks: true });
  const dropped = ids.union(new Set(stale.filter((entry) => find(entryKey(entry))).map(entryId)));
  await dropEntries(ctx, dropped);
  return { entries: stale.filter((entry) => !dropped.has(entryId(entry))), handoverErrors };
}
