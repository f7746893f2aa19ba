/** The only writer of the `drift` field of inventory entries. The drift loop calls it. @module */
import { type InventoryEntry, RELEASE_INVENTORIES, type ReleaseInventory } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import {
  type Ownership,
  patchHeader,
  sendOwned,
  skipWrite,
  type WriterDeps,
  type WriteResult,
} from "../release/mod.ts";
import { entryId, type EntryKey, entryKey, monitoredEntries } from "./entries.ts";

const MANAGER = "convoy-drift";

export const OWNERSHIP: Ownership = { manager: MANAGER, fields: { "inventory[]": ["drift"] } };

export type Drift = NonNullable<InventoryEntry["drift"]>;

export interface CheckedEntry extends EntryKey {
  drift: Drift;
}

interface Context {
  writer: WriterDeps;
  /** The inventory from the informer cache. */
  inventory: ReleaseInventory;
  entries: readonly CheckedEntry[];
  /**
   * Objects that a commit has removed from the manifests, but that Argo CD or Flux may not have pruned yet. They keep a
   * drift result with the state `Unknown`, which lets the drift loop find them again.
   */
  kept?: readonly EntryKey[];
}

/**
 * Writes new drift results to the inventory. The stored results of the other objects are sent again, because
 * server-side apply would clear them if they were omitted. The result of an object that the drift loop no longer checks
 * is removed, unless the object is in `kept`.
 */
export async function run({ writer, inventory: cached, entries: results, kept = [] }: Context): Promise<WriteResult> {
  const inventory = writer.writeCache.newest(cached);
  const byId = new Map(results.map((entry) => [entryId(entry), entry.drift]));
  for (const key of kept) byId.set(entryId(key), { state: "Unknown" });
  const ids = new Set([...monitoredEntries(inventory), ...kept].map(entryId));
  const entries = (inventory.inventory ?? []).filter((entry) => ids.has(entryId(entry))).flatMap((entry) => {
    const drift = byId.get(entryId(entry)) ?? entry.drift;
    return drift ? [{ ...entryKey(entry), drift: ownedFields(drift) }] : [];
  });
  const before = (inventory.inventory ?? []).flatMap((entry) =>
    entry.drift ? [{ ...entryKey(entry), drift: ownedFields(entry.drift) }] : []
  );
  if (equalJson(before, entries)) return skipWrite(writer, MANAGER);
  return await sendOwned(writer, {
    manager: MANAGER,
    resource: RELEASE_INVENTORIES,
    body: {
      ...patchHeader(RELEASE_INVENTORIES, inventory.metadata),
      ...(entries.length > 0 ? { inventory: entries } : {}),
    } as ReleaseInventory,
  });
}

function ownedFields(drift: Drift): Drift {
  return {
    state: drift.state,
    ...(drift.fields === undefined || drift.fields.length === 0 ? {} : { fields: drift.fields }),
    ...(drift.changedBy?.length ? { changedBy: drift.changedBy } : {}),
    ...(drift.added?.length ? { added: drift.added } : {}),
    ...(drift.template ? { template: drift.template } : {}),
    ...(drift.estimated ? { estimated: true } : {}),
    ...(drift.verifiedSettings ? { verifiedSettings: drift.verifiedSettings } : {}),
    ...(drift.checkedRenderRef === undefined ? {} : { checkedRenderRef: drift.checkedRenderRef }),
  };
}
