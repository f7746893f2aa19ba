/** Lets the table of commands load the clock on demand, without keeping all else in its folder in a bundle. @module */
export { systemClock } from "../../shared/base/runtime/mod.ts";
