/** The Release controller: role `release`. @module */
export { releaseRole } from "./controller.ts";
export { Blocked } from "./common/blocked.ts";
export { addCharts } from "./render/charts.ts";
export { previewRollout } from "./preview/preview_rollout.ts";
export { createInstallRenderer } from "./install_renderer.ts";
export { DELETION_POLICY_ANNOTATION, isOrphaned } from "./common/queries.ts";
export { isRestartable } from "./lifecycle/restart.ts";
export { listRemaining, previewUninstall } from "./preview/preview_uninstall.ts";
export { createPredictor } from "./plan/predictor.ts";
export { checkHubObjects } from "./gates/hub_objects.ts";
export { previewNamespaceRemoval } from "./lifecycle/namespace.ts";
export { readPeers } from "./preview/peers.ts";
