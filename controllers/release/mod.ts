/** The Release controller: role `release`. @module */
export { releaseRole } from "./controller.ts";
export { withClusterSecrets } from "./render/cluster_secrets.ts";
export { ValuesReader } from "./render/values.ts";
export { Blocked } from "./common/blocked.ts";
export { addCharts } from "./render/charts.ts";
export { previewRollout } from "./preview/preview_rollout.ts";
export { createInstallRenderer } from "./install_renderer.ts";
