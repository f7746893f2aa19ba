/** Connects the CLI to a Release's target cluster. @module */
import { API_SERVICES, type Cluster, CLUSTERS, getClusterRef, type Release } from "../../shared/api/mod.ts";
import { silentLogger } from "../../shared/base/runtime/mod.ts";
import { connectToCluster, TargetError } from "../../shared/cluster/target/mod.ts";
import {
  ignoreNotFound,
  type KubeClient,
  KubeconfigError,
  kubeconfigTransport,
  StatusError,
  TransportError,
} from "../../shared/kube/client/mod.ts";
import { findTargetContext } from "../cluster/context.ts";
import { type ApiConnection, createClient } from "../common/connect.ts";
import { loadKubeconfig } from "../common/kubeconfig.ts";

export class ClusterAccessError extends Error {
  override readonly name = "ClusterAccessError";
}

/** A connection that the caller must close. */
export interface TargetConnection {
  client: KubeClient;
  close(): void;
}

export interface TargetOptions {
  kubeconfig?: string;
  targetContext?: string;
  targetKubeconfig?: string;
}

/** Connects with the user's own kubeconfig if the options select one, or else as the Cluster specifies. */
export async function connectToTarget(
  api: ApiConnection,
  release: Release,
  options: TargetOptions,
): Promise<TargetConnection> {
  const { targetContext, targetKubeconfig } = options;
  if (!targetContext && !targetKubeconfig) {
    return await withClusterAccess(release, async () => {
      return await connectAsCluster(api, await api.client.get<Cluster>(CLUSTERS, getClusterRef(release)));
    });
  }
  const config =
    await (targetContext ? findTargetContext(targetContext, options) : loadKubeconfig([targetKubeconfig!]));
  const client = createClient(config, api.clock);
  return await withClusterAccess(release, () => probe({ client, close: client.close }));
}

/** Connects with a Cluster's kubeconfig, whose Secret the user must be allowed to read. */
export async function connectAsCluster(
  api: ApiConnection,
  cluster: Cluster,
  signal?: AbortSignal,
): Promise<TargetConnection> {
  // Only a kube-apiserver serves APIServices, so the user is already connected to the cluster that hosts Convoy.
  if (
    cluster.spec.inCluster &&
    await ignoreNotFound(api.client.raw({ method: "GET", path: `/apis/${API_SERVICES.group}` }))
  ) {
    return { client: api.client, close() {} };
  }
  const { client } = await connectToCluster(cluster, undefined, {
    client: api.client,
    clock: api.clock,
    logger: silentLogger,
    // The kubeconfig is untrusted, so it must not run programs or read files on the user's machine.
    connect: (text, label) => kubeconfigTransport(text, { label, allowExec: false, clock: api.clock }),
    connectInCluster() {
      throw new KubeconfigError("spec.inCluster credentials are available only inside the cluster");
    },
  });
  return await probe({ client, close: client.close }, signal);
}

/** Converts the errors of connecting to a ClusterAccessError. */
export async function withClusterAccess<T>(release: Release, connect: () => Promise<T>): Promise<T> {
  try {
    return await connect();
  } catch (error) {
    if (!(error instanceof TargetError || error instanceof StatusError || error instanceof TransportError)) throw error;
    const message = `Cluster ${release.spec.cluster.name} cannot be read from here: ${error.message}`;
    throw new ClusterAccessError(message, { cause: error });
  }
}

/** Whether the error means that a server has rejected a request or cannot be reached. */
export function isAccessError(error: unknown): error is Error {
  return [ClusterAccessError, StatusError, TargetError, TransportError].some((type) => error instanceof type);
}

/** Combines the reasons why a cluster can be read neither through the hub, which is the normal way, nor directly. */
export function addHubError(error: Error, hubError: Error, hint = ""): ClusterAccessError {
  const message = `${hubError.message.replace(/\.$/, "")}. Direct access failed too: ${error.message}${hint}`;
  return new ClusterAccessError(message, { cause: error });
}

async function probe(connection: TargetConnection, signal?: AbortSignal): Promise<TargetConnection> {
  try {
    await connection.client.raw({ method: "GET", path: "/version", ...(signal && { signal }) });
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}
