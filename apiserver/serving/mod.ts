/** The API server's TLS listener, its certificates and request authentication. @module */
export {
  type Authenticator,
  bearerToken,
  certificateAuthenticator,
  unionAuthenticator,
  withAuthenticatedGroup,
} from "./authenticate.ts";
export * from "./certificates.ts";
export { ClientDisconnected } from "./exchange.ts";
export { readFileIfExists, readRequiredFile, writeFileAtomic } from "./files.ts";
export { inspectCertificate, type KeyPair } from "./issue.ts";
export type { HttpsOptions, RejectedRequest, RequestLimiter } from "./options.ts";
export { type HttpsServer, isHealthOrVersion, serveHttps } from "./serve.ts";
export { servePlainHttp } from "./serve_plain.ts";
export { parseTokens, tokenAuthenticator, watchTokenFile } from "./token_file.ts";
export { decodeOrKeep, withImpersonation } from "./impersonate.ts";
export * from "./loopback.ts";
