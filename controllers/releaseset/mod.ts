/** The ReleaseSet controller: role `releaseset`. @module */
export { createReleaseSetRole } from "./controller.ts";
export { previewSet } from "./predict.ts";
