/** Presents the objects and hooks of a Release's inventory. @module */
import { type Release, RELEASE_INVENTORIES, type ReleaseInventory, RELEASES } from "../../shared/api/mod.ts";
import {
  listObjectProblems,
  type ObjectResult,
  parseStaleWarnings,
  readHookState,
  readInventoryStaleness,
  readObjectDrift,
  readObjectHealth,
  readReleaseState,
  type ReleaseState,
  showConditions,
  type ShownCondition,
} from "../../shared/api/state/mod.ts";
import { hasReason, ignoreNotFound } from "../../shared/kube/client/mod.ts";
import {
  type EntryKey,
  entryKey,
  hookObject,
  monitoredEntries,
  recordedHooks,
} from "../../shared/status/inventory/mod.ts";
import type { WarnedConnection } from "./connection.ts";

export interface ShownObject extends EntryKey {
  wave: number;
  health: ObjectResult["state"];
  sync: ObjectResult["state"];
  /** Set if the drift includes an image, or a whole container. */
  hasChangedImage?: true;
  message: string;
}

export interface ShownHook extends EntryKey {
  phase: string;
  state: string;
  message: string;
}

export interface ReleaseDetails {
  release: Release;
  inventory: ReleaseInventory | undefined;
  state: ReleaseState;
  conditions: ShownCondition[];
  objects: ShownObject[];
  hooks: ShownHook[];
}

const IMAGE_PATH = /\/(image|(containers|initContainers)(\[[^\]]*\])?)$/;

/** @param onForbidden if set, a user who may not read the inventory gets the conditions without objects */
export async function readReleaseDetails(
  api: WarnedConnection,
  name: string,
  onForbidden?: () => void,
): Promise<ReleaseDetails> {
  const key = { namespace: api.namespace, name };
  const release = await api.client.get<Release>(RELEASES, key);
  const state = readReleaseState(release, parseStaleWarnings(api.getWarnings()));
  const conditions = showConditions(state);
  const inventory = await ignoreNotFound(api.client.get<ReleaseInventory>(RELEASE_INVENTORIES, key)).catch((error) => {
    if (!onForbidden || !hasReason(error, "Forbidden")) throw error;
    return void onForbidden();
  });
  const stale = readInventoryStaleness(state);
  const objects = monitoredEntries(inventory).map((entry): ShownObject => {
    const sync = readObjectDrift(entry, stale).state;
    const hasChangedImage = sync === "Drifted" && entry.drift?.fields?.some((path) => IMAGE_PATH.test(path));
    return {
      ...entryKey(entry),
      wave: entry.wave ?? 0,
      health: readObjectHealth(entry, stale).state,
      sync,
      ...hasChangedImage && { hasChangedImage },
      message: listObjectProblems(entry, stale).join("; "),
    };
  });
  const hooks = recordedHooks(inventory).map((hook): ShownHook => {
    const { state, message } = readHookState(hook, stale);
    return { ...hookObject(hook), phase: hook.phase, state, message: state === "Succeeded" ? "" : message };
  });
  return { release, inventory, state, conditions, objects, hooks };
}

export function isUnhealthy({ health }: ShownObject): boolean {
  return ["Degraded", "Missing", "Progressing"].includes(health);
}
