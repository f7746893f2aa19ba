/** Predicts what a change to a Git repository would do to every cluster: role `plan`. @module */
export { createPlanRole } from "./role.ts";
