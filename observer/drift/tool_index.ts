/**
 * Finds the Argo CD Application, Flux Kustomization or HelmRelease that deploys the same application as a Release with
 * `spec.observeOnly`. This file calls it the *tool's object*. The search is needed if the Release does not name that
 * object in `spec.convertedFrom`.
 *
 * A Release and a tool's object match if they share an index key, called a *mark*. A mark is one of these:
 * - The Release's `namespace/name`, which `convoy switch` records on the tool's object.
 * - The ID of a Kubernetes object or a Helm release that belongs to the application.
 *
 * A watch event updates only the marks of the object that it reports.
 * @module
 */
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { getField, getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { IN_CLUSTER } from "../../shared/convert/argocd/clusters.ts";
import { readArgoDestination } from "../../shared/convert/argocd/destination.ts";
import { parseInventoryId } from "../../shared/convert/flux/inventory_id.ts";
import { listRecordedReleases } from "../../shared/convert/follow/tool_state.ts";
import { keyOf, type Unstructured } from "../../shared/kube/client/mod.ts";
import { entryId, type EntryKey, monitoredEntries, toEntryKey } from "../../shared/status/inventory/mod.ts";

/**
 * The maximum number of a Release's objects that are used as marks (index keys). Argo CD or Flux may not list every
 * object, but it very likely lists at least one of these.
 */
const MAX_SAMPLES = 5;
/** Kinds that do not serve as marks, because several applications often deploy the same object. */
const SHARED_KINDS = ["Namespace", "CustomResourceDefinition"];

/** The Releases and the tool's objects on one cluster, by mark. */
interface ClusterMarks {
  releases: Map<string, Set<string>>;
  objects: Map<string, Map<string, EntryKey>>;
}

export class ToolIndex {
  readonly #clusters = new Map<string, ClusterMarks>();
  readonly #followers = new Map<string, { cluster: string; marks: readonly string[] }>();

  /**
   * Registers a Release and its marks. Call this before starting the watches of Argo CD and Flux objects for the
   * Release, because their events are ignored on a cluster without a registered Release.
   */
  follow(release: string, cluster: string, marks: readonly string[]): void {
    this.#removeMarks(release, cluster);
    this.#followers.set(release, { cluster, marks });
    const { releases } = this.#clusters.getOrInsertComputed(
      cluster,
      () => ({ releases: new Map(), objects: new Map() }),
    );
    for (const mark of marks) releases.getOrInsert(mark, new Set()).add(release);
  }

  /** Unregisters a Release. Call this when the Release stops watching. */
  unfollow(release: string): void {
    this.#removeMarks(release, undefined);
  }

  /**
   * Updates the index for a watch event of an Argo CD or Flux object, and returns the keys of the Releases to
   * reconcile. If the object gains or loses a mark, the Releases with that mark need a reconcile.
   * @param isChanged whether the object's state has changed, for example because it was suspended. If so, the result
   * includes all Releases that share a mark with the object
   */
  update(
    cluster: string,
    object: Unstructured | undefined,
    old: Unstructured | undefined,
    isChanged: boolean,
  ): string[] {
    const index = this.#clusters.get(cluster);
    if (!index) return [];
    const { objects, releases } = index;
    const entry = toEntryKey(object ?? old!);
    const id = entryId(entry);
    const [before, after] = [new Set(old && listObjectMarks(old)), new Set(object && listObjectMarks(object))];
    for (const mark of before.difference(after)) {
      if (objects.get(mark)?.delete(id) && objects.get(mark)!.size === 0) objects.delete(mark);
    }
    for (const mark of after.difference(before)) objects.getOrInsert(mark, new Map()).set(id, entry);
    return [...isChanged ? before.union(after) : before.symmetricDifference(after)]
      .flatMap((mark) => [...releases.get(mark) ?? []]);
  }

  /**
   * Returns the Argo CD or Flux objects that match the Release. It tries the Release's marks in order, and stops at the
   * first mark that has a match.
   * @param lookup returns the current object for an index entry. An entry can be outdated if its watch was replaced
   */
  find(release: string, lookup: (entry: EntryKey) => Unstructured | undefined): Unstructured[] {
    const { cluster, marks } = this.#followers.get(release)!;
    for (const mark of marks) {
      const found = [...this.#clusters.get(cluster)!.objects.get(mark)?.values() ?? []]
        .flatMap((entry) => lookup(entry) ?? []).filter((object) => listObjectMarks(object).includes(mark));
      if (found.length > 0) return found;
    }
    return [];
  }

  #removeMarks(release: string, nextCluster: string | undefined): void {
    const follower = this.#followers.get(release);
    if (!follower) return;
    this.#followers.delete(release);
    const { releases } = this.#clusters.get(follower.cluster)!;
    for (const mark of follower.marks) {
      if (releases.get(mark)?.delete(release) && releases.get(mark)!.size === 0) releases.delete(mark);
    }
    if (releases.size === 0 && follower.cluster !== nextCluster) this.#clusters.delete(follower.cluster);
  }
}

/**
 * Returns the marks of a Release: its own key, some of its objects, and its Helm release.
 * @param inventory undefined if, for example, Argo CD or Flux runs on another cluster than the application. The
 *   Release's key is then the only mark, so the Release has no match until `convoy switch` records that key on the Argo
 *   CD or Flux object
 */
export function listReleaseMarks(release: Release, inventory: ReleaseInventory | undefined): string[] {
  const { metadata: { name }, spec: { render: { helm, targetNamespace } } } = release;
  return [
    `Release ${keyOf(release)}`,
    ...listSamples(inventory),
    ...inventory && helm ? [`Helm ${targetNamespace}/${helm.releaseName ?? name}`] : [],
  ];
}

export function listSamples(inventory: ReleaseInventory | undefined): string[] {
  return monitoredEntries(inventory).values().filter(({ kind, stale }) => !stale && !SHARED_KINDS.includes(kind))
    .take(MAX_SAMPLES).map(entryId).toArray();
}

function listObjectMarks(object: Unstructured): string[] {
  const recorded = listRecordedReleases(object);
  // If `convoy switch` has recorded Releases on the object, use only those. The switch also stops Argo CD or Flux from
  // reconciling the object, so the list of deployed objects in its status may be outdated.
  if (recorded.length > 0) return recorded.map((key) => `Release ${key}`);
  if (object.kind === "Application") {
    const { server, name } = readArgoDestination(getObject(object, "spec", "destination"));
    if (!server?.startsWith(IN_CLUSTER.server) && name !== IN_CLUSTER.name) return [];
    return getItems(object, "status", "resources").map((entry) => entryId(entry as unknown as EntryKey));
  }
  if (getField(object, "spec", "kubeConfig")) return [];
  return [
    ...getItems(object, "status", "inventory", "entries").map((one) => entryId(parseInventoryId(getString(one, "id")))),
    // Also match a HelmRelease by its Helm release, because older versions of helm-controller report no inventory.
    ...getItems(object, "status", "history").slice(0, 1).map(({ namespace, name }) => `Helm ${namespace}/${name}`),
  ];
}
