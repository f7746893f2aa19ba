/** The Render that a Release is about to apply, its objects, and the plan of the apply. @module */
export * from "./desired_state.ts";
export * from "./items.ts";
export * from "./plan_apply.ts";
export * from "./live_secrets.ts";
