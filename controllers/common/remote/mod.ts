/** What sources, Notifications and checks need to reach a user's server: credentials, host limits and failures. @module */
export { connectionFailure } from "./connection_failure.ts";
export { formatAuthorization, type Login, readApiLogin, readLogin, readTls, type TlsSettings } from "./credentials.ts";
export * from "./failure.ts";
export { getHostLimit, limitHosts, withHostLimit } from "./host_limits.ts";
export { readSecret, SecretValues } from "./secret.ts";
