/**
 * The four writers of a ReleaseInventory. Each exports `run(ctx)`, which its owning loop calls and awaits. The writers
 * have no queue: the inventory must be stored before objects are applied, or a crash would leave untracked objects.
 * See docs/development/status-ownership.md.
 *
 * @example Record the drift of one object. The other entries, and the fields of other writers, are preserved.
 * ```ts
 * import assert from "node:assert/strict";
 * import type { ReleaseInventory } from "../../api/mod.ts";
 * import { createMetrics } from "../../base/runtime/mod.ts";
 * import type { KubeClient } from "../../kube/client/mod.ts";
 * import { createWriterDeps } from "../release/mod.ts";
 * import { driftWriter } from "./mod.ts";
 *
 * const web = { group: "apps", kind: "Deployment", namespace: "shop", name: "web" };
 * const inventory = { metadata: { name: "shop" }, inventory: [{ ...web, renderRef: "shop-1" }] } as ReleaseInventory;
 * const patches: ReleaseInventory[] = [];
 * const client = {
 *   async apply(_resource: unknown, patch: ReleaseInventory) {
 *     patches.push(patch);
 *     return patch;
 *   },
 * } as unknown as KubeClient;
 * const writer = createWriterDeps({ client, metrics: createMetrics({ process: false }) });
 *
 * await driftWriter.run({ writer, inventory, entries: [{ ...web, drift: { state: "Missing" } }] });
 * // The apply patch has only the entry's keys and `drift`. It does not claim `renderRef`.
 * assert.deepEqual(patches.map((patch) => patch.inventory), [[{ ...web, drift: { state: "Missing" } }]]);
 * ```
 *
 * @module
 */
export * as driftWriter from "./drift.ts";
export * as healthWriter from "./health.ts";
export * as hooksWriter from "./hooks.ts";
export * as membershipWriter from "./membership.ts";
export type { CheckedEntry } from "./drift.ts";
export type { AssessedEntry, AssessedHook } from "./health.ts";
export * from "./entries.ts";
export { type MembershipEntry, toMembershipEntry } from "./membership.ts";
export type { HookEntry } from "./hooks.ts";
