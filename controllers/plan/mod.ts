/** Predicts what a change to a Git repository would do to every cluster: role `plan`. @module */
export { createPlanRole } from "./role.ts";
export { computePlan, LIMITS } from "./engine/mod.ts";
export { createEmptyClient, createOfflineTarget, toTargets } from "./predict/offline/offline_target.ts";
export { excuseExistingFailure } from "./predict/existing_failures.ts";
export { applyExclusion } from "./predict/unrendered.ts";
export { Predictor, type PredictorDeps } from "./predict/predictor.ts";
export type { ClusterStandIn, Prediction, ReleaseChange, RenderedChange } from "./predict/types.ts";
