export { findRender, readRender, type RetainedRender } from "../../../shared/release/diff/mod.ts";
