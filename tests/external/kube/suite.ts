/** Provides the Kubernetes cluster that a test of the kube suite runs against. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { getItems } from "../../../shared/base/json_fields/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  kubeconfigFileTransport,
  type KubeObject,
} from "../../../shared/kube/client/mod.ts";
import { trackLeftovers } from "../../support/cluster/leftovers.ts";
import { startLocalNode } from "../../support/node/local_node.ts";
import { podClusterSkipReason, useExistingNode } from "../../support/node/pod_cluster.ts";
import { startControlPlane } from "./control_plane.ts";
import { loadWorkloadImages } from "./images.ts";

/** The variable with the kubeconfig of the cluster that the files of one worker use in turn. */
export const WORKER_KUBECONFIG = "CONVOY_WORKER_KUBECONFIG";

const USES_LOCAL_NODE = Deno.env.get("CONVOY_REAL_PODS") === "1";

/** Whether the suite runs on the cluster in `KUBECONFIG` or on a local node, instead of starting control planes. */
export const IS_CLUSTER_SUPPLIED: boolean = !!Deno.env.get("KUBECONFIG") || USES_LOCAL_NODE;

/** A connection to a Kubernetes cluster. Disposing it removes the test's objects, or the cluster if the test started it. */
export interface RealCluster extends AsyncDisposable {
  kubeconfig: string;
  /** Text of the kubeconfig file. */
  kubeconfigText: string;
  client: KubeClient;
}

type TestFunction = (t: Deno.TestContext) => Promise<void>;

/** Defines tests and steps that are skipped on a supplied cluster, with the reason in their name. */
class Requirement {
  constructor(private readonly need: string) {}

  test(name: string, fn: TestFunction): void {
    Deno.test({ ...this.options(name), fn });
  }

  step(t: Deno.TestContext, name: string, fn: TestFunction): Promise<boolean> {
    return t.step({ ...this.options(name), fn });
  }

  options(name: string, ignore = false): { name: string; ignore: boolean } {
    return IS_CLUSTER_SUPPLIED ? { name: `${name} (skipped: needs ${this.need})`, ignore: true } : { name, ignore };
  }
}

export const ownControlPlane: Requirement = new Requirement("its own control plane");
export const simulatedPods: Requirement = new Requirement("simulated Pods");

/**
 * Connects to the worker's cluster. Outside the test runner, it provides one first.
 * @param options.changes Set by a test that changes nodes, or registers webhooks or APIServices. It gets its own cluster,
 * unless one is supplied. Where possible, extensions get a local node, whose network contains the Service addresses.
 */
export async function realCluster(options: { changes?: "nodes" | "extensions" } = {}): Promise<RealCluster> {
  await using stack = new AsyncDisposableStack();
  const shared = options.changes && !IS_CLUSTER_SUPPLIED ? undefined : Deno.env.get(WORKER_KUBECONFIG);
  const kubeconfig = shared ?? await provideCluster(stack, options.changes === "extensions" && !podClusterSkipReason());
  const kubeconfigText = await Deno.readTextFile(kubeconfig);
  const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(kubeconfig)), (client) => client.close());
  if (shared || Deno.env.get("KUBECONFIG")) stack.use(await trackLeftovers(client));
  const started = stack.move();
  return { kubeconfig, kubeconfigText, client, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

/** Returns the kubeconfig of a cluster on which the scenarios' Pods can start. `stack` stops a cluster that was started. */
export async function provideCluster(stack: AsyncDisposableStack, needsNode = false): Promise<string> {
  if (!IS_CLUSTER_SUPPLIED && !needsNode) {
    return stack.adopt(await startControlPlane(), (plane) => plane.stop()).kubeconfig;
  }
  const kubeconfig = Deno.env.get("KUBECONFIG");
  if (kubeconfig && await hasSimulatedPods(kubeconfig)) return kubeconfig;
  const node = stack.use(kubeconfig ? await useExistingNode(kubeconfig) : await startLocalNode());
  await loadWorkloadImages(node);
  return node.kubeconfig;
}

/** Returns the name of a node that accepts Pods. */
export async function findNodeName(client: KubeClient): Promise<string> {
  const node = (await listNodes(client)).find(({ spec }) => !spec.taints?.length);
  if (!node) throw new Error("Cannot place a Pod: the cluster has no node without taints");
  return node.metadata.name;
}

type Node = KubeObject & { spec: { taints?: unknown[] } };

async function listNodes(client: KubeClient): Promise<Node[]> {
  return (await client.raw<{ items: Node[] }>({ method: "GET", path: "/api/v1/nodes" })).items;
}

async function hasSimulatedPods(kubeconfig: string): Promise<boolean> {
  const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
  const nodes = await listNodes(client).finally(() => client.close());
  return nodes.length > 0 && nodes.every(({ metadata }) => metadata.annotations?.["kwok.x-k8s.io/node"] === "fake");
}

/** Returns one kubeconfig with a context for each file. */
export function mergeKubeconfigs(files: Record<string, string>): JsonObject {
  const rename = (list: string): JsonObject[] =>
    Object.entries(files).map(([name, file]) => ({
      ...getItems(parseYaml(Deno.readTextFileSync(file)).value, list)[0],
      name,
    }));
  const contexts = Object.keys(files).map((name) => ({ name, context: { cluster: name, user: name } }));
  return { "current-context": "staging", clusters: rename("clusters"), users: rename("users"), contexts };
}
