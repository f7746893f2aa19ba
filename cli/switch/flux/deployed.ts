/** Reads and changes the metadata of an application's objects on the way back. @module */
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { isOwnEntry, OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/apply/mod.ts";
import { apiVersionOf, ignoreNotFound, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { type EntryKey, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import type { Connection } from "./objects.ts";
import { SWITCH_MANAGER } from "../record.ts";

export const FLUX_PRUNE = { "kustomize.toolkit.fluxcd.io/prune": "disabled" };
export const HELM_KEEP = { "helm.sh/resource-policy": "keep" };
export const FLUX_FORCE = "kustomize.toolkit.fluxcd.io/force";

/** A manager of its own, so that withdrawing a marker leaves an equal one from a manifest in place. */
const KEEP_MANAGER = "convoy-switch-keep";
/** The kinds that Convoy never recreates, because data would be lost. */
const DATA_KINDS = ["PersistentVolumeClaim", "PersistentVolume", "Namespace", "CustomResourceDefinition"];

/** Adds the annotations to each object that exists. Without annotations, it withdraws those that it added. */
export function setKeepMarker(
  target: Connection,
  entries: readonly EntryKey[],
  annotations: Record<string, string> | undefined,
  signal: AbortSignal,
  manager: string = KEEP_MANAGER,
): Promise<void> {
  return forEachLive(target, entries, signal, async (resource, live) => {
    if (annotations || hasManager(live, manager)) {
      await applyAnnotations(target, resource, live, { annotations, manager }, signal);
    }
  });
}

export function hasManager({ metadata }: KubeObject, name: string): boolean {
  return metadata.managedFields?.some(({ manager }) => manager === name) ?? false;
}

/** Applies these annotations as `manager`. Server-side apply removes any other field that only this manager owns. */
export async function applyAnnotations(
  { client }: Connection,
  resource: Resource,
  { metadata: { name, namespace, uid } }: KubeObject,
  { annotations, manager }: { annotations: Record<string, string> | undefined; manager: string },
  signal: AbortSignal,
): Promise<void> {
  // With a UID, the apply fails if the object was deleted. Without one, it would create the object again.
  const metadata = { name, ...namespace && { namespace }, uid, ...annotations && { annotations } };
  const object = { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata };
  await client.apply(resource, object, { fieldManager: manager, force: true, signal });
}

/**
 * Removes Convoy's owner label, owner annotation and field manager from the objects of `releases`. While Convoy still
 * owns a field, Flux cannot remove that field. If Flux has not applied an object since the switch, `manager` gets
 * Convoy's fields.
 */
export function returnFields(
  target: Connection,
  entries: readonly EntryKey[],
  { releases, manager }: { releases: readonly string[]; manager: string },
  signal: AbortSignal,
): Promise<void> {
  return forEachLive(target, entries, signal, async (resource, live) => {
    const { annotations, resourceVersion, managedFields: before = [] } = live.metadata;
    if (!releases.includes(annotations?.[OWNER_ANNOTATION] ?? "")) return;
    const hasApplied = before.some((entry) => /^(helm|kustomize-controller)/.test(entry.manager ?? ""));
    const managedFields = before.flatMap((entry) =>
      !isOwnEntry(entry) ? entry : hasApplied ? [] : { ...entry, manager }
    );
    const owner = { labels: { [OWNER_LABEL]: null }, annotations: { [OWNER_ANNOTATION]: null } };
    const body = { metadata: { resourceVersion, managedFields, ...owner } };
    await target.client.patch(resource, live.metadata, { type: "merge", body }, {
      fieldManager: SWITCH_MANAGER,
      signal,
    });
  });
}

/** Lists the objects with data that kustomize-controller recreates if an immutable field differs, whatever its spec. */
export async function findForced(target: Connection, entries: readonly EntryKey[]): Promise<string[]> {
  const found: string[] = [];
  const candidates = entries.filter(({ kind }) => DATA_KINDS.includes(kind));
  await forEachLive(target, candidates, undefined, async ({ group, kind }, { metadata }) => {
    const isForced = [metadata.annotations, metadata.labels].some((map) => /^enabled$/i.test(map?.[FLUX_FORCE] ?? ""));
    if (isForced) {
      found.push(formatObjectRef({ group, kind, namespace: metadata.namespace ?? "", name: metadata.name }));
    }
  });
  return found.sort();
}

export function forEachLive(
  { client, mapper }: Connection,
  entries: readonly EntryKey[],
  signal: AbortSignal | undefined,
  visit: (resource: Resource, live: KubeObject) => Promise<void>,
): Promise<void> {
  return forEachLimit(entries, async ({ group, kind, namespace, name }) => {
    const resource = await mapper.resourceFor({ group, kind });
    const key = { name, ...resource?.namespaced && { namespace } };
    const live = resource && await ignoreNotFound(client.get(resource, key, { ...signal && { signal } }));
    if (resource && live) await visit(resource, live);
  });
}
