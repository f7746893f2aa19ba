/** Reports the objects that a successful rollout has not pruned. @module */
import { type Release, RELEASE_INVENTORIES, type ReleaseInventory } from "../../shared/api/mod.ts";
import { hasReason, ignoreNotFound, type KubeClient } from "../../shared/kube/client/mod.ts";
import { formatObjectRef, managedEntries } from "../../shared/status/inventory/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";

const MAX_LISTED = 5;

/** Returns a warning if the inventory of a Release that has rolled out still has stale entries. */
export async function describeUnpruned(
  client: KubeClient,
  { metadata, status }: Release,
  signal: AbortSignal,
): Promise<string | undefined> {
  let inventory: ReleaseInventory | undefined;
  try {
    inventory = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata, { signal }));
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
    // Waiting requires only permission to read the Release, whose status has these objects only as text.
    const message = status?.conditions?.find(({ type }) => type === "RolloutSucceeded")?.message;
    return message?.includes("; not pruned: ") ? message : undefined;
  }
  const entries = managedEntries(inventory);
  // The stale entries of a later rollout may still be pruned.
  if (entries.some((entry) => !entry.stale && entry.renderRef !== status?.renderRef)) return undefined;
  const names = entries.filter((entry) => entry.stale).map(formatObjectRef);
  if (names.length === 0) return undefined;
  return `objects that were removed from the Render are not pruned: ${formatNames(names, MAX_LISTED)}. ` +
    `"convoy status ${metadata.name}" shows why`;
}
