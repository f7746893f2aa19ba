/** Confines a Release's use of its target cluster to the limits of its Grant. @module */
import {
  checkGrantedNamespace,
  checkGrantedObject,
  type Cluster,
  clusterKey,
  getClusterAccess,
  getClusterRef,
  getServiceAccount,
  type Grant,
  type GrantLister,
  isHubOnly,
  type Release,
} from "../../api/mod.ts";
import { failure, type Informer, type KubeClient, type Resource, type WriteOptions } from "../../kube/client/mod.ts";
import { type Target, TargetError, type Targets } from "./contract.ts";
import { getHubName, withHub } from "./hub.ts";

/** The paths of discovery and of the version, which every authenticated user may read. */
const PUBLIC_PATH = /^\/(version|api(\/[^/]+)?|apis(\/[^/]+){0,2})$/;

export interface GrantDeps {
  clusters: Pick<Informer<Cluster>, "get">;
  listGrants: GrantLister;
}

/** Returns the Grant that limits the Release, if one does. @throws TargetError if it may not use its Cluster */
export function requireGrant(deps: GrantDeps, release: Release): Grant | undefined {
  const { grant, denied } = getClusterAccess(deps.listGrants, release, deps.clusters.get(clusterKey(release)));
  if (denied) throw new TargetError("NotGranted", denied);
  return grant;
}

/**
 * Returns the target cluster as the Release may use it: within its Grant, read-only with `spec.observeOnly`, and combined
 * with the hub for `spec.hub`.
 * @throws TargetError if the Cluster is not granted, missing, suspended or misconfigured
 */
export async function getReleaseTarget(deps: GrantDeps & { targets: Targets }, release: Release): Promise<Target> {
  const grant = requireGrant(deps, release);
  const { namespace, name } = getClusterRef(release);
  const connect = async (namespace: string, name: string): Promise<Target> => {
    const target = await deps.targets.get(namespace, name);
    return release.spec.observeOnly ? withClient(target, readOnlyClient(target.client)) : target;
  };
  const hub = release.spec.hub && await connect(release.metadata.namespace ?? "", getHubName(release));
  const base = isHubOnly(release) ? hub! : await connect(namespace, name);
  const cluster = grant ? confineTarget(deps, base, release, grant) : base;
  return hub ? withHub(cluster, hub, release) : cluster;
}

/** Returns a view of the target whose client is limited by the Release's Grant. */
export function confineTarget(deps: GrantDeps, target: Target, release: Release, grant: Grant): Target {
  // The Grant is looked up for each request, so that a revocation also stops a reconcile that is in progress.
  const client = confineClient(target.client, release, () => requireGrant(deps, release) ?? grant);
  return Object.assign(withClient(target, client), { grant, unconfined: target });
}

/** Returns a view of the target that uses another client and has no watches. */
export function withClient(target: Target, client: KubeClient): Target {
  return {
    key: target.key,
    client,
    get ignoreRules() {
      return target.ignoreRules;
    },
    get epoch() {
      return target.epoch;
    },
    resourceFor: (groupKind) => target.resourceFor(groupKind),
    capabilities: () => target.capabilities(),
    identify: () => target.identify(),
    confirmDiscovery: (group) => target.confirmDiscovery(group),
    invalidateDiscovery: () => target.invalidateDiscovery(),
    watch: () => rejectWatch(),
    cached: () => rejectWatch(),
  };
}

/**
 * Returns the target with the Cluster's own credentials. Use it only for reads whose content is not shown to the
 * Release's author, such as the checks before a deletion.
 */
export function unconfined<T extends Pick<Target, "unconfined">>(target: T): T | Target {
  return target.unconfined ?? target;
}

/**
 * Returns a client that sends every request as the Grant's ServiceAccount, whatever the caller asks for. A request
 * outside the Grant's namespaces and kinds fails with 403 and is not sent.
 */
export function confineClient(client: KubeClient, release: Release, getGrant: () => Grant): KubeClient {
  function confine<O extends Pick<WriteOptions, "impersonate">>(
    { group, kind, namespaced }: Resource,
    { namespace = "", name }: { namespace?: string | undefined; name?: string },
    { impersonate: _, ...options }: O,
  ): Omit<O, "impersonate"> & Pick<WriteOptions, "impersonate"> {
    const grant = getGrant();
    const account = getServiceAccount(grant, release);
    const denied = namespaced
      ? checkGrantedNamespace(grant, namespace)
      : checkGrantedObject(grant, { group, kind, namespace: "", name });
    if (denied) throw failure(403, "Forbidden", denied);
    return { ...options, ...(account && { impersonate: asServiceAccount(account) }) };
  }
  // The methods are async so that a denial rejects the promise.
  return {
    get: async (r, key, options = {}) => client.get(r, key, confine(r, key, options)),
    list: async (r, options = {}) => client.list(r, confine(r, options, options)),
    create: async (r, object, options = {}) => client.create(r, object, confine(r, object.metadata, options)),
    update: async (r, object, options = {}) => client.update(r, object, confine(r, object.metadata, options)),
    patch: async (r, key, patch, options = {}) => client.patch(r, key, patch, confine(r, key, options)),
    apply: async (r, object, options) => client.apply(r, object, confine(r, object.metadata, options)),
    delete: async (r, key, options = {}) => client.delete(r, key, confine(r, key, options)),
    stream: async (r, key, options) => client.stream!(r, key, confine(r, key, options)),
    async raw(request) {
      if (request.method === "GET" && PUBLIC_PATH.test(request.path)) return client.raw(request);
      throw failure(403, "Forbidden", `A Grant does not allow ${request.method} ${request.path}`);
    },
    watch: async () => rejectWatch(),
    close() {},
  };
}

/** Returns the identity that kube-apiserver gives a ServiceAccount. */
export function asServiceAccount(
  { namespace, name }: { namespace: string; name: string },
): { user: string; groups: string[] } {
  return {
    user: `system:serviceaccount:${namespace}:${name}`,
    groups: ["system:serviceaccounts", `system:serviceaccounts:${namespace}`, "system:authenticated"],
  };
}

function rejectWatch(): never {
  throw new TypeError("Watches are shared between Releases, so they need the unconfined target");
}

/** Returns a client that sends only reads and dry runs. Any other request fails with 403 and is not sent. */
function readOnlyClient(client: KubeClient): KubeClient {
  function check<O extends { dryRun?: boolean | undefined }>(options: O): O {
    return options.dryRun ? options : rejectWrite();
  }
  // The methods are async so that a denial rejects the promise.
  return {
    get: (r, key, options) => client.get(r, key, options),
    list: (r, options) => client.list(r, options),
    watch: (r, options) => client.watch(r, options),
    stream: (r, key, options) => client.stream!(r, key, options),
    create: async (r, object, options = {}) => client.create(r, object, check(options)),
    update: async (r, object, options = {}) => client.update(r, object, check(options)),
    patch: async (r, key, patch, options = {}) => client.patch(r, key, patch, check(options)),
    apply: async (r, object, options) => client.apply(r, object, check(options)),
    delete: async () => rejectWrite(),
    raw: async (request) => request.method === "GET" ? client.raw(request) : rejectWrite(),
    close() {},
  };
}

function rejectWrite(): never {
  throw failure(403, "Forbidden", "The Release may not change its cluster while spec.observeOnly is true");
}
