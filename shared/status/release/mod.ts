/** The three writers of a Release's status. See docs/status-ownership.md. @module */
export * from "./corrections.ts";
export { type HealthSummary, writeHealth } from "./health.ts";
export { type ConditionResult, writeInSync } from "./in_sync.ts";
export * from "./write_delay.ts";
export { WriteThrottle } from "./write_throttle.ts";
export * from "./release_controller.ts";
export { WriteThroughCache } from "./write_through_cache.ts";
export {
  createWriterDeps,
  patchHeader,
  pickDefined,
  sendOwned,
  skipWrite,
  type WriterDeps,
  type WriteResult,
} from "./writer.ts";
