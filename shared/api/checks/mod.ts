/** The parts of a step's check that both admission and the controller interpret. @module */
export { compileHttpRule, compileValueRule, type HttpRule, PassError, type ValueRule } from "./pass.ts";
export { expandQuery, listSelectors } from "./query.ts";
export { type CheckTiming, GAP_INTERVALS, getCheckTiming } from "./timing.ts";
export { validateChecks } from "./validate.ts";
