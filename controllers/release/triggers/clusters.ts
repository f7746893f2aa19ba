/** Triggers for changes of a Release's target cluster and of its access to it. @module */
import { type Release, watchAccess } from "../../../shared/api/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import { releasesOnCluster } from "../../../shared/release/common/mod.ts";
import { clusterChanged, type Trigger } from "./predicates.ts";

export const onClusterChange: Trigger = ({ clusters, releases }, enqueue) => [clusters.addHandler({
  onAdd: (cluster) => enqueueOnCluster(releases, keyOf(cluster), enqueue),
  onUpdate(old, cluster) {
    if (clusterChanged(old, cluster)) enqueueOnCluster(releases, keyOf(cluster), enqueue);
  },
  onDelete: (cluster) => enqueueOnCluster(releases, keyOf(cluster), enqueue),
})];

export const onConnectionChange: Trigger = ({ targets, lostClusters, releases }, enqueue) => [
  targets.onChange((key, reachable, removed) => {
    if (reachable || removed) lostClusters.delete(key);
    else lostClusters.add(key);
    enqueueOnCluster(releases, key, enqueue);
  }),
];

export const onAccessChange: Trigger = (deps, enqueue) => [watchAccess(deps, (key) => enqueue.add(key))];

function enqueueOnCluster(releases: Informer<Release>, clusterKey: string, enqueue: Enqueue): void {
  for (const release of releasesOnCluster(releases, clusterKey)) enqueue.add(keyOf(release));
}
