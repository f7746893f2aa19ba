/** Helpers that several controllers share. @module */
export { createPruner, pruneDownloads } from "./artifact_pruner.ts";
export { exportConditions, exportReleaseConditions } from "./condition_metrics.ts";
export { getRelease } from "./get_release.ts";
export { sha256, sortByKey } from "./keys.ts";
export { type LabeledObject, listLabeled } from "./list_labeled.ts";
export { releaseName, setLabel, truncateName } from "./names.ts";
export { describeRequestError, getAllowedHosts } from "./outgoing.ts";
export { haveRelisted, RELIST_POLL_MS } from "./relisted.ts";
export { updateStatus } from "./requests.ts";
export { type RoleControllerOptions, runRoleController } from "./role_controller.ts";
export {
  createManifestFinder,
  findWaveAnnotation,
  getWave,
  isKnownApplied,
  type LastManifests,
  loadLastManifests,
  loadStoredObjects,
} from "./manifests.ts";
