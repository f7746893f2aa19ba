/**
 * For a Release that only observes an Argo CD or Flux application, finds the *removed objects*: those that a commit has
 * removed from the manifests, but that Argo CD or Flux has not deleted from the cluster.
 * @module
 */
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { formatEntry, isObservedApplication } from "../../shared/api/state/mod.ts";
import { getItems } from "../../shared/base/json_fields/mod.ts";
import { inParallel } from "../../shared/base/runtime/mod.ts";
import { getLive, impersonation } from "../../shared/cluster/apply/mod.ts";
import { findToolOwnership } from "../../shared/cluster/drift/mod.ts";
import type { Target } from "../../shared/cluster/target/mod.ts";
import { DiscoveryError, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import { entryId, type EntryKey, entryKey, monitoredEntries } from "../../shared/status/inventory/mod.ts";
import type { DriftCache } from "./cache.ts";

/**
 * The maximum number of removed objects to track for one Release. The ConfigMaps of a Kustomize generator can pile up
 * if Argo CD or Flux does not prune.
 */
const MAX_OBJECTS = 100;
const MAX_CONCURRENT_READS = 4;
const MIN_RECHECK_MS = 5_000;
const MAX_RECHECK_MS = 300_000;

export interface RemovedObjects {
  /**
   * The removed objects to keep in the Release's inventory: those that still exist, and those that could not be read.
   */
  kept: EntryKey[];
  existing: EntryKey[];
  /** The delay in milliseconds until the next check. Convoy polls removed objects, because it does not watch them. */
  after: number;
}

/**
 * Returns the objects that an Argo CD Application reports as awaiting a prune, including those that Convoy never
 * rendered. The result is empty for Flux, which keeps no such record.
 */
export function listUnprunedByTool(object: Unstructured): string[] {
  return getItems(object, "status", "resources").filter((one) => one["requiresPruning"] === true && !one["hook"])
    .slice(0, MAX_OBJECTS).map((one) => formatEntry(one as unknown as EntryKey));
}

/**
 * Returns the inventory entries of the objects that were removed from the manifests. These entries have a `drift`
 * result from an earlier check, but are no longer monitored. The list is empty unless the Release observes an
 * application that Argo CD or Flux deploys.
 */
export function listRemovedEntries(release: Release, inventory: ReleaseInventory | undefined): EntryKey[] {
  if (!isObservedApplication(release)) return [];
  const monitored = new Set(monitoredEntries(inventory).map(entryId));
  return (inventory?.inventory ?? []).filter((entry) => entry.drift && !monitored.has(entryId(entry)))
    .slice(-MAX_OBJECTS).map(entryKey);
}

/**
 * Checks which of the objects from {@link listRemovedEntries} still exist on the cluster.
 * @param now the monotonic time
 */
export async function checkRemovedObjects(
  { release, inventory, cache: { removed }, signal }: {
    release: Release;
    inventory: ReleaseInventory | undefined;
    cache: DriftCache;
    signal: AbortSignal;
  },
  target: Target,
  now: number,
): Promise<RemovedObjects> {
  const entries = listRemovedEntries(release, inventory);
  const ids = new Set(entries.map(entryId));
  for (const id of removed.keys()) if (!ids.has(id)) removed.delete(id);
  const getState = (entry: EntryKey) => removed.getOrInsert(entryId(entry), { since: now, dueAt: now });
  await inParallel(entries.filter((entry) => getState(entry).dueAt <= now), async (entry) => {
    const state = getState(entry);
    try {
      const resource = await target.resourceFor(entry);
      const live = resource && await getLive(target, resource, entry, signal, impersonation(release).impersonate);
      state.exists = !!live && !live.metadata.deletionTimestamp && findToolOwnership(live, release) !== "other";
    } catch (error) {
      if (!(error instanceof StatusError || error instanceof DiscoveryError)) throw error;
    }
    // Argo CD or Flux usually prunes an object soon after the commit. So check often at first, and less often later.
    state.dueAt = now + Math.min(MIN_RECHECK_MS + (now - state.since) / 4, MAX_RECHECK_MS);
  }, MAX_CONCURRENT_READS);
  const kept = entries.filter((entry) => getState(entry).exists !== false);
  return {
    kept,
    existing: kept.filter((entry) => getState(entry).exists),
    after: Math.min(...kept.map((entry) => getState(entry).dueAt - now)),
  };
}
