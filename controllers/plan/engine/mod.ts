/** Computes the report of one Plan. It writes nothing. @module */
export { computePlan } from "./compute_plan.ts";
export { FOLLOWED_RESOURCES } from "./plan_sides.ts";
export { type EngineDeps, LIMITS, type PlanLimits } from "./types.ts";
