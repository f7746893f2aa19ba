/** Looks up Grants in an informer's cache. @module */
import { equalJson } from "../../base/json/mod.ts";
import { type Informer, keyOf } from "../../kube/client/mod.ts";
import type { Grant } from "../kinds/grant.ts";
import { type GrantLister, isGrantee } from "./grant_rules.ts";
import { clusterKey, getClusterRef, getSourceRef } from "../queries/references.ts";
import type { Cluster, Release } from "../kinds/types.ts";

const BY_NAMESPACE = "grant-by-namespace";

export function createGrantLister(grants: Informer<Grant>): GrantLister {
  grants.addIndex(BY_NAMESPACE, ({ metadata }) => [metadata.namespace ?? ""]);
  return (namespace) => grants.byIndex(BY_NAMESPACE, namespace);
}

/** Calls `onChange` with both versions of each Grant that changes after the initial list. Returns a remover. */
export function watchGrants(grants: Informer<Grant>, onChange: (grant: Grant) => void): () => void {
  let isAdded = false;
  const notify = (grant: Grant): void => void (isAdded && grants.synced && onChange(grant));
  const remove = grants.addHandler({
    onAdd: notify,
    onUpdate(old, grant) {
      if (old.metadata.generation !== grant.metadata.generation || old.metadata.uid !== grant.metadata.uid) {
        [old, grant].forEach(notify);
      }
    },
    onDelete: notify,
  });
  isAdded = true;
  return remove;
}

/** Enqueues the Releases whose permissions may have changed with a Grant or a Cluster's labels. Returns a remover. */
export function watchAccess(
  { grants, clusters, releases }: { grants: Informer<Grant>; clusters: Informer<Cluster>; releases: Informer<Release> },
  enqueue: (key: string) => void,
): () => void {
  const enqueueAll = (isAffected: (release: Release) => boolean): void => {
    for (const release of releases.list()) if (isAffected(release)) enqueue(keyOf(release));
  };
  const listGrants = createGrantLister(grants);
  const removers = [
    watchGrants(grants, (grant) =>
      enqueueAll((release) =>
        isGrantee(grant, release.metadata.namespace ?? "") &&
        [getClusterRef(release), getSourceRef(release)].some(({ namespace }) => namespace === grant.metadata.namespace)
      )),
    clusters.addHandler({
      onUpdate(old, cluster) {
        const { namespace = "", labels } = cluster.metadata;
        if (equalJson(old.metadata.labels, labels) || listGrants(namespace).length === 0) return;
        enqueueAll((release) => clusterKey(release) === keyOf(cluster));
      },
    }),
  ];
  return () => removers.forEach((remove) => remove());
}
