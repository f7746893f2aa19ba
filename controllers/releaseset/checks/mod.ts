/** Runs the checks of ReleaseSets' steps outside the reconcile. @module */
export type { FindCluster } from "./evaluation.ts";
export { CheckRunner } from "./runner.ts";
