/** Outgoing connections: trust roots, proxies, timeouts, Retry-After and response size limits. @module */
export { ConnectionAgent, LibraryAgent } from "./agent.ts";
export { formatByteLimit, hasMoreValues, limitBytes, parseLimitedJson, ResponseTooLargeError } from "./body.ts";
export { type ConnectOptions, NetworkTimeoutError, openSocket } from "./connect.ts";
export { normalizeGitUrl } from "./git_url.ts";
export { HostAllowlist } from "./host_allowlist.ts";
export {
  HostDeniedError,
  HostPolicy,
  isPublicAddress,
  parseHostRule,
  resolveName,
  type Resolver,
} from "./host_policy.ts";
export { type PolicyProxy, startPolicyProxy } from "./policy_proxy.ts";
export { bypassesProxy, type Environment, parseProxyUrl, ProxyError, proxyFromEnvironment } from "./proxy.ts";
export { type HttpResponse, type RequestOptions, sendRequest } from "./request.ts";
export { MAX_RETRY_AFTER_MS, parseRetryAfter } from "./retry_after.ts";
export { HttpSession, type SessionOptions, type SessionRequest } from "./session.ts";
export { findCertFileProblem, systemRoots, validCertificates } from "./trust.ts";
