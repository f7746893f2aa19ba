/**
 * The writers of a Release's status, for the Release controller and the observer's loops. Each applies
 * only its own fields with its own field manager, so the loops never overwrite each other.
 * See docs/development/status-ownership.md.
 *
 * @example Write `InSync`. A write that would change nothing sends no request.
 * ```ts
 * import assert from "node:assert/strict";
 * import type { Release } from "../../api/mod.ts";
 * import { createMetrics } from "../../base/runtime/mod.ts";
 * import type { KubeClient } from "../../kube/client/mod.ts";
 * import { createWriterDeps, writeInSync } from "./mod.ts";
 *
 * const release = { metadata: { namespace: "shop", name: "web", generation: 1 } } as Release;
 * const client = {
 *   apply: async (_resource: unknown, { status }: Release) => Object.assign(release, { status }),
 * } as unknown as KubeClient;
 * const writer = createWriterDeps({ client, metrics: createMetrics({ process: false }) });
 * const result = { status: "True", reason: "InSync", message: "2 objects match the render" } as const;
 *
 * assert.equal(await writeInSync(writer, release, result, Date.now()), "written");
 * assert.equal(release.status?.conditions?.[0]?.type, "InSync");
 * assert.equal(await writeInSync(writer, release, result, Date.now()), "skipped");
 * ```
 *
 * @module
 */
export * from "./corrections.ts";
export { type HealthSummary, writeHealth } from "./health.ts";
export { type ConditionResult, writeInSync } from "./in_sync.ts";
export { type ToolObjectResult, writeToolObject } from "./tool_object.ts";
export * from "./write_delay.ts";
export { WriteFailures } from "./write_failures.ts";
export { WriteThrottle } from "./write_throttle.ts";
export {
  CONTROLLER_CONDITIONS,
  ownedStatusApplyConfig,
  resolveRetention,
  statusChanged,
  writeReleaseStatus,
} from "./release_controller.ts";
export { WriteThroughCache } from "./write_through_cache.ts";
export * from "./writer.ts";
