/** Records API server histories and checks them against its consistency guarantees. @module */
export { checkHistory } from "./check.ts";
export * from "./types.ts";
