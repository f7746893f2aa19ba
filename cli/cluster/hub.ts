/** The Cluster and its kubeconfig Secret on the hub, which is the API server that serves Convoy's kinds. @module */
import { Buffer } from "node:buffer";
import { type Cluster, CLUSTERS, type Secret, SECRETS, SYNC_REQUESTED_AT } from "../../shared/api/mod.ts";
import { isReadOnly, READ_ONLY } from "../../shared/api/state/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { toYaml } from "../../shared/base/yaml/mod.ts";
import {
  type ClusterEntry,
  type Condition,
  keyOf,
  type KubeClient,
  type ObjectMeta,
  parseKubeconfig,
} from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { poll } from "../wait/poll.ts";
import { type Change, type ClusterKey, getOwned, ownerLabels, planWrite } from "./changes.ts";
import type { ConnectionOverrides } from "./context.ts";

/** Identifies the target of a Secret even if the hub has never reached it. */
export const CLUSTER_ID = "convoy.kumodo.io/cluster-id";
/** These flags are stored under their own keys in the Secret, so that a later run without them keeps their values. */
const OVERRIDES = ["server", "tlsServerName", "proxyUrl"] as const;

export interface HubState {
  key: ClusterKey;
  cluster: Cluster | undefined;
  secret: Secret | undefined;
  otherClusters: Cluster[];
}

export interface Registration {
  clusterId: string;
  entry: ClusterEntry;
  overrides: ConnectionOverrides;
  labels: Record<string, string>;
  /** The kubeconfig context of the cluster that is being added. Set only with `--read-only`. */
  readOnlyContext?: string | undefined;
}

export function secretMetadata(key: ClusterKey): ObjectMeta {
  return { namespace: key.namespace, name: `${key.name}-kubeconfig`, labels: ownerLabels(key) };
}

/** @throws Error if the server is not a hub, or if the name is taken by objects that the command must not change */
export async function readHub(client: KubeClient, key: ClusterKey): Promise<HubState> {
  const list = await client.list<Cluster>(CLUSTERS, { namespace: key.namespace }).catch((cause) => {
    throw new Error(`${cause.message}. To select another hub, use --context or --kubeconfig`, { cause });
  });
  const cluster = list.items.find(({ metadata }) => metadata.name === key.name);
  const metadata = secretMetadata(key);
  if (cluster?.metadata.deletionTimestamp) {
    throw new Error(`Cluster ${keyOf(cluster)} is being deleted; wait for the deletion, or use another --name`);
  }
  const ref = cluster?.spec.kubeconfigSecretRef;
  if (cluster && (ref?.name !== metadata.name || ref.key !== "kubeconfig")) {
    throw new Error(
      `Cluster ${keyOf(cluster)} exists with credentials that this command does not manage; use another --name`,
    );
  }
  const secret = await getOwned<Secret>(client, SECRETS, metadata);
  return { key, cluster, secret, otherClusters: list.items.filter((other) => other !== cluster) };
}

/** Returns the overrides in `flags`, completed with those of earlier runs. */
export function mergeOverrides({ secret }: HubState, flags: ConnectionOverrides): ConnectionOverrides {
  const overrides: ConnectionOverrides = {};
  for (const name of OVERRIDES) {
    const stored = secret?.data?.[name];
    const value = flags[name] ?? (stored && Buffer.from(stored, "base64").toString());
    if (value !== undefined) overrides[name] = value;
  }
  return overrides;
}

/** Describes the conflict if the name belongs to a different cluster. The status is newer than the Secret's annotation. */
export function describeOtherCluster({ key, cluster, secret }: HubState, clusterId: string): string | undefined {
  const knownId = cluster?.status?.clusterID ?? secret?.metadata.annotations?.[CLUSTER_ID];
  if (!knownId || knownId === clusterId) return undefined;
  const subject = cluster ? `Cluster ${keyOf(cluster)}` : `Secret ${keyOf({ metadata: secretMetadata(key) })}`;
  return `${subject} points to a different cluster (ID ${knownId}, but the context has ID ${clusterId})`;
}

/** Returns the changes to the hub. */
export function planHub(client: KubeClient, hub: HubState, registration: Registration, token: string): Change[] {
  const { key, cluster, secret } = hub;
  const { clusterId, entry, overrides, labels, readOnlyContext } = registration;
  const annotations = (readOnlyContext || isReadOnly(cluster)) && { [READ_ONLY]: readOnlyContext ?? null as never };
  const metadata = { ...secretMetadata(key), annotations: { [CLUSTER_ID]: clusterId } };
  const kubeconfig = toYaml({
    apiVersion: "v1",
    kind: "Config",
    "current-context": key.name,
    contexts: [{ name: key.name, context: { cluster: key.name, user: "convoy" } }],
    clusters: [{ name: key.name, cluster: entry }],
    users: [{ name: "convoy", user: { token } }],
  });
  parseKubeconfig(kubeconfig, { label: `Secret ${keyOf({ metadata })} with this --server and --proxy-url` });
  const data = Object.fromEntries(
    Object.entries({ kubeconfig, ...overrides }).map(([name, text]) => [name, Buffer.from(text).toString("base64")]),
  );
  return [
    planWrite(client, SECRETS, { metadata, data }, secret),
    planWrite(client, CLUSTERS, {
      metadata: { ...key, ...(Object.keys(labels).length > 0 ? { labels } : {}), ...annotations && { annotations } },
      spec: { kubeconfigSecretRef: { name: metadata.name } },
    }, cluster),
  ];
}

/** Waits for the Cluster controller to probe the target with the current Secret. Returns the Reachable condition. */
export async function waitForProbe(
  client: KubeClient,
  { key }: HubState,
  timeoutMs: number,
  clock: Clock,
): Promise<Condition> {
  // The status of an existing Cluster may describe its previous Secret, so request a new probe.
  // The request also starts a search for untracked objects.
  const body = { metadata: { annotations: { [SYNC_REQUESTED_AT]: new Date(clock.now()).toISOString() } } };
  await client.patch(CLUSTERS, key, { type: "merge", body });
  return await poll<Condition>(async (signal) => {
    const { metadata, status } = await client.get<Cluster>(CLUSTERS, key, { signal });
    const reachable = findCondition(status?.conditions, "Reachable");
    return reachable && status?.handledSyncRequest === metadata.annotations?.[SYNC_REQUESTED_AT]
      ? { done: reachable }
      : { pending: "check that Convoy's controller manager is running, then run this command again" };
  }, {
    clock,
    timeoutMs,
    timeoutMessage: `Cluster ${keyOf({ metadata: key })} was saved, but its connection was not checked`,
  });
}

/** Suggests a fix for a failed probe. */
export function explainFailure({ reason, message }: Condition, entry: ClusterEntry): string {
  const { server } = entry;
  if (reason === "Suspended") return "Unset spec.suspend of the Cluster.";
  if (reason === "CredentialsRefused") {
    return `${server} may be another cluster, or a proxy that rejects ServiceAccount tokens. ` +
      "Pass the address of the target's API server with --server.";
  }
  if (reason !== "Unreachable") return "Check the Cluster's Secret.";
  const hints = /cert/i.test(message)
    ? ["If the certificate is for another name, pass it with --tls-server-name."]
    : [];
  if (entry["proxy-url"]) {
    return [...hints, "Check that the proxy or tunnel is running, and that it may connect to --server."].join(" ");
  }
  if (/^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(new URL(server).hostname)) {
    hints.push(`${server} is a loopback address, which refers to the hub's own pod or machine.`);
  }
  return [...hints, "Pass an address that the hub can reach with --server, or a proxy or tunnel with --proxy-url."]
    .join(" ");
}
