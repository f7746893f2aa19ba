/** The keys that Convoy's processes share: one authenticates artifact downloads, and one hides configuration in digests. @module */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { NAMESPACES, type Secret, SECRETS, SYSTEM_NAMESPACE } from "../../api/mod.ts";
import { ignoreNotFound, ignoreReasons, type KubeClient, type KubeObject } from "../../kube/client/mod.ts";

export const ACCESS_KEY_SECRET = { namespace: SYSTEM_NAMESPACE, name: "convoy-artifacts" };
const FIELD = "key";

/** Reads the access key. Returns undefined if the Secret or its key does not exist. */
export async function readAccessKey(
  client: KubeClient,
  namespace: string = SYSTEM_NAMESPACE,
  name: string = ACCESS_KEY_SECRET.name,
): Promise<string | undefined> {
  const secret = await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name }));
  const value = secret?.data?.[FIELD];
  return value ? Buffer.from(value, "base64").toString("utf8") : undefined;
}

/** Returns the access key, creating its Secret and namespace if needed. Concurrent callers get the same key. */
export async function ensureAccessKey(
  client: KubeClient,
  namespace: string = SYSTEM_NAMESPACE,
  name: string = ACCESS_KEY_SECRET.name,
): Promise<string> {
  const existing = await readAccessKey(client, namespace, name);
  if (existing) return existing;
  const metadata = { name: namespace };
  const creation = client.create<KubeObject>(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata });
  // A pod needs no permission to create the namespace that it runs in.
  await ignoreReasons(creation, "AlreadyExists", "Forbidden");
  const secret: Secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name },
    type: "Opaque",
    data: { [FIELD]: Buffer.from(randomBytes(32).toString("hex")).toString("base64") },
  };
  await ignoreReasons(client.create<Secret>(SECRETS, secret), "AlreadyExists");
  const created = await readAccessKey(client, namespace, name);
  if (!created) {
    throw new Error(
      `Cannot read the key: Secret ${namespace}/${name} has no "${FIELD}"; delete it so that Convoy recreates it`,
    );
  }
  return created;
}

/** Returns a function that reads the access key and caches it for one minute. */
export function cacheAccessKey(
  client: KubeClient,
  now: () => number,
  namespace?: string,
): () => Promise<string | undefined> {
  let key: Promise<string | undefined> | undefined;
  let readAt = 0;
  return () => {
    if (key && now() - readAt < 60_000) return key;
    readAt = now();
    const reading = readAccessKey(client, namespace);
    key = reading;
    reading.catch(() => key = undefined);
    return reading;
  };
}

/**
 * Returns the secret key for configuration digests, and creates the key if needed. A configuration digest is a hash of
 * a workload's ConfigMap and Secret data. Convoy writes it to the Pod template, so that a change of the data restarts
 * the workload.
 */
export function ensureDigestKey(
  { client, options }: { client: KubeClient; options?: { systemNamespace?: string | undefined } },
): Promise<string> {
  return ensureAccessKey(client, options?.systemNamespace, "convoy-config-digests");
}
