/** Finds the manifests of inventory entries in stored Renders. @module */
import type { Release } from "../api/mod.ts";
import { resolveObjectNamespace } from "../cluster/apply/mod.ts";
import { type KubeClient, parseApiVersion, type Unstructured } from "../kube/client/mod.ts";
import { selectManagedObjects, tryGetRender } from "../render/pipeline/mod.ts";
import { entryId, type EntryKey, entryKey, type ManagedEntry } from "../status/inventory/mod.ts";

export { findWaveAnnotation, getWave } from "../render/pipeline/mod.ts";

/** Returns a lookup from an entry's key to its manifest. With `hooks`, it also finds objects that have no entry. */
export function createManifestFinder(
  objects: readonly Unstructured[],
  release: Release,
  { hooks = false } = {},
): (key: EntryKey) => Unstructured | undefined {
  const byId = new Map<string, Unstructured>();
  // The scope of a kind is not known here, so each object is indexed for both. The first object with a key is used.
  for (const object of (hooks ? objects : selectManagedObjects(objects)).toReversed()) {
    const { group } = parseApiVersion(object.apiVersion);
    const { kind, metadata: { name } } = object;
    for (const namespaced of [true, false]) {
      byId.set(
        entryId({ group, kind, name, namespace: resolveObjectNamespace(object, release, { namespaced }) }),
        object,
      );
    }
  }
  return (key) => byId.get(entryId(key));
}

export interface LastManifests {
  /** Returns the entry's manifest, or undefined if its Render is no longer retained. */
  find(entry: ManagedEntry): Unstructured | undefined;
  /** The number of distinct objects in the Renders of these entries. */
  count: number;
}

/** Reads the Renders that last contained these entries. API errors propagate. */
export async function loadLastManifests(
  entries: readonly ManagedEntry[],
  release: Release,
  client: KubeClient,
): Promise<LastManifests> {
  const finders = new Map<string, ReturnType<typeof createManifestFinder>>();
  const ids = new Set<string>();
  for (const renderRef of new Set(entries.map((m) => m.renderRef))) {
    // An entry recovered from its owner label may have no Render.
    const objects = renderRef === "" ? undefined : await loadStoredObjects(renderRef, release, client);
    if (!objects) continue;
    finders.set(renderRef, createManifestFinder(objects, release));
    for (const { apiVersion, kind, metadata: { namespace = "", name } } of selectManagedObjects(objects)) {
      ids.add(entryId({ group: parseApiVersion(apiVersion).group, kind, namespace, name }));
    }
  }
  return { find: (entry) => finders.get(entry.renderRef)?.(entryKey(entry)), count: ids.size };
}

/** Returns the objects of a stored Render, or undefined if it is no longer retained. */
export async function loadStoredObjects(
  renderRef: string,
  release: Release,
  client: KubeClient,
): Promise<readonly Unstructured[] | undefined> {
  return (await tryGetRender(client, release.metadata, renderRef))?.objects;
}

/**
 * Whether stored state shows that the entry's object was created: the health loop has seen it, or a Render that contains it
 * was fully applied. The entry alone does not, because the inventory is written before the apply.
 */
export async function isKnownApplied(entry: ManagedEntry, release: Release, client: KubeClient): Promise<boolean> {
  if (entry.state && entry.state !== "Unknown" && entry.state !== "Missing") return true;
  // An entry that awaits pruning becomes Unknown, but retains the Render whose apply the health loop confirmed.
  if (entry.state === "Unknown" && entry.assessedRenderRef !== undefined) return true;
  const { renderRef: current, history = [] } = release.status ?? {};
  const applied = new Set(history.filter(({ result }) => result === "Succeeded").map(({ renderRef }) => renderRef));
  if (current) applied.add(current);
  if (applied.has(entry.renderRef)) return true;
  for (const renderRef of applied) {
    if (createManifestFinder(await loadStoredObjects(renderRef, release, client) ?? [], release)(entryKey(entry))) {
      return true;
    }
  }
  return false;
}
