/** Runs the checks of ReleaseSets' steps outside the reconcile. @module */
export { CheckRunner } from "./runner.ts";
