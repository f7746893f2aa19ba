/** Finds the credentials that `convoy cluster add` has created for a Cluster, and who else uses them. @module */
import { Buffer } from "node:buffer";
import { type Cluster, CLUSTERS, type Secret, SECRETS } from "../../shared/api/mod.ts";
import { hasReason, ignoreNotFound, keyOf, type KubeClient, parseKubeconfig } from "../../shared/kube/client/mod.ts";
import { listAll } from "../common/list_all.ts";
import { type ClusterKey, hasOwnerLabels } from "./changes.ts";
import { CLUSTER_ID, secretMetadata } from "./hub.ts";

/** The hub's Secret, and what it records about the target. */
export interface Credentials {
  secret: Secret;
  clusterId: string | undefined;
  server: string | undefined;
  token: string | undefined;
}

/** Returns undefined if `convoy cluster add` has created no Secret for a Cluster of this name. */
export async function readClusterCredentials(client: KubeClient, key: ClusterKey): Promise<Credentials | undefined> {
  const secret = await ignoreNotFound(client.get<Secret>(SECRETS, secretMetadata(key)));
  if (!secret || !hasOwnerLabels(secret, key)) return undefined;
  const text = decode(secret, "kubeconfig");
  const clusterId = secret.metadata.annotations?.[CLUSTER_ID];
  return { secret, clusterId, server: readServer(text), token: /\btoken"?: *["']?([^\s"',}]+)/.exec(text)?.[1] };
}

function readServer(kubeconfig: string): string | undefined {
  try {
    return parseKubeconfig(kubeconfig, { label: "the Cluster's Secret" }).server;
  } catch {
    return undefined;
  }
}

/**
 * Returns the other Clusters that reference the Secret or have a copy of its token. A Cluster that may point to the same
 * target counts if its Secret cannot be read.
 */
export async function findSharers(client: KubeClient, key: ClusterKey, credentials: Credentials): Promise<Cluster[]> {
  const { secret, clusterId, token } = credentials;
  const list = (scope: object): Promise<Cluster[]> => Array.fromAsync(listAll<Cluster>(client, CLUSTERS, scope));
  const clusters = await list({}).catch((error) => {
    if (!hasReason(error, "Forbidden")) throw error;
    return list({ namespace: key.namespace });
  });
  const sharers: Cluster[] = [];
  for (const cluster of clusters) {
    const { metadata: { namespace = "" }, spec: { kubeconfigSecretRef: ref }, status } = cluster;
    if (!ref || keyOf(cluster) === keyOf({ metadata: key })) continue;
    const isSameSecret = namespace === key.namespace && ref.name === secret.metadata.name;
    const mayBeSameTarget = !clusterId || (status?.clusterID ?? clusterId) === clusterId;
    const hasCopy = !isSameSecret && mayBeSameTarget && token !== undefined &&
      await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name: ref.name })).then(
        (other) => other !== undefined && decode(other, ref.key).includes(token),
        (error) => hasReason(error, "Forbidden") ? true : Promise.reject(error),
      );
    if (isSameSecret || hasCopy) sharers.push(cluster);
  }
  return sharers;
}

function decode(secret: Secret, key: string): string {
  return Buffer.from(secret.data?.[key] ?? "", "base64").toString();
}
