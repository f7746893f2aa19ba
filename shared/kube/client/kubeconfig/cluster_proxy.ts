/** Selects the proxy for a cluster whose kubeconfig has no `proxy-url`. @module */
import process from "node:process";
import { type Environment, proxyFromEnvironment } from "../../../base/net/mod.ts";

/** Names that only the DNS server of this pod's cluster resolves. */
const SERVICE_NAME = /^kubernetes(\.default)?$|\.svc(\.cluster\.local)?\.?$/;

/**
 * Returns the proxy that kubectl would use. In a pod, its own API server and Services are always reached directly,
 * because a proxy outside the cluster cannot reach them.
 * @throws ProxyError if the variable is invalid.
 */
export function selectClusterProxy(server: URL, env: Environment = process.env): URL | undefined {
  const host = env.KUBERNETES_SERVICE_HOST;
  const isInCluster = host && ([host, `[${host}]`].includes(server.hostname) || SERVICE_NAME.test(server.hostname));
  return isInCluster ? undefined : proxyFromEnvironment(server, env);
}
