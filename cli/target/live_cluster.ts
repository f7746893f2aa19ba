/**
 * Read-only access to a Release's target cluster. The CLI user must be allowed to read its kubeconfig Secret, if it has one.
 * @module
 */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  getClusterRef,
  type Grant,
  GRANTS,
  GROUP,
  isHubOnly,
  type Release,
} from "../../shared/api/mod.ts";
import { createRestMapper, hasReason, type KubeClient } from "../../shared/kube/client/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { confineClient, requireGrant, routeClient, type Target } from "../../shared/cluster/target/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { connectAsCluster, withClusterAccess } from "./connection.ts";

/** A connection to a target cluster, which the caller must close. It has no watches. */
export interface LiveCluster extends Target {
  close(): void;
}

/**
 * Connects to the Cluster that the Release references.
 * @param signal closes the connection
 * @throws ClusterAccessError
 */
export function connectToLiveCluster(
  convoy: ApiConnection,
  release: Release,
  signal?: AbortSignal,
): Promise<LiveCluster> {
  return withClusterAccess(release, async () => {
    // Objects in the hub are compared with the user's own permissions.
    if (isHubOnly(release)) return { ...createTarget(release, convoy.clock, convoy.client), close() {} };
    const cluster = await convoy.client.get<Cluster>(CLUSTERS, getClusterRef(release));
    const grant = await readGrant(convoy.client, release, cluster);
    const { client, close } = await connectAsCluster(convoy, cluster, signal);
    signal?.addEventListener("abort", close);
    const hub = release.spec.hub ? convoy.client : undefined;
    const target = { ...createTarget(release, convoy.clock, client, hub), ignoreRules: cluster.spec.drift?.ignore };
    if (!grant) return { ...target, close };
    const confined = confineClient(client, release, () => grant);
    return { ...target, client: hub ? routeClient(confined, hub) : confined, grant, unconfined: target, close };
  });
}

function createTarget(release: Release, clock: Clock, client: KubeClient, hub?: KubeClient): Target {
  const mapper = createRestMapper(client, { clock });
  const hubMapper = hub ? createRestMapper(hub, { clock }) : mapper;
  const rejectWatch = (): never => {
    throw new TypeError("The CLI does not watch target clusters");
  };
  return {
    key: clusterKey(release),
    client: hub ? routeClient(client, hub) : client,
    epoch: 0,
    resourceFor: (kind) => (kind.group === GROUP ? hubMapper : mapper).resourceFor(kind),
    confirmDiscovery: (group) => mapper.confirm(group),
    invalidateDiscovery: () => mapper.invalidate(),
    async capabilities() {
      const version = await client.raw<{ gitVersion: string }>({ method: "GET", path: "/version" });
      return { kubeVersion: version.gitVersion, apiVersions: await mapper.apiVersions() };
    },
    identify: () => Promise.resolve(undefined),
    watch: rejectWatch,
    cached: rejectWatch,
  };
}

/** Returns the Release's Grant, so that a comparison has the controller's result. @throws TargetError */
async function readGrant(convoy: KubeClient, release: Release, cluster: Cluster): Promise<Grant | undefined> {
  const { namespace } = getClusterRef(release);
  const { items } = await convoy.list<Grant>(GRANTS, { namespace }).catch((error) => {
    // If the user may not list Grants, continue as if there were none. An RBAC role that is older than the kind Grant
    // lacks that permission.
    if (!hasReason(error, "Forbidden")) throw error;
    return { items: [] };
  });
  return requireGrant({ listGrants: () => items, clusters: { get: () => cluster } }, release);
}
