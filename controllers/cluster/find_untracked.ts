/** Finds objects that have Convoy's owner label but are in no inventory. It only reads. @module */
import { type ClusterStatus, type Release, RELEASE_INVENTORIES, type ReleaseInventory } from "../../shared/api/mod.ts";
import { wasApplied, wasLabeledManually } from "../../shared/cluster/apply/mod.ts";
import { getOwner, OWNER_LABEL, type Target } from "../../shared/cluster/target/mod.ts";
import { ignoreNotFound, type Informer, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { wasCreatedAsHook } from "../../shared/render/pipeline/mod.ts";
import type { Shard } from "../../shared/role/mod.ts";
import {
  entryId,
  type EntryKey,
  hookObject,
  managedEntries,
  recordedHooks,
} from "../../shared/status/inventory/mod.ts";
import { getRelease, type LabeledObject, listLabeled } from "../../shared/hub/mod.ts";
import { inParallel } from "../../shared/base/runtime/mod.ts";
import { BY_CLUSTER } from "./reconcile.ts";

const MAX_LISTED = 50;
/** Kinds that are expensive to list and are not deployed from manifests. */
const SKIPPED_KINDS = /^(|events\.k8s\.io)\/Event$|^\/ComponentStatus$|^([a-z]+\.)?metrics\.k8s\.io\//;

interface SearchDeps {
  client: KubeClient;
  shard?: Shard;
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
}

/** @throws TargetError, TransportError when the target cannot be reached */
export async function findUntrackedOnCluster(
  deps: SearchDeps,
  target: Target,
  signal: AbortSignal,
): Promise<NonNullable<ClusterStatus["untracked"]>> {
  const { client, releases, inventories } = deps;
  const foreign = new Map<string, Release | undefined>();
  const local = releases.byIndex(BY_CLUSTER, target.key);
  const known = local.flatMap((release) => listTracked(inventories.get(keyOf(release))));
  const tracked = new Set(known.map(entryId));
  const namespaces = [...new Set(known.map((key) => key.namespace))].filter(Boolean);
  const search = { labelSelector: OWNER_LABEL, namespaces, signal };
  const findOwner = ({ object }: LabeledObject): Release | undefined => {
    const owner = getOwner(object);
    const release = owner && (releases.get(owner.release) ?? foreign.get(owner.release));
    return release?.metadata.uid === owner?.uid ? release : undefined;
  };
  const isUntracked = (found: LabeledObject): boolean => {
    if (tracked.has(entryId(toKey(found))) || !belongsInInventory(found)) return false;
    const owner = findOwner(found);
    return !owner || !owner.metadata.deletionTimestamp && !isChartCrd(found);
  };

  const first = await listLabeled(target, {
    ...search,
    includeKind: ({ group, kind }) => !SKIPPED_KINDS.test(`${group}/${kind}`),
  });
  // The owner may reach this cluster through another Cluster object, which another shard may have.
  const ownerKeys = new Set(first.objects.filter(isUntracked).flatMap(({ object }) => getOwner(object)?.release ?? []));
  await inParallel([...ownerKeys], async (key) => void foreign.set(key, await getRelease(deps, key, signal)));
  // An object is recorded before it is applied, so an inventory that is read after the list covers a running apply.
  const owners = new Set(first.objects.filter(isUntracked).flatMap((found) => findOwner(found) ?? []));
  await inParallel([...owners], async ({ metadata: { namespace = "", name } }) => {
    const inventory = await ignoreNotFound(
      client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace, name }, { signal }),
    );
    for (const key of listTracked(inventory)) tracked.add(entryId(key));
  });
  // An entry is removed after its object is pruned or handed over, so a second list excludes those objects.
  const suspects = first.objects.filter(isUntracked);
  const kinds = new Set(suspects.map(({ resource }) => resource.kind));
  const identify = ({ object }: LabeledObject): string => `${object.metadata.uid} ${getOwner(object)?.uid}`;
  const ids = new Set(suspects.map(identify));
  const second = await listLabeled(target, { ...search, includeKind: ({ kind }) => kinds.has(kind) });
  const objects = second.objects.filter((found) => ids.has(identify(found)) && isUntracked(found))
    .sort(newestFirst)
    .map((found) => ({ ...toKey(found), release: getOwner(found.object)?.release.slice(0, 317) ?? "" }));
  const unlistedKinds = Math.max(first.listErrors.length, second.listErrors.length);
  return { count: objects.length, objects: objects.slice(0, MAX_LISTED), ...(unlistedKinds > 0 && { unlistedKinds }) };
}

/** Excludes hooks, terminating objects, and objects such as Endpoints to which a controller copied the label. */
function belongsInInventory({ object }: LabeledObject): boolean {
  return !object.metadata.deletionTimestamp && !wasCreatedAsHook(object) &&
    (wasApplied(object) || wasLabeledManually(object));
}

/** A CRD that version 0.1.0 installed from a chart's `crds/` leaves the inventory, but its Release still updates it. */
function isChartCrd({ resource, object }: LabeledObject): boolean {
  return resource.kind === "CustomResourceDefinition" &&
    object.metadata.annotations?.["convoy.kumodo.io/prune"] === "Disabled";
}

function listTracked(inventory: ReleaseInventory | undefined): EntryKey[] {
  return [...managedEntries(inventory), ...recordedHooks(inventory).map(hookObject)];
}

function newestFirst(a: LabeledObject, b: LabeledObject): number {
  return (b.object.metadata.creationTimestamp ?? "").localeCompare(a.object.metadata.creationTimestamp ?? "", "en") ||
    entryId(toKey(a)).localeCompare(entryId(toKey(b)), "en");
}

function toKey({ resource: { group, kind }, object: { metadata: { namespace = "", name } } }: LabeledObject): EntryKey {
  return { group, kind, namespace, name };
}
