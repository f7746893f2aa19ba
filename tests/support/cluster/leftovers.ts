/** Removes the objects that a test leaves on a cluster that outlives it. @module */
import { ignoreNotFound, type KubeClient, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../base/eventually.ts";

/** Kubernetes creates objects of these resources and names at any time. */
const SYSTEM_RESOURCES = /^(events|nodes|csinodes|ipaddresses|certificatesigningrequests|clustertrustbundles)$/;
const SYSTEM_NAMES = /^(default|kubernetes|kube-root-ca\.crt)$|^system:/;
const SYSTEM_FINALIZERS = /(kubernetes|k8s)\.io(\/|$)|^(orphan|foregroundDeletion)$/;

interface Entry {
  id: string;
  resource: Resource;
  metadata: KubeObject["metadata"];
}

interface DiscoveredGroup {
  metadata: { name?: string };
  versions: {
    version: string;
    freshness: string;
    resources?: { resource: string; responseKind: { kind: string }; scope: string; verbs: string[] }[];
  }[];
}

/**
 * Records the cluster's objects. Disposing the result deletes every new namespace, cluster-scoped object and object in
 * `default`, and waits until they are gone. Nothing else may use the cluster in the meantime.
 */
export async function trackLeftovers(client: KubeClient): Promise<AsyncDisposable> {
  const known = new Set((await listObjects(client)).map(({ id }) => id));
  const isLeftover = ({ id, metadata: { name, namespace } }: Entry): boolean =>
    !known.has(id) && !SYSTEM_NAMES.test(name) &&
    (!namespace || namespace === "default" || !known.has(`namespaces ${namespace}`));
  return {
    async [Symbol.asyncDispose](): Promise<void> {
      await eventually(async () => {
        const leftovers = (await listObjects(client)).filter(isLeftover);
        await Promise.all(leftovers.map((entry) => ignoreNotFound(removeObject(client, entry))));
        if (leftovers.length > 0) throw new Error(`These remain: ${leftovers.map(({ id }) => id).join(", ")}`);
        return true;
      }, { on: "the deletion of the test's objects", timeout: 300_000, every: 2_000 });
    },
  };
}

async function removeObject(client: KubeClient, { resource, metadata }: Entry): Promise<void> {
  // The controllers of the other finalizers have ended with the test.
  const finalizers = metadata.finalizers?.filter((name) => SYSTEM_FINALIZERS.test(name));
  if (finalizers?.length !== metadata.finalizers?.length) {
    const body = { metadata: { finalizers, resourceVersion: metadata.resourceVersion } };
    await client.patch(resource, metadata, { type: "merge", body });
  }
  const goesWithNamespace = resource.namespaced && metadata.namespace !== "default";
  if (goesWithNamespace || metadata.deletionTimestamp) return;
  await client.delete(resource, metadata, { propagationPolicy: "Background" });
}

async function listObjects(client: KubeClient): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (const resource of await listResources(client)) {
    const type = [resource.plural, resource.group].filter(Boolean).join(".");
    for (const { metadata } of (await ignoreNotFound(client.list(resource)))?.items ?? []) {
      const name = [metadata.namespace, metadata.name].filter(Boolean).join("/");
      entries.push({ id: `${type} ${name}`, resource, metadata });
    }
  }
  return entries;
}

export async function listResources(client: KubeClient): Promise<Resource[]> {
  const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
  const resources = new Map<string, Resource>();
  for (const path of ["/api", "/apis"]) {
    const { items } = await client.raw<{ items: DiscoveredGroup[] }>({ method: "GET", path, accept });
    for (const { metadata: { name: group = "" }, versions } of items) {
      for (const { version, freshness, resources: served = [] } of versions.toReversed()) {
        for (const { resource: plural, responseKind, scope, verbs } of served) {
          if (freshness === "Stale" || !verbs.includes("delete") || SYSTEM_RESOURCES.test(plural)) continue;
          const namespaced = scope === "Namespaced";
          resources.set(`${plural}.${group}`, { group, version, plural, kind: responseKind.kind, namespaced });
        }
      }
    }
  }
  return [...resources.values()];
}
