/** Identifies and lists the entries and hooks of a ReleaseInventory. @module */
import type { HookRecord, InventoryEntry, ReleaseInventory } from "../../api/mod.ts";
import { type KubeObject, parseApiVersion } from "../../kube/client/mod.ts";
import type { LiveKey } from "../../api/live/mod.ts";

export { isObserved, monitoredEntries, toRenderName } from "../../api/mod.ts";
export { hookObject, isManifestAssessed } from "../../api/state/mod.ts";

/** The list map keys of an inventory entry. `namespace` is empty for cluster-scoped objects. */
export type EntryKey = LiveKey;

/** The list map keys of a hook record. */
export interface HookKey {
  name: string;
  phase: HookRecord["phase"];
}

/** Maps kinds that Kubernetes serves, or used to serve, in two API groups to their canonical group. */
const CANONICAL_GROUPS: ReadonlyMap<string, string> = new Map([
  ["extensions/DaemonSet", "apps"],
  ["extensions/Deployment", "apps"],
  ["extensions/ReplicaSet", "apps"],
  ["extensions/Ingress", "networking.k8s.io"],
  ["extensions/NetworkPolicy", "networking.k8s.io"],
  ["extensions/PodSecurityPolicy", "policy"],
  ["events.k8s.io/Event", ""],
]);

/**
 * Returns a unique ID for an object. A kind that is served in two API groups gets the same ID in both, so that changing
 * the group in a manifest does not prune the object.
 */
export function entryId({ group = "", kind, namespace = "", name }: {
  group?: string;
  kind: string;
  namespace?: string;
  name: string;
}): string {
  return `${CANONICAL_GROUPS.get(`${group}/${kind}`) ?? group}|${kind}|${namespace}|${name}`;
}

/** Returns the key of the object with this {@link entryId}. */
export function parseEntryId(id: string): EntryKey {
  const [group = "", kind = "", namespace = "", name = ""] = id.split("|");
  return { group, kind, namespace, name };
}

/** Returns an ID for a hook that is unique within its inventory. */
export function hookId(hook: HookKey): string {
  return `${hook.phase}|${hook.name}`;
}

/** Returns only the list map keys of an entry, which every writer must include in its patch. */
export function entryKey(entry: { group?: string; kind: string; namespace?: string; name: string }): EntryKey {
  return { group: entry.group ?? "", kind: entry.kind, namespace: entry.namespace ?? "", name: entry.name };
}

/**
 * An inventory entry for an object that the Release manages. An entry without a `renderRef` was removed by the Release
 * controller, and remains only until the drift and health loops drop their fields.
 */
export type ManagedEntry = InventoryEntry & { renderRef: string };

export function managedEntries(inventory: ReleaseInventory | undefined): ManagedEntry[] {
  return (inventory?.inventory ?? []).filter((entry): entry is ManagedEntry => entry.renderRef !== undefined);
}

/** Returns the hook records that the Release controller has not removed. */
export function recordedHooks(inventory: ReleaseInventory | undefined): (HookRecord & { renderRef: string })[] {
  return (inventory?.hooks ?? []).filter((h): h is HookRecord & { renderRef: string } => h.renderRef !== undefined);
}

export { formatObjectRef } from "../../base/format/mod.ts";

/** Returns the inventory key of a manifest or a live object. */
export function toEntryKey({ apiVersion, kind, metadata: { namespace = "", name } }: KubeObject): EntryKey {
  return { group: parseApiVersion(apiVersion).group, kind, namespace, name };
}
