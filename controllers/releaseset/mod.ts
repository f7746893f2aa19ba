/** The ReleaseSet controller: role `releaseset`. @module */
export { releaseSetRole } from "./controller.ts";
