/** Fetches the sources of Plans. It runs in the `plan` role, and shares no queue or status with the source roles. @module */
export type * from "./contract.ts";
export { createPlanSources } from "./plan_sources.ts";
