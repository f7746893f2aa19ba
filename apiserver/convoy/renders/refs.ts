export { findRender, readRender, type RetainedRender } from "../../../shared/rollout/mod.ts";
