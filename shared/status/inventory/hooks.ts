/**
 * The only writer of the fields that identify and start hooks. The Release controller calls it. It needs its own field
 * manager: if it shared one with the membership writer, each would clear the other's list.
 * @module
 */
import { type HookRecord, RELEASE_INVENTORIES, type ReleaseInventory } from "../../api/mod.ts";
import {
  type Ownership,
  patchHeader,
  pickDefined,
  sendOwned,
  skipWrite,
  type WriterDeps,
  type WriteResult,
} from "../release/mod.ts";
import { hookId, type HookKey, recordedHooks } from "./entries.ts";

const MANAGER = "convoy-release-hooks";

const OWNED_FIELDS = [
  "group",
  "kind",
  "namespace",
  "renderRef",
  "run",
  "startedAt",
  "waitingSince",
  "timeoutSeconds",
  "awaited",
] as const;

export const OWNERSHIP: Ownership = { manager: MANAGER, fields: { "hooks[]": OWNED_FIELDS } };

/** The fields of a hook record that the hooks writer owns. */
export type HookEntry = HookKey & Pick<HookRecord, typeof OWNED_FIELDS[number]> & { renderRef: string };

interface Context {
  writer: WriterDeps;
  /** The inventory from the informer cache. The membership writer must have created it. */
  inventory: ReleaseInventory;
  hooks: readonly HookEntry[];
}

/** Replaces the list of hooks. Skips the write if the list is unchanged. */
export async function run({ writer, inventory: cached, hooks }: Context): Promise<WriteResult> {
  const inventory = writer.writeCache.newest(cached);
  if (sameHooks(recordedHooks(inventory), hooks)) return skipWrite(writer, MANAGER);
  return await sendOwned(writer, {
    manager: MANAGER,
    resource: RELEASE_INVENTORIES,
    body: {
      ...patchHeader(RELEASE_INVENTORIES, inventory.metadata),
      hooks: hooks.map((hook) => pickDefined(hook, ["name", "phase", ...OWNED_FIELDS])),
    } as ReleaseInventory,
  });
}

function sameHooks(current: readonly HookRecord[], hooks: readonly HookEntry[]): boolean {
  if (current.length !== hooks.length) return false;
  const byId = new Map(current.map((hook) => [hookId(hook), hook]));
  return hooks.every((hook) => {
    const stored = byId.get(hookId(hook));
    return stored !== undefined && OWNED_FIELDS.every((field) => stored[field] === hook[field]);
  });
}
