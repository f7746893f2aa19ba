/** Finds the children of a parent whose Cluster is mistyped or not added yet. They may be meant for any cluster. @module */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  type Release,
  type ReleaseSet,
  releaseSetSpec,
  releaseSpec,
} from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { ifReadable, type KubeClient, type Unstructured } from "../../kube/client/mod.ts";
import { type Application, isSet } from "../../relations/mod.ts";

/** All Releases below a parent ask about the same Render. */
const known = new WeakMap<readonly Unstructured[], Application[]>();

/** Returns the manifests that lacked a Cluster when their Render was first searched. */
export async function listUnplaced(client: KubeClient, children: readonly Unstructured[]): Promise<Application[]> {
  const unplaced = known.get(children) ?? await selectUnplaced(client, children.flatMap(parseChild));
  known.set(children, unplaced);
  return unplaced;
}

/** Returns those that name a Cluster which does not exist, or that select none. */
export async function selectUnplaced(client: KubeClient, applications: readonly Application[]): Promise<Application[]> {
  const unplaced: Application[] = [];
  for (const [namespace, group] of Map.groupBy(applications, getClusterNamespace)) {
    // The caches of a shard lack the Clusters of the others.
    const list = await ifReadable(client.list<Cluster>(CLUSTERS, { namespace }));
    if (!list) continue;
    const names = new Set(list.items.map(({ metadata }) => metadata.name));
    const isUnplaced = (one: Application): boolean =>
      isSet(one)
        ? one.spec.clusters.names?.some((name) => !names.has(name)) ||
          !list.items.some((cluster) => selectsCluster(one.spec.clusters, cluster))
        : !names.has(one.spec.cluster.name);
    unplaced.push(...group.filter(isUnplaced));
  }
  return unplaced;
}

function getClusterNamespace(one: Application): string {
  return isSet(one) ? one.spec.clusters.namespace ?? one.metadata.namespace ?? "" : getClusterRef(one).namespace;
}

function parseChild({ kind, metadata, spec }: Unstructured): Application[] {
  const { data } = (kind === "ReleaseSet" ? releaseSetSpec : releaseSpec).safeParse(spec);
  return data ? [{ metadata, spec: data } as Release | ReleaseSet] : [];
}
