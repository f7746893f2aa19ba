/**
 * The Kubernetes client: typed requests, informers, discovery and kubeconfig files. A client sends its requests through
 * a `Transport`, so the same code reaches a cluster over HTTP or Convoy's API server in the same process.
 *
 * @example Read an object that may not exist. For a real cluster, use `kubeconfigFileTransport`.
 * ```ts
 * import assert from "node:assert/strict";
 * import { createKubeClient, hasReason } from "./mod.ts";
 *
 * const PODS = { group: "", version: "v1", plural: "pods", kind: "Pod", namespaced: true };
 * const stored = { apiVersion: "v1", kind: "Pod", metadata: { namespace: "shop", name: "web" } };
 * const details = { kind: "pods", name: "db" };
 * const notFound = { apiVersion: "v1", kind: "Status", status: "Failure", reason: "NotFound", code: 404, details };
 * const client = createKubeClient({
 *   async request({ path }) {
 *     const [status, body] = path === "/api/v1/namespaces/shop/pods/web" ? [200, stored] : [404, notFound];
 *     return { status, headers: {}, text: async () => JSON.stringify(body), async *lines() {} };
 *   },
 *   close() {},
 * });
 *
 * assert.deepEqual(await client.get(PODS, { namespace: "shop", name: "web" }), stored);
 * await assert.rejects(client.get(PODS, { namespace: "shop", name: "db" }), (error) => hasReason(error, "NotFound"));
 * ```
 *
 * @module
 */
export * from "./contract.ts";
export * from "./types.ts";
export * from "./status.ts";
export { describeRejectedWrite, trackWrite } from "./rejected_write.ts";
export * from "./kube_messages.ts";
export { createKubeClient, type KubeClientOptions } from "./client.ts";
export { type Credential, httpTransport, type HttpTransportOptions } from "./http/transport_http.ts";
export { createInformer, type InformerOptions, type StartableInformer } from "./informer/informer.ts";
export { InformerCache } from "./informer/informer_cache.ts";
export { createInformerFactory, type InformerFactoryOptions } from "./informer/informer_factory.ts";
export { ServerChangedError } from "./informer/reflector.ts";
export { deepFreeze, dropManagedFields } from "./informer/store.ts";
export { listenForRequests } from "./request_listener.ts";
export { RateLimiter } from "./rate_limit.ts";
export type { ClusterEntry } from "./kubeconfig/exec_plugin.ts";
export { inClusterTransport, kubeconfigFileTransport, kubeconfigTransport } from "./kubeconfig/connect.ts";
export { parseKubeconfig } from "./kubeconfig/kubeconfig.ts";
export { KubeconfigError, parseKubeconfigDocument } from "./kubeconfig/kubeconfig_document.ts";
export { ResponseLimitError, TARGET_LIMITS } from "./http/response_limits.ts";
export { parseErrorResponse, readErrorBody } from "./http/response.ts";
export { DISCOVERY_CHANGED } from "./http/verify_origin.ts";
export { createRestMapper, DiscoveryError, type RestMapper } from "./discovery.ts";
export { collectionPath, listQuery, METADATA_ONLY, objectPath } from "./paths.ts";
export { orAbort } from "./abort.ts";
export { streamLines } from "./http/lines.ts";
export { credentialExpiry } from "./kubeconfig/credential_expiry.ts";
