/** The planner of a ReleaseSet. It sends no request and reads no clock. @module */
export type * from "./check_reader.ts";
export { resolveCount } from "./context.ts";
export { planRollout } from "./plan.ts";
export { SoakTimer } from "./soak_timer.ts";
export type * from "./types.ts";
