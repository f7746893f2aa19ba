/** Rebuilds a deleted inventory from the owner labels on the target cluster. @module */
import { checkGrantedObject, type Release } from "../../api/mod.ts";
import { OWNER_LABEL, wasApplied } from "../../cluster/apply/mod.ts";
import type { GroupKind, Target } from "../../cluster/target/mod.ts";
import type { Resource, Unstructured } from "../../kube/client/mod.ts";
import { runsToCompletion, wasCreatedAsHook } from "../../render/pipeline/mod.ts";
import {
  entryId,
  entryKey,
  hookObject,
  managedEntries,
  type ManagedEntry,
  recordedHooks,
} from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { getWave, listLabeled } from "../../hub/mod.ts";

export interface Recovery {
  entries: ManagedEntry[];
  /** The objects of hooks that are not in `entries`. */
  hooks: ManagedEntry[];
  /** Kinds that could not be listed, each with the error. */
  listErrors: string[];
}

/**
 * Finds the live objects that are labeled as managed by the Release, but are missing from its ReleaseInventory. It
 * searches every kind unless `includeKind` is given.
 */
export async function findUntracked(
  ctx: Uses<"release" | "target" | "signal" | "inventory">,
  includeKind?: (kind: GroupKind) => boolean,
): Promise<Recovery> {
  const { entries, hooks, listErrors } = await findByOwnerLabel(
    ctx.release,
    ctx.target,
    ctx.signal,
    false,
    includeKind,
  );
  const inventory = ctx.inventory();
  const tracked = new Set([...managedEntries(inventory), ...recordedHooks(inventory).map(hookObject)].map(entryId));
  const isUntracked = (entry: ManagedEntry) => !tracked.has(entryId(entry));
  return { entries: entries.filter(isUntracked), hooks: hooks.filter(isUntracked), listErrors };
}

/**
 * Lists the objects of all kinds that have the Release's owner label.
 *
 * @param hooks includes the Jobs and Pods of hooks; other hook objects are never included
 * @throws TargetError, TransportError when the target cannot be reached
 */
export async function findByOwnerLabel(
  release: Release,
  target: Target,
  signal: AbortSignal,
  hooks = true,
  includeKind: (kind: GroupKind) => boolean = () => true,
): Promise<Recovery> {
  const labelSelector = `${OWNER_LABEL}=${release.metadata.uid}`;
  const { objects, listErrors } = await listLabeled(target, { labelSelector, signal, includeKind });
  const found: Recovery = { entries: [], hooks: [], listErrors };
  for (const { object, resource } of objects) {
    // Controllers copy labels to the objects that they create, so only applied objects count.
    if (!wasApplied(object)) continue;
    const entry = toEntry(object, resource, release.status?.renderRef ?? "");
    // Ignore objects outside the Release's Grant. Another team can put this label on its own objects.
    if (target.grant && checkGrantedObject(target.grant, entryKey(entry))) continue;
    // With `hooks`, the Jobs and Pods of hooks are deleted like regular objects. PostDelete hooks are the exception,
    // because they run after all regular objects have been deleted.
    const isHook = wasCreatedAsHook(object) &&
      !(hooks && runsToCompletion(resource) && !wasCreatedAsHook(object, "PostDelete"));
    (isHook ? found.hooks : found.entries).push(entry);
  }
  return found;
}

function toEntry({ metadata }: Unstructured, { group, version, kind }: Resource, renderRef: string): ManagedEntry {
  const { name, namespace = "" } = metadata;
  return { group, version, kind, namespace, name, renderRef, wave: getWave({ metadata }) };
}
