export { type RenderHook, selectHooks } from "../../../shared/rollout/mod.ts";
