/** Informer indexes of the ReleaseSet controller, and lookups that use them. @module */
import { isVacant, listReferences } from "../../shared/api/state/mod.ts";
import {
  type Cluster,
  clusterKey,
  getClusterAccess,
  getItemsRepository,
  type GitRepository,
  type GrantLister,
  listSourceUses,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  type ReleaseSet,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { isSharedSnapshot, owningSetKey, setLabel, SNAPSHOT_OWNER } from "../../shared/releaseset/names.ts";
import { mayUseCluster } from "../../shared/releaseset/resolve/mod.ts";

const BY_SET = "release-by-set";
const BY_REPOSITORY = "release-by-git-repository";
const BY_LABEL = "set-by-label";
const BY_OWNER = "snapshot-by-set";
const WITHOUT_SUPPLIER = "without-supplier-by-cluster";
const SHARED = "shared-snapshots";
const BY_NAMESPACE = "by-namespace";
const indexByNamespace = ({ metadata }: KubeObject) => [metadata.namespace ?? ""];

/** Adds the indexes. Must be called before the informers start. */
export function addIndexes(informers: {
  releases: Informer<Release>;
  clusters: Informer<Cluster>;
  sets: Informer<ReleaseSet>;
  repositories: Informer<GitRepository>;
}): void {
  informers.releases.addIndex(BY_SET, (release) => {
    const set = owningSetKey(release);
    return set === undefined ? [] : [set];
  });
  informers.releases.addIndex(
    BY_REPOSITORY,
    (release) => [...new Set(listSourceUses(release).filter(({ spec }) => spec.source.git).map(sourceObjectKey))],
  );
  informers.releases.addIndex(WITHOUT_SUPPLIER, (release) => {
    const onCluster = listReferences(release.status).filter(({ clusterNamespace }) => clusterNamespace);
    return onCluster.some(({ version }) => isVacant(version)) ? [clusterKey(release)] : [];
  });
  informers.repositories.addIndex(
    BY_LABEL,
    (one) => isSharedSnapshot(one) ? [SHARED] : [owningSetKey(one) ?? []].flat(),
  );
  informers.repositories.addIndex(BY_OWNER, ({ metadata }) => [metadata.annotations?.[SNAPSHOT_OWNER] ?? []].flat());
  informers.clusters.addIndex(BY_NAMESPACE, indexByNamespace);
  // A set is listed in each namespace whose objects it uses. It also polls, which covers overrides.
  informers.sets.addIndex(
    BY_NAMESPACE,
    ({ metadata, spec }) =>
      [
        ...new Set([
          metadata.namespace,
          spec.clusters.namespace,
          spec.template.spec.source.namespace,
          getItemsRepository({ spec })?.namespace,
        ]),
      ]
        .filter((namespace) => namespace !== undefined),
  );
  informers.sets.addIndex(BY_LABEL, ({ metadata }) => [`${metadata.namespace ?? ""}/${setLabel(metadata.name)}`]);
}

/** Lists the Releases that have the set's label. */
export function listMembers(releases: Informer<Release>, { metadata }: ReleaseSet): Release[] {
  return releases.byIndex(BY_SET, `${metadata.namespace ?? ""}/${setLabel(metadata.name)}`);
}

/** Lists the Releases that reference the GitRepository with this `namespace/name` key. */
export function listRepositoryReleases(releases: Informer<Release>, key: string): Release[] {
  return releases.byIndex(BY_REPOSITORY, key);
}

export function listSharedSnapshots(repositories: Informer<GitRepository>): GitRepository[] {
  return repositories.byIndex(BY_LABEL, SHARED);
}

/**
 * Lists the Git snapshots (copies of a GitRepository that are fixed at one commit) that belong to this ReleaseSet
 * alone, in any namespace.
 */
export function listSnapshots(repositories: Informer<GitRepository>, set: ReleaseSet): GitRepository[] {
  const { namespace, name } = set.metadata;
  return [
    ...repositories.byIndex(BY_LABEL, `${namespace}/${setLabel(name)}`),
    ...listForeignSnapshots(repositories, keyOf(set)),
  ];
}

/**
 * Lists the Git snapshots that a deleted ReleaseSet has left behind. Those in the set's own namespace are included only
 * after all of the set's Releases have been deleted.
 */
export function listAbandonedSnapshots(
  { repositories, releases }: { repositories: Informer<GitRepository>; releases: Informer<Release> },
  setKey: string,
): GitRepository[] {
  const [namespace, name = ""] = setKey.split("/");
  const label = `${namespace}/${setLabel(name)}`;
  const own = releases.byIndex(BY_SET, label).length > 0 ? [] : repositories.byIndex(BY_LABEL, label);
  return [
    ...own.filter(({ metadata }) => metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]),
    ...listForeignSnapshots(repositories, setKey),
  ];
}

/** Lists a set's snapshots in other namespaces. */
function listForeignSnapshots(repositories: Informer<GitRepository>, setKey: string): GitRepository[] {
  return repositories.byIndex(BY_OWNER, setKey);
}

export function listInNamespace<T extends KubeObject>(informer: Informer<T>, namespace: string): T[] {
  return informer.byIndex(BY_NAMESPACE, namespace);
}

/** Returns the ReleaseSet that the label of a Release or a snapshot refers to, or an empty list. */
export function findOwningSets(sets: Informer<ReleaseSet>, object: KubeObject): ReleaseSet[] {
  const key = owningSetKey(object);
  return key === undefined ? [] : sets.byIndex(BY_LABEL, key);
}

interface GrantedDeps {
  clusters: Informer<Cluster>;
  listGrants: GrantLister;
}

export function listUsableClusters({ clusters, listGrants }: GrantedDeps, set: ReleaseSet): Cluster[] {
  return listInNamespace(clusters, set.spec.clusters.namespace ?? set.metadata.namespace ?? "")
    .filter((cluster) => mayUseCluster(listGrants, set, cluster));
}

/** Returns why one of the set's Releases may not use its Cluster, or undefined if it may. */
export function checkClusterGrant({ clusters, listGrants }: GrantedDeps, release: Release): string | undefined {
  return getClusterAccess(listGrants, release, clusters.get(clusterKey(release))).denied;
}

/** Whether a Release outside the set reads an object on the cluster that no Release applies. */
export function hasUnsuppliedReader(
  releases: Informer<Release>,
  { metadata, spec }: ReleaseSet,
  cluster: string,
): boolean {
  const readers = releases.byIndex(WITHOUT_SUPPLIER, `${spec.clusters.namespace ?? metadata.namespace}/${cluster}`);
  return readers.some((reader) => owningSetKey(reader) !== `${metadata.namespace}/${setLabel(metadata.name)}`);
}
