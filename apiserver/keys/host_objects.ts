/** Reads and writes the Secrets and the APIService that the API server maintains in the host cluster. @module */
import { Buffer } from "node:buffer";
import { API_SERVICES, type Secret, SECRETS } from "../../shared/api/mod.ts";
import { hasReason, ignoreNotFound, type KubeClient, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { Entries } from "./shared_keys.ts";

export interface Host {
  client: KubeClient;
  namespace: string;
  signal: AbortSignal;
}

const FIELD_MANAGER = "convoy-apiserver";
const MAX_ATTEMPTS = 10;

export interface SecretSnapshot {
  exists: boolean;
  entries: Entries;
  annotations: Entries;
  /**
   * Sets the given entries and annotations if they differ, and removes those that are undefined.
   * @throws StatusError if the Secret has changed since it was read
   */
  write(entries: Entries, annotations: Entries): Promise<void>;
}

export function describeSecret(host: Host, name: string): string {
  return `Secret ${host.namespace}/${name}`;
}

/** Calls `edit` with the current state of a Secret, and again whenever its write conflicts with another writer. */
export async function editSecret<T>(
  host: Host,
  name: string,
  edit: (secret: SecretSnapshot) => Promise<T>,
): Promise<T> {
  for (let attempt = 1;; attempt++) {
    try {
      return await edit(await readSecret(host, name));
    } catch (error) {
      const isConflict = hasReason(error, "Conflict", "AlreadyExists");
      if (isConflict && attempt < MAX_ATTEMPTS) continue;
      if (!hasReason(error, "Forbidden")) throw error;
      throw new Error(
        `Cannot maintain ${
          describeSecret(host, name)
        }: ${error.message}; the API server needs get, create and update on it`,
        { cause: error },
      );
    }
  }
}

async function readSecret({ client, namespace, signal }: Host, name: string): Promise<SecretSnapshot> {
  const live = await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name }, { signal }));
  const data = live?.data ?? {};
  const annotations = live?.metadata.annotations ?? {};
  return {
    exists: live !== undefined,
    entries: transcode(data, "base64", "utf8"),
    annotations,
    async write(entries, newAnnotations) {
      const newData = transcode(entries, "utf8", "base64");
      if (containsEntries(data, newData) && containsEntries(annotations, newAnnotations)) return;
      const secret: Secret = {
        ...live,
        apiVersion: "v1",
        kind: "Secret",
        metadata: { ...live?.metadata, namespace, name, annotations: mergeEntries(annotations, newAnnotations) },
        data: mergeEntries(data, newData),
      };
      await client[live ? "update" : "create"](SECRETS, secret, { fieldManager: FIELD_MANAGER, signal });
    },
  };
}

/** Sets the caBundle of an APIService, if the APIService exists. */
export async function syncCaBundle({ client, signal }: Host, name: string, caPem: string): Promise<void> {
  const live = await ignoreNotFound(
    client.get<KubeObject & { spec: { caBundle?: string } }>(API_SERVICES, { name }, { signal }),
  );
  const caBundle = Buffer.from(caPem).toString("base64");
  if (!live || live.spec.caBundle === caBundle) return;
  // Kubernetes rejects a caBundle together with insecureSkipTLSVerify.
  const body = { spec: { caBundle, insecureSkipTLSVerify: null } };
  await ignoreNotFound(
    client.patch(API_SERVICES, { name }, { type: "merge", body }, { fieldManager: FIELD_MANAGER, signal }),
  );
}

function transcode(entries: Entries, from: "utf8" | "base64", to: "utf8" | "base64"): Entries {
  return Object.fromEntries(
    Object.entries(entries).map(([key, text]) => [key, text && Buffer.from(text, from).toString(to)]),
  );
}

export function containsEntries(current: Entries, desired: Entries): boolean {
  return Object.entries(desired).every(([key, value]) => current[key] === value);
}

function mergeEntries(current: Entries, desired: Entries): Record<string, string> {
  const merged = Object.entries({ ...current, ...desired });
  return Object.fromEntries(merged.filter((entry): entry is [string, string] => entry[1] !== undefined));
}
