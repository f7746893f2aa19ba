/** Code shared by the source roles: scheduling, Secrets, status writes, pruning and the registry reconciler. @module */
export { runSourceController, type SourceRole } from "./source_controller.ts";
export * from "../../common/remote/mod.ts";
export { requestedAt, watchFetchRequests } from "./fetch_requests.ts";
export type { ArtifactEntry } from "./registry_cache.ts";
export {
  type FetchedArtifact,
  type ImageSelector,
  type PreviousArtifact,
  type RegistrySession,
  type SourceDeps,
  toStatusFields,
} from "./registry_reconciler.ts";
export { registryRole } from "./registry_role.ts";
export { type SyncRequest, SyncRequests, withHandledRequests } from "./sync_requests.ts";
export { nextFetchDelay, reportProgress, withTimeLimit } from "./timing.ts";
export type { ArtifactRequest } from "./artifact_requests.ts";
export { cleanWorkDir, newWorkPath } from "./work_dir.ts";
export { DependencyReports } from "./dependency_reports.ts";
export { SourceStatusWriter } from "./status_writer.ts";
export { restoreArtifact } from "./restore.ts";
export { followSourceGrants, type MayUseSource } from "./source_grants.ts";
