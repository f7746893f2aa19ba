/** The role contract and the runner that starts roles. @module */
export * from "./role.ts";
export { runRoles } from "./run_roles.ts";
export { API_CONNECTION, API_MAX_IN_FLIGHT, API_TIMEOUT_MS, createApiClient, separateLeases } from "./api_client.ts";
export { IDENTITIES, resolveIdentity, TOKEN_IDENTITIES } from "./identities.ts";
export { Readiness } from "./readiness.ts";
export { listShards } from "./shard/assignment.ts";
export { ShardCaches } from "./shard/caches.ts";
export * from "./inspect/contract.ts";
export * from "./inspect/keys.ts";
export * from "./inspect/lease.ts";
export { NamespaceLimits } from "./namespace_limits.ts";
export { describeQuota, findQuota, type Quota, QUOTA_CAUSE, QUOTAS } from "./quota.ts";
