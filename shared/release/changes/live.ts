/** Reads the live object that a change concerns. @module */
import { checkOwnership, getLive } from "../../cluster/apply/mod.ts";
import type { ObjectKey, Resource, StatusError, Unstructured } from "../../kube/client/mod.ts";
import type { EntryKey, ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { Target } from "../../cluster/target/mod.ts";
import { toObjectKey } from "../common/mod.ts";

export interface LiveObject {
  key: EntryKey;
  resource: Resource;
  live: Unstructured;
}

/** Reads an object from the target cluster. Returns undefined if the object or its kind does not exist. */
export async function findLive(
  { target, signal }: Uses<"target" | "signal">,
  { group, kind, namespace, name }: EntryKey,
  version?: string,
): Promise<LiveObject | undefined> {
  const resource = await target.resourceFor({ group, kind, ...(version && { version }) });
  const key = { group, kind, name, namespace: resource?.namespaced ? namespace : "" };
  const live = resource && await getLive(target, resource, key, signal);
  return live && { key, resource, live };
}

/** Whether the object has this Release's owner label. */
export function isOwned({ release }: Uses<"release">, { live }: LiveObject): boolean {
  return ["own", "former"].includes(checkOwnership(live, release));
}

export function isTransient({ code, reason }: StatusError): boolean {
  return code >= 500 || code === 429 || reason === "Conflict";
}

/**
 * Resolves an entry's resource and key. Returns undefined if the object cannot exist. That is the case if its kind is
 * not served, or if the entry was recorded before its CRD existed and assumed the wrong scope. A request with the wrong
 * scope would address an unrelated object.
 * @throws DiscoveryError if discovery failed or may be incomplete, so that objects are never assumed to be deleted
 */
export async function locateEntry(
  { group, kind, namespace, name }: ManagedEntry,
  target: Target,
): Promise<{ resource: Resource; key: ObjectKey } | undefined> {
  if (!await target.resourceFor({ group, kind })) await target.confirmDiscovery(group);
  const resource = await target.resourceFor({ group, kind });
  if (!resource || resource.namespaced !== Boolean(namespace)) return undefined;
  return { resource, key: toObjectKey({ name, namespace }) };
}
