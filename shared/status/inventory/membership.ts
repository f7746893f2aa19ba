/** The only writer of the inventory's list of managed objects. The Release controller calls it. @module */
import {
  API_VERSION,
  clusterKey,
  INVENTORY_CLUSTER,
  type InventoryEntry,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
} from "../../api/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import {
  type Ownership,
  patchHeader,
  pickDefined,
  sendOwned,
  skipWrite,
  type WriterDeps,
  type WriteResult,
} from "../release/mod.ts";
import { entryId, type EntryKey, entryKey, isObserved, type ManagedEntry } from "./entries.ts";

const MANAGER = "convoy-release-inventory";
const ROW_FIELDS = [
  "version",
  "renderRef",
  "observedRenderRef",
  "wave",
  "unchanged",
  "stale",
  "removedSet",
  "keepsObjects",
] as const;

export const OWNERSHIP: Ownership = {
  manager: MANAGER,
  fields: { "inventory[]": ROW_FIELDS, metadata: ["annotations", "ownerReferences"] },
};

/** The fields of an inventory entry that the membership writer owns. */
export interface MembershipEntry extends EntryKey {
  version: string;
  /** The Render that contains the object. An entry that awaits pruning refers to the last Render that contained it. */
  renderRef: string;
  wave: number;
  unchanged?: boolean | undefined;
  stale?: boolean | undefined;
  removedSet?: string | undefined;
  keepsObjects?: boolean | undefined;
}

export function toMembershipEntry(entry: ManagedEntry): MembershipEntry {
  const { version = "", renderRef, wave = 0, unchanged, stale, removedSet, keepsObjects } = entry;
  return {
    ...entryKey(entry),
    version,
    renderRef,
    wave,
    ...(unchanged ? { unchanged } : {}),
    ...(stale ? { stale } : {}),
    ...(removedSet ? { removedSet } : {}),
    ...(keepsObjects ? { keepsObjects } : {}),
  };
}

interface Context {
  writer: WriterDeps;
  release: Release;
  /** The inventory from the informer cache, if it exists. */
  inventory?: ReleaseInventory | undefined;
  entries: readonly MembershipEntry[];
  /** The objects that are only compared with a Render. A write without them ends the observation. */
  observed?: readonly MembershipEntry[];
}

/**
 * Replaces the list of managed objects, creating the inventory if necessary. Skips the write if the list is unchanged.
 * A removed entry remains without a `renderRef` until the drift and health loops drop their fields.
 */
export async function run({ writer, release, inventory: cached, ...lists }: Context): Promise<WriteResult> {
  const rows = toRows(lists);
  const inventory = writer.writeCache.latest(RELEASE_INVENTORIES.kind, keyOf(release), cached);
  if (inventory && sameMembership(inventory, rows)) return skipWrite(writer, MANAGER);
  return await send(writer, release, rows);
}

/** Names the Cluster in an inventory that version 0.1.0 wrote, so that only one shard caches it. */
export async function recordCluster({ writer, release, inventory }: Omit<Context, "entries">): Promise<void> {
  if (!inventory?.inventory || inventory.metadata.annotations?.[INVENTORY_CLUSTER] !== undefined) return;
  const rows = listRows(inventory).map((entry) => ({ ...entryKey(entry), ...pickDefined(entry, ROW_FIELDS) }));
  await send(writer, release, rows, inventory.metadata.uid);
}

async function send(writer: WriterDeps, release: Release, rows: Row[], uid?: string): Promise<WriteResult> {
  const header = patchHeader(RELEASE_INVENTORIES, { ...release.metadata, uid });
  return await sendOwned(writer, {
    manager: MANAGER,
    resource: RELEASE_INVENTORIES,
    body: {
      ...header,
      metadata: {
        ...header.metadata,
        annotations: { [INVENTORY_CLUSTER]: clusterKey(release) },
        ownerReferences: [{
          apiVersion: API_VERSION,
          kind: RELEASES.kind,
          name: release.metadata.name,
          uid: release.metadata.uid ?? "",
          controller: true,
        }],
      },
      inventory: rows,
    } as ReleaseInventory,
  });
}

type Row = Pick<InventoryEntry, keyof MembershipEntry | "observedRenderRef">;

function toRows({ entries, observed = [] }: Pick<Context, "entries" | "observed">): Row[] {
  const rows = new Map<string, Row>(entries.map((entry) => [entryId(entry), toMembershipEntry(entry)]));
  for (const entry of observed) {
    const { renderRef: observedRenderRef, ...row } = toMembershipEntry(entry);
    rows.set(entryId(entry), { ...rows.get(entryId(entry)), ...row, observedRenderRef });
  }
  return [...rows.values()];
}

function listRows({ inventory = [] }: ReleaseInventory): InventoryEntry[] {
  return inventory.filter((entry) => entry.renderRef !== undefined || isObserved(entry));
}

function sameMembership(cached: ReleaseInventory, rows: readonly Row[]): boolean {
  const current = listRows(cached);
  if (current.length !== rows.length) return false;
  const byId = new Map(current.map((entry) => [entryId(entry), entry]));
  return rows.every((row) => {
    const stored = byId.get(entryId(row));
    return stored !== undefined &&
      ROW_FIELDS.every((f) => stored[f] === row[f]);
  });
}
