/** Registers the cluster that Convoy runs in. @module */
import { API_VERSION } from "../../shared/api/mod.ts";
import type { ApiHandler } from "../generic/mod.ts";
import { sendLoopback } from "../serving/mod.ts";

/**
 * Creates the Cluster unless it exists, its namespace is terminating or a restore is unfinished.
 * @throws Error if the request is rejected
 */
export async function createLocalCluster(api: ApiHandler, namespace: string, name: string): Promise<void> {
  const cluster = { apiVersion: API_VERSION, kind: "Cluster", metadata: { name }, spec: { inCluster: true } };
  const { status, body } = await sendLoopback(
    api,
    "POST",
    `/apis/${API_VERSION}/namespaces/${namespace}/clusters`,
    cluster,
  );
  if ([201, 409, 503].includes(status) || String(body).includes("NamespaceTerminating")) return;
  throw new Error(`Cannot create Cluster ${namespace}/${name} (--local-cluster): ${JSON.parse(String(body)).message}`);
}
