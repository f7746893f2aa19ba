/** Reads the cluster on which Argo CD or Flux runs. It sends only GET requests. @module */
import { isStoppedChild, withoutStop } from "./without_stop.ts";
import { type Cluster, CONFIG_MAPS, NAMESPACES, SECRETS } from "../../shared/api/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { getObjectKey } from "../../shared/convert/objects.ts";
import {
  apiVersionOf,
  createRestMapper,
  ignoreForbidden,
  ignoreNotFound,
  type KubeClient,
  KubeconfigError,
  StatusError,
} from "../../shared/kube/client/mod.ts";
import { findTargetContext, guessTargetContext } from "../cluster/context.ts";
import { type ApiConnection, createClient } from "../common/connect.ts";
import { loadKubeconfig } from "../common/kubeconfig.ts";
import { listAll } from "../common/list_all.ts";
import {
  ClusterAccessError,
  connectAsCluster,
  isAccessError,
  type TargetConnection,
  type TargetOptions,
} from "../target/connection.ts";
import type { ClusterObjects, FollowedTool } from "./entry.ts";

/** Connects with the user's own kubeconfig. @throws Error if that leads to another cluster than the Cluster */
export async function connectAsUser(
  options: TargetOptions,
  clock: Clock,
  cluster?: Cluster,
): Promise<TargetConnection> {
  const { targetContext, targetKubeconfig } = options;
  const config =
    await (targetContext ? findTargetContext(targetContext, options) : loadKubeconfig([targetKubeconfig!]));
  const client = createClient(config, clock);
  try {
    const expected = cluster?.status?.clusterID;
    const found = expected && (await ignoreForbidden(client.get(NAMESPACES, { name: "kube-system" })))?.metadata.uid;
    if (!found || found === expected) return { client, close: client.close };
    const subject = targetContext ? `context "${targetContext}"` : targetKubeconfig;
    throw new Error(`Cannot use ${subject}: it does not point to Cluster "${cluster!.metadata.name}"`);
  } catch (error) {
    client.close();
    throw error;
  }
}

/** Uses the flags, or else the Cluster's credentials, or else the context of its name. @throws ClusterAccessError */
export async function connectToTool(
  api: ApiConnection,
  cluster: Cluster | undefined,
  options: TargetOptions,
): Promise<TargetConnection> {
  if (options.targetContext || options.targetKubeconfig) return await connectAsUser(options, api.clock, cluster);
  if (!cluster) throw new ClusterAccessError("you may not read the Cluster");
  try {
    return await connectAsCluster(api, cluster);
  } catch (error) {
    if (!isAccessError(error) && !(error instanceof KubeconfigError)) throw error;
    return await guessTargetContext({ name: cluster.metadata.name, server: undefined }, options)
      .then((targetContext) => connectAsUser({ ...options, targetContext }, api.clock, cluster))
      .catch(() => Promise.reject(new ClusterAccessError(error.message, { cause: error })));
  }
}

/** A kind that is not installed has no objects. @throws TransportError */
export async function readToolObjects(client: KubeClient, tool: FollowedTool, clock: Clock): Promise<ClusterObjects> {
  const mapper = createRestMapper(client, { clock });
  const objects: JsonObject[] = [];
  const stopped = new Set<string>();
  const unreadable = new Map<string, string>();
  const record = (subject: string) => (error: unknown): undefined => {
    if (!(error instanceof StatusError) || error.code !== 403) throw error;
    unreadable.set(subject, error.message);
  };
  for (const kind of tool.kinds) {
    const resource = await mapper.resourceFor(kind);
    if (!resource) continue;
    const items = await Array.fromAsync(listAll(client, resource, kind.selector ?? {})).catch(record(kind.kind));
    const type = { apiVersion: apiVersionOf(resource), kind: resource.kind };
    for (const item of items ?? []) {
      if (item.metadata.deletionTimestamp) continue;
      const live = { ...item, ...type } as unknown as JsonObject;
      if (isStoppedChild(live)) stopped.add(getObjectKey(live));
      objects.push(withoutStop(live));
    }
  }
  const references = (tool.listReferences?.(objects) ?? []).filter(({ name }) => name);
  for (const [key, target] of new Map(references.map((one) => [`${one.kind} ${one.namespace}/${one.name}`, one]))) {
    const resource = target.kind === "Secret" ? SECRETS : CONFIG_MAPS;
    const object = await ignoreNotFound(client.get(resource, target)).catch(record(key));
    if (object) objects.push(object as unknown as JsonObject);
  }
  return { objects, unreadable, stopped };
}
