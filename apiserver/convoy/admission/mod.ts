/**
 * Permission checks and validation that a CustomResourceDefinition cannot express. Warnings about other objects use
 * single-key reads and a watch-based index, so their cost does not depend on the number of Releases. They are best
 * effort and may be slightly stale.
 * @module
 */
export { openAdmission } from "./admission.ts";
export { openRecorder } from "./request_events.ts";
export { erasePlanFiles } from "./plans/plan_erasure.ts";
export { createValidator } from "./validate.ts";
