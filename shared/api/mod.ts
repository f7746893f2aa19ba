/** Schemas, types and pure helpers for the kinds of the `convoy.kumodo.io` API group. @module */
export * from "./resources.ts";
export { EVENTS } from "../kube/controller/mod.ts";
export * from "./kinds/types.ts";
export { durationMs, parseDuration } from "./durations.ts";
export { VARIABLE_NAME } from "./schema/rules.ts";
export { goesToHub, HUB_CLUSTER, isHubOnly } from "./hub_cluster.ts";
export { HUB_SERVICE_ACCOUNT, RELEASE_SCOPE_KINDS } from "./kinds/hub.ts";
export { type ReleaseSpec, releaseSpec } from "./kinds/release.ts";
export {
  CONVERTED_LIMITS,
  type ConvertedFrom,
  type ConvertSettings,
  findSwitchTime,
  isSwitchWanted,
  type KindDifference,
  type SwitchBlocker,
} from "./kinds/release_conversion.ts";
export { formatOrigin } from "./state/mod.ts";
export {
  type HealthState,
  type ObservedVersions,
  type ReleaseStatus,
  releaseStatus,
  type ReleaseVersion,
} from "./kinds/release_status.ts";
export { ENVIRONMENT_PIN_ERROR, type ReleaseSetSpec, releaseSetSpec } from "./kinds/release_set.ts";
export type { CheckStatus, StepCheck } from "./kinds/release_set_check.ts";
export * from "./kinds/release_set_status.ts";
export { type HookRecord, type InventoryEntry, releaseInventoryFields } from "./kinds/release_inventory.ts";
export { clusterSpec, type ClusterStatus, clusterStatus } from "./kinds/cluster.ts";
export * from "./queries/rate_limit.ts";
export type { PinnedArtifact, PinnedInputs } from "./kinds/pinned_inputs.ts";
export {
  addPruneRequest,
  hasPruneRequest,
  PRUNE_CONFIRMED,
  PRUNE_REQUESTS,
  type PruneRequest,
  pruneToken,
} from "./requests/prune.ts";
export * from "./requests/restore.ts";
export { isCatchingUp } from "./queries/catching_up.ts";
export { renderSpec } from "./kinds/render.ts";
export * from "./kinds/sources.ts";
export {
  type GitHostType,
  MAX_PULL_REQUESTS,
  type PullRequest,
  type PullRequestsSpec,
  type PullRequestsStatus,
  type RemovedPullRequest,
} from "./kinds/pull_requests.ts";
export * from "./queries/environments.ts";
export * from "./queries/pull_requests.ts";
export * from "./queries/requested_artifact.ts";
export * from "./queries/references.ts";
export * from "./queries/same_ref.ts";
export * from "./queries/source_uses.ts";
export * from "./queries/images.ts";
export type { FollowedImage } from "./kinds/release_images.ts";
export * from "./kinds/grant.ts";
export * from "./grants/grant_rules.ts";
export * from "./grants/grant_cache.ts";
export * from "./kinds/notification.ts";
export * from "./requests/fetch_request.ts";
export * from "./queries/active_render.ts";
export * from "./queries/set_renders.ts";
export * from "./queries/deleted_sets.ts";
export * from "./queries/deletion.ts";
export * from "./queries/remediation.ts";
export { toOpenApi } from "./schema/openapi.ts";
export { requireConvoyApi } from "./require_api.ts";
export type { IgnoreRule } from "./kinds/ignore_rule.ts";
export { matchesLabels } from "./queries/labels.ts";
export * from "./kinds/health_rule.ts";
export * from "./queries/monitored_entries.ts";
export * from "./queries/revision.ts";
export * from "./requests/sync_approval.ts";
export * from "./buckets.ts";
export * from "./kinds/plan.ts";
export * from "./entry_values.ts";
export * from "./entry_references.ts";
