/** The interfaces through which the plan role uses the code of other roles. @module */
export type * from "./sources.ts";
export type * from "./predictor.ts";
