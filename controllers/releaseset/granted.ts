/** The Clusters that a ReleaseSet may use: those in its namespace, and those that Grants give it. @module */
import {
  type Cluster,
  clusterKey,
  getClusterAccess,
  type GrantLister,
  type Release,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";
import { mayUseCluster } from "../../shared/releaseset/resolve/mod.ts";
import { listInNamespace } from "./indexes.ts";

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
