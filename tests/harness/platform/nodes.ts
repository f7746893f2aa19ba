/** Adds nodes to a simulated cluster, and marks them as lost, as if their kubelets had stopped reporting. @module */
import { builtinResource } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";

export const NODES = builtinResource("", "nodes", "Node", false);

export async function addNode(client: KubeClient, name: string): Promise<void> {
  await client.apply(NODES, { apiVersion: "v1", kind: "Node", metadata: { name } }, { fieldManager: "kubelet" });
}

export async function setNodeLost(client: KubeClient, name: string, isLost: boolean): Promise<void> {
  const body = { status: { conditions: [{ type: "Ready", status: isLost ? "Unknown" : "True" }] } };
  await client.patch(NODES, { name }, { type: "merge", body }, { subresource: "status" });
}
