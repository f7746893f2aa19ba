/** Helpers that several controllers share. @module */
export { createPruner, pruneDownloads } from "./artifact_pruner.ts";
export { exportConditions, exportReleaseConditions } from "./condition_metrics.ts";
export { describeRequestError, getAllowedHosts } from "./outgoing.ts";
export { haveRelisted, RELIST_POLL_MS } from "./relisted.ts";
export { updateStatus } from "./requests.ts";
export { type RoleControllerOptions, runRoleController } from "./role_controller.ts";
export { parseSecretHeaders, readServiceHeaders } from "./headers.ts";
