/** Decides whether a Cluster is in the namespace of a ReleaseSet, or granted to it. @module */
import { type Cluster, type GrantLister, listClusterGrants, type ReleaseSet } from "../../api/mod.ts";

export function mayUseCluster(listGrants: GrantLister, { metadata, spec }: ReleaseSet, cluster: Cluster): boolean {
  const { namespace = "" } = metadata;
  const owner = spec.clusters.namespace ?? namespace;
  return cluster.metadata.namespace === owner &&
    (owner === namespace || listClusterGrants(listGrants, namespace, cluster).length > 0);
}
