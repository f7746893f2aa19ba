/** Fetches the sources of Plans. It runs in the `plan` role, and shares no queue or status with the source roles. @module */
export { createPlanSources } from "./plan_sources.ts";
