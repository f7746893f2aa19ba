/** The ReleaseSet controller: role `releaseset`. @module */
export { createReleaseSetRole } from "./controller.ts";
