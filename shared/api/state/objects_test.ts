import assert from "node:assert/strict";
import type { LiveNode } from "../live/mod.ts";
import type { HookRecord, InventoryEntry, Release } from "../mod.ts";
import {
  isHookFailing,
  readHookState,
  readInventoryStaleness,
  readObjectDrift,
  readObjectHealth,
  readReleaseState,
  selectRelevantPods,
} from "./mod.ts";

Deno.test("a hook has only the result of its latest run, and a finished one is never stale", () => {
  const failed = { run: "1", assessedRun: "1", startedAt: "1", state: "Failed", message: "exit 1" } as HookRecord;
  const restarted = { ...failed, run: "2" };
  assert.deepEqual(readHookState(failed, { Healthy: "down" }), { state: "Failed", message: "exit 1" });
  assert.deepEqual(readHookState(restarted), { state: "Running", message: "" });
  assert.equal(readHookState({ ...restarted, startedAt: undefined }).state, "Pending");
  assert.equal(readHookState(restarted, { Healthy: "down" }).state, "Stale");
  assert.deepEqual([failed, restarted].map(isHookFailing), [true, false]);
});

Deno.test("an object's results count neither for another Render nor while its cluster is unreachable", () => {
  const drift = { state: "InSync", checkedRenderRef: "a" };
  const entry = { renderRef: "a", assessedRenderRef: "a", state: "Healthy", drift } as InventoryEntry;
  const read = (change: object, stale = {}) =>
    [readObjectHealth, readObjectDrift].map((reader) => reader({ ...entry, ...change }, stale).state);
  assert.deepEqual(read({}), ["Healthy", "InSync"]);
  assert.deepEqual(read({ renderRef: "b" }), ["Unknown", "Unknown"]);
  assert.deepEqual(read({ renderRef: "b", unchanged: true }), ["Healthy", "Unknown"]);
  const conditions = [{
    type: "Healthy",
    status: "Unknown",
    reason: "ClusterUnreachable",
    message: "",
    observedGeneration: 1,
  }];
  const release = { metadata: { generation: 1 }, spec: {}, status: { conditions } } as Release;
  assert.deepEqual(read({}, readInventoryStaleness(readReleaseState(release))), ["Stale", "InSync"]);
});

Deno.test("selectRelevantPods() returns the failing Pods of an owner with a problem, and otherwise all", () => {
  const pods = [
    { name: "leaving", status: "Terminating", containers: [{ ready: false }] },
    { name: "ready", health: "Healthy" },
    { name: "starting", status: "NotReady" },
    { name: "crashing", cause: "exit 1" },
  ] as unknown as LiveNode[];
  const select = (hasProblem: boolean) => selectRelevantPods(pods, hasProblem).map(({ name }) => name);
  assert.deepEqual(select(true), ["crashing", "starting"]);
  assert.deepEqual(select(false), ["ready", "starting", "crashing", "leaving"]);
});
