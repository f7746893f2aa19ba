/** The interfaces through which the plan role uses the code of other roles. @module */
export type * from "./sources.ts";
export type * from "./predictor.ts";
export type * from "./set_preview.ts";
export { previewUpdate } from "./preview_update.ts";
export * from "./placeholder.ts";
