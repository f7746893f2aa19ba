/** The only writer of the health fields of inventory entries and hooks. The health loop calls it. @module */
import {
  type HealthState,
  type HookRecord,
  type InventoryEntry,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
} from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import {
  type Ownership,
  patchHeader,
  pickDefined,
  sendOwned,
  skipWrite,
  type WriterDeps,
  type WriteResult,
} from "../release/mod.ts";
import { entryId, type EntryKey, entryKey, hookId, type HookKey, monitoredEntries, recordedHooks } from "./entries.ts";

const MANAGER = "convoy-health";
const ENTRY_FIELDS = [
  "state",
  "message",
  "cause",
  "isStarting",
  "lastHealthy",
  "hasOutdatedPods",
  "isPromoting",
  "isTimed",
  "promotedAt",
  "pods",
  "recovery",
  "assessedRenderRef",
] as const;
const HOOK_FIELDS = ["state", "assessedRun", "lostStart", "finishedAt", "message", "cause"] as const;

export const OWNERSHIP: Ownership = {
  manager: MANAGER,
  fields: { "inventory[]": ENTRY_FIELDS, "hooks[]": HOOK_FIELDS },
};

export interface AssessedEntry extends HealthFields {
  state: HealthState;
  message?: string;
  /** The Render that had been applied when the object was assessed. */
  assessedRenderRef: string;
}

export interface AssessedHook extends HookKey, Pick<HookRecord, "cause" | "lostStart"> {
  state: NonNullable<HookRecord["state"]>;
  /** The hook run that `state` describes. */
  assessedRun?: string;
  finishedAt?: string;
  message?: string;
}

interface Context {
  writer: WriterDeps;
  /** The inventory from the informer cache. */
  inventory: ReleaseInventory;
  entries?: readonly AssessedEntry[];
  hooks?: readonly AssessedHook[];
}

/**
 * Writes new health results. The stored results of the other entries and hooks are sent again, because server-side apply
 * would clear them if they were omitted, and a finished hook would appear unfinished. Entries without a `renderRef` are
 * dropped.
 */
export async function run({ writer, inventory: cached, ...results }: Context): Promise<WriteResult> {
  const inventory = writer.writeCache.newest(cached);
  const entries = mergeEntries(inventory, new Map((results.entries ?? []).map((entry) => [entryId(entry), entry])));
  const hooks = mergeHooks(inventory, new Map((results.hooks ?? []).map((hook) => [hookId(hook), hook])));
  const before = {
    entries: (inventory.inventory ?? []).filter(hasHealth).map(ownedEntryFields),
    hooks: (inventory.hooks ?? []).filter((hook) => hook.state !== undefined).map(ownedHookFields),
  };
  if (equalJson(before, { entries, hooks })) return skipWrite(writer, MANAGER);
  return await sendOwned(writer, {
    manager: MANAGER,
    resource: RELEASE_INVENTORIES,
    body: {
      ...patchHeader(RELEASE_INVENTORIES, inventory.metadata),
      ...(entries.length > 0 ? { inventory: entries } : {}),
      ...(hooks.length > 0 ? { hooks } : {}),
    } as ReleaseInventory,
  });
}

type HealthFields = EntryKey & Pick<InventoryEntry, typeof ENTRY_FIELDS[number]>;

function hasHealth(entry: HealthFields): boolean {
  return entry.state !== undefined || entry.message !== undefined || entry.assessedRenderRef !== undefined;
}

function ownedEntryFields(entry: HealthFields): HealthFields {
  return {
    ...entryKey(entry),
    ...pickDefined(entry, ENTRY_FIELDS),
  };
}

function ownedHookFields(hook: HookRecord) {
  return pickDefined(hook, ["name", "phase", ...HOOK_FIELDS]);
}

function mergeEntries(inventory: ReleaseInventory, results: ReadonlyMap<string, AssessedEntry>): HealthFields[] {
  return monitoredEntries(inventory)
    .map((entry) => results.get(entryId(entry)) ?? (hasHealth(entry) ? entry : undefined))
    .filter((entry) => entry !== undefined)
    .map(ownedEntryFields);
}

function mergeHooks(inventory: ReleaseInventory, results: ReadonlyMap<string, AssessedHook>) {
  return recordedHooks(inventory)
    .map((hook) => results.get(hookId(hook)) ?? (hook.state === undefined ? undefined : hook))
    .filter((hook) => hook !== undefined)
    .map(ownedHookFields);
}
