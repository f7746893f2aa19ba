/** Resolves a ReleaseSet to its Releases, for its own controller, for previews and for the deletion limit of a parent. @module */
export { type DesiredRelease, readClusterFacts, ResolvedReleaseSet } from "./desired.ts";
export { type HubChange, HubChanges, type HubDeps, type HubView, viewHub } from "./hub_view.ts";
export { ResolutionCache, resolveSet, type SetResolution } from "./resolve_set.ts";
export { mayUseCluster } from "./usable_cluster.ts";
export { findUsableSource } from "./usable_source.ts";
export * from "./source_pins.ts";
export { loadRevision, type PinnedRelease, SetRevision } from "./revision.ts";
export { findListingFailure, type PullRequestSelection } from "./pull_requests.ts";
export { type Item } from "./items.ts";
