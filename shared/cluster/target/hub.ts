/** Makes Convoy's own API server a target, on which every request is sent as one ServiceAccount. @module */
import { API_VERSION, type Cluster, clusterSpec, GROUP, isHubOnly, type Release } from "../../api/mod.ts";
import {
  failure,
  hasReason,
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type ObjectKey,
  type Resource,
} from "../../kube/client/mod.ts";
import { type Target, TargetError } from "./contract.ts";
import { getOwner, OWNER_ANNOTATION } from "./owner.ts";

/** No Cluster has a name with a colon, so the key of a hub target cannot be that of a Cluster. */
const PREFIX = "hub:";

/** Returns the name under which `Targets` provides the hub for a Release with `spec.hub`. */
export function getHubName({ spec }: Release): string {
  return PREFIX + spec.hub!.serviceAccountName;
}

/** Returns a Cluster that stands for the hub, if the name is from {@link getHubName}. It is never stored. */
export function findHubCluster(namespace: string, name: string): Cluster | undefined {
  if (!name.startsWith(PREFIX)) return undefined;
  const spec = clusterSpec.parse({ inCluster: true });
  return { apiVersion: API_VERSION, kind: "Cluster", metadata: { namespace, name, generation: 1 }, spec };
}

/** Returns the client for a Cluster from {@link findHubCluster}, or undefined for any other Cluster. */
export function connectToHub({ metadata: { namespace, name } }: Cluster, client: KubeClient): KubeClient | undefined {
  if (!name.startsWith(PREFIX)) return undefined;
  // The server adds the ServiceAccount's groups, so Convoy needs no permission to impersonate groups.
  const as = { impersonate: { user: `system:serviceaccount:${namespace}:${name.slice(PREFIX.length)}` } };
  return {
    get: (r, key, options) => client.get(r, key, { ...options, ...as }),
    list: (r, options) => client.list(r, { ...options, ...as }),
    watch: (r, options) => client.watch(r, { ...options, ...as }),
    stream: (r, key, options) => client.stream!(r, key, { ...options, ...as }),
    create: (r, object, options) => client.create(r, object, { ...options, ...as }),
    update: (r, object, options) => client.update(r, object, { ...options, ...as }),
    patch: (r, key, patch, options) => client.patch(r, key, patch, { ...options, ...as }),
    apply: (r, object, options) => client.apply(r, object, { ...options, ...as }),
    delete: (r, key, options) => client.delete(r, key, { ...options, ...as }),
    raw: (request) =>
      client.raw<never>({ ...request, ...as }).catch((error) => {
        // Every account may read these, so Convoy itself lacks the permission to act as this one.
        if (!hasReason(error, "Forbidden") || !["/api", "/apis", "/version"].includes(request.path)) throw error;
        throw new TargetError(
          "NotGranted",
          `Allow Convoy to impersonate spec.hub.serviceAccountName: ${error.message}`,
        );
      }),
    close() {},
  };
}

/** Callers cache by the identity of an unconfined target, so each pair is combined only once. */
const combined = new WeakMap<Target, WeakMap<Target, Target>>();

/**
 * Returns the target of a Release with `spec.hub`: the hub for Convoy's API group, and `cluster` for all others.
 * @param cluster the Release's view of its cluster, or the hub again if it has no cluster
 */
export function withHub(cluster: Target, hub: Target, release: Release): Target {
  const shared = cluster.unconfined ?? cluster;
  const byHub = combined.getOrInsertComputed(shared, () => new WeakMap<Target, Target>());
  if (!byHub.has(hub)) byHub.set(hub, routeTarget(shared, hub, routeClient(shared.client, hub.client)));
  const owned = protectForeignObjects(hub.client, release);
  const client = isHubOnly(release) ? owned : routeClient(cluster.client, owned);
  return Object.assign(routeTarget(cluster, hub, client), { unconfined: byHub.get(hub)! });
}

function routeTarget(cluster: Target, hub: Target, client: KubeClient): Target {
  const select = ({ group }: { group: string }): Target => group === GROUP ? hub : cluster;
  return {
    key: cluster.key,
    client,
    ...(cluster.grant && { grant: cluster.grant }),
    get ignoreRules() {
      return cluster.ignoreRules;
    },
    get epoch() {
      return cluster.epoch;
    },
    resourceFor: (kind) => select(kind).resourceFor(kind),
    capabilities: () => cluster.capabilities(),
    identify: () => cluster.identify(),
    serverTime: () => cluster.serverTime?.(),
    confirmDiscovery: (group) => select({ group: group ?? "" }).confirmDiscovery(group),
    invalidateDiscovery() {
      cluster.invalidateDiscovery();
      hub.invalidateDiscovery();
    },
    watch: (resource, handler, scope) => select(resource).watch(resource, handler, scope),
    cached: (resource, key, scope) => select(resource).cached(resource, key, scope),
  };
}

/** Returns a client that sends the requests for Convoy's API group to `hub`, and all others to `cluster`. */
export function routeClient(cluster: KubeClient, hub: KubeClient): KubeClient {
  const select = ({ group }: Resource): KubeClient => group === GROUP ? hub : cluster;
  return {
    get: (r, key, options) => select(r).get(r, key, options),
    list: (r, options) => select(r).list(r, options),
    watch: (r, options) => select(r).watch(r, options),
    stream: (r, key, options) => select(r).stream!(r, key, options),
    create: (r, object, options) => select(r).create(r, object, options),
    update: (r, object, options) => select(r).update(r, object, options),
    patch: (r, key, patch, options) => select(r).patch(r, key, patch, options),
    apply: (r, object, options) => select(r).apply(r, object, options),
    delete: (r, key, options) => select(r).delete(r, key, options),
    raw: (request) => (request.path.startsWith(`/apis/${GROUP}/`) ? hub : cluster).raw(request),
    close() {},
  };
}

/**
 * Rejects changes to existing objects that do not name the Release as their owner. On a cluster, a Release adopts an
 * object without an owner. In the hub, that would let a committer take over any Release, Cluster or Secret.
 */
function protectForeignObjects(client: KubeClient, release: Release): KubeClient {
  async function check(resource: Resource, key: ObjectKey, options: { dryRun?: boolean } = {}): Promise<void> {
    const live = options.dryRun ? undefined : await ignoreNotFound(client.get(resource, key));
    const owner = live && getOwner(live);
    if (!live || owner?.uid === release.metadata.uid || owner?.release === keyOf(release)) return;
    const fix =
      "to let the Release manage all existing objects of its directory, review them and run this in a clone of the repository: " +
      `kubectl annotate --overwrite -n ${release.metadata.namespace} -R -f DIRECTORY ${OWNER_ANNOTATION}=${
        keyOf(release)
      }`;
    throw failure(409, "Conflict", `it exists in the hub, and this Release did not create it; ${fix}`);
  }
  return {
    ...client,
    update: (r, object, options) => check(r, object.metadata, options).then(() => client.update(r, object, options)),
    patch: (r, key, patch, options) => check(r, key, options).then(() => client.patch(r, key, patch, options)),
    apply: (r, object, options) => check(r, object.metadata, options).then(() => client.apply(r, object, options)),
    delete: (r, key, options) => check(r, key, options).then(() => client.delete(r, key, options)),
  };
}
