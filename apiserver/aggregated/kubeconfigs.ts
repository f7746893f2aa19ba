/**
 * Retains a copy of each Cluster's kubeconfig. The host deletes the Secrets of a terminating namespace while its Releases
 * still need them, and a finalizer on those Secrets would block that deletion after Convoy is uninstalled.
 * @module
 */
import { type Cluster, CLUSTERS, GROUP, type Secret, SECRETS } from "../../shared/api/mod.ts";
import { parseJson, stringifyJson } from "../../shared/base/json/mod.ts";
import { SecretWatch } from "../../shared/cluster/target/mod.ts";
import { authorize, type Authorizer, type KeyQueue, notFound, parseRequest, type ReadHandler } from "../generic/mod.ts";
import { follow, scan, StorageConflict } from "../storage/mod.ts";
import { type HostContext, readFromHost, readStored } from "./context.ts";
import { readPhase } from "./namespaces.ts";

const CLUSTER_PREFIX = `/${GROUP}/${CLUSTERS.plural}/`;
/** Copies are stored as Secrets, so that they are encrypted like Secrets. */
const SECRET_PREFIX = "/core/secrets/";
const NAME_PREFIX = "convoy-retained.";
/** The annotation of a copy that names the original Secret. */
const COPY_OF = `${GROUP}/copy-of`;

function copyKey(namespace: string, cluster: string): string {
  return `${SECRET_PREFIX}${namespace}/${NAME_PREFIX}${cluster}`;
}

/** Keeps the copies current. Returns a function that stops following the Clusters. */
export async function retainKubeconfigs(ctx: HostContext, queue: KeyQueue): Promise<() => void> {
  /** The referenced Secret of each Cluster. Both are identified by `namespace/name`. */
  const references = new Map<string, { secret: string; version: string }>();
  const enqueue = (cluster: string) => queue.add(cluster, () => syncCopy(ctx, cluster));
  const secrets = new SecretWatch(ctx, (changed) => {
    for (const [cluster, { secret }] of references) if (secret === changed) enqueue(cluster);
  });
  const set = (key: string, value: string) => {
    const { metadata: { namespace = "", uid, generation }, spec } = parseJson(value) as unknown as Cluster;
    const cluster = key.slice(CLUSTER_PREFIX.length);
    const name = spec.kubeconfigSecretRef?.name;
    const version = `${uid}/${generation}`;
    if (references.get(cluster)?.version === version) return;
    references.set(cluster, { secret: name ? `${namespace}/${name}` : "", version });
    // The first lookup starts the namespace's watch.
    if (name) secrets.getVersion(namespace, name);
    enqueue(cluster);
  };
  const remove = (key: string) => {
    references.delete(key.slice(CLUSTER_PREFIX.length));
    enqueue(key.slice(CLUSTER_PREFIX.length));
  };
  const reset = (items: Iterable<{ key: string; value: string }>) => {
    references.clear();
    for (const { key, value } of items) set(key, value);
    queue.add("stale copies", async () => {
      await scan(ctx.storage, SECRET_PREFIX, ({ key }) => {
        if (key.includes(`/${NAME_PREFIX}`)) enqueue(key.slice(SECRET_PREFIX.length).replace(NAME_PREFIX, ""));
      }, () => {});
    });
  };
  return await follow({ ...ctx, prefix: CLUSTER_PREFIX, follower: { reset, set, remove } });
}

async function syncCopy(ctx: HostContext, clusterKey: string): Promise<void> {
  const { storage } = ctx;
  const [namespace = "", name = ""] = clusterKey.split("/");
  const key = copyKey(namespace, name);
  const stored = await storage.get(key);
  const cluster = await readStored<Cluster>(storage, CLUSTER_PREFIX + clusterKey);
  const ref = cluster?.spec.kubeconfigSecretRef;
  const secret = ref && await readFromHost<Secret>(ctx, SECRETS, { namespace, name: ref.name });
  try {
    if (!secret) {
      // The copy outlives the Secret only while the namespace is terminating.
      if (stored && (!ref || await readPhase(ctx, namespace) !== "Terminating")) {
        await storage.delete(key, stored.revision);
      }
      return;
    }
    const text = stringifyJson({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: NAME_PREFIX + name, namespace, uid: secret.metadata.uid, annotations: { [COPY_OF]: ref.name } },
      data: Object.fromEntries(
        Object.entries(secret.data ?? {}).filter(([field]) => field === (ref.key || "kubeconfig")),
      ),
    });
    if (!stored) await storage.create(key, text);
    else if (stored.value !== text) await storage.update(key, text, stored.revision);
  } catch (error) {
    // Every replica maintains the copies.
    if (!(error instanceof StorageConflict)) throw error;
    await syncCopy(ctx, clusterKey);
  }
}

/** Serves `clusters/kubeconfig`: the copy, only in a terminating namespace and to users who may read the original. */
export function kubeconfigSubresource(ctx: HostContext, authorizer: Authorizer): ReadHandler {
  return {
    kind: { group: GROUP, version: CLUSTERS.version, kind: "ClusterKubeconfig" },
    async run({ object, user }) {
      const { apiVersion, metadata: { namespace = "", name } } = object as unknown as Cluster;
      const copy = await readStored<Secret>(ctx.storage, copyKey(namespace, name));
      if (!copy || await readPhase(ctx, namespace) !== "Terminating") {
        throw notFound({ group: GROUP, resource: "clusters/kubeconfig" }, name);
      }
      const original = `/api/v1/namespaces/${namespace}/secrets/${copy.metadata.annotations?.[COPY_OF]}`;
      await authorize(authorizer, user, parseRequest("GET", original)!);
      const body = stringifyJson({
        apiVersion,
        kind: "ClusterKubeconfig",
        metadata: { namespace, name },
        data: copy.data,
      });
      return { status: 200, headers: { "content-type": "application/json" }, body };
    },
  };
}
