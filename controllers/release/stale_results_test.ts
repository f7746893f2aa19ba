import assert from "node:assert/strict";
import type { InventoryEntry, Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { createMetrics, silentLogger, systemClock } from "../../shared/base/runtime/mod.ts";
import { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import { entryId } from "../../shared/status/inventory/mod.ts";
import { ApplyCache } from "./caches/apply_cache.ts";
import { HookCache } from "./caches/hook_cache.ts";
import type { HookContext } from "./hooks/context.ts";
import type { RenderHook } from "../../shared/release/diff/mod.ts";
import { computeHookStates } from "./hooks/state.ts";
import { runDeleteHooks } from "./hooks/uninstall.ts";
import { evaluateAction } from "./lifecycle/action.ts";
import type { RolloutResult } from "./rollout/result.ts";
import { findUnusableHealth } from "./rollout/usable_health.ts";
import { withoutStaleDrift } from "./load.ts";
import { computeStatus } from "./status/compute.ts";
import { recordRequests } from "./status/requests.ts";

const TIME = new Date(0).toISOString();

Deno.test("stale health cannot finish a wave or a rollout, and a finished rollout ignores the outage", () => {
  const findIgnoredWaves = (states: string[], status: object) => {
    const entries = states.map((state, wave) =>
      ({ kind: "Pod", name: `p${wave}`, wave, state, renderRef: "r", assessedRenderRef: "r" }) as InventoryEntry
    );
    const ids = findUnusableHealth({ status, applyCache: new ApplyCache(), healthOutage: "down" }, entries, "r");
    return entries.filter((entry) => ids.has(entryId(entry))).map(({ wave }) => wave);
  };
  const waves = [{ wave: 0, finishedAt: TIME }];
  assert.deepEqual(findIgnoredWaves(["Healthy", "Healthy", "Degraded"], { waves }), [1]);
  assert.deepEqual(findIgnoredWaves(["Healthy"], { waves }), [0]);
  assert.deepEqual(findIgnoredWaves(["Healthy"], { history: [{ result: "Succeeded" }] }), []);
});

Deno.test("a started hook does not time out while its result cannot be reported", () => {
  const hook = { name: "migrate", phase: "PreApply", runsToCompletion: true } as RenderHook;
  const record = { name: hook.name, phase: hook.phase, renderRef: "r", run: TIME, startedAt: TIME };
  const operation = { renderRef: "r", startedAt: 0, attemptedAt: 0, now: 2_000, timeout: 1_000 };
  const states = [false, true].map((isUnobserved) =>
    computeHookStates([hook], [record], { ...operation, isUnobserved }, new Map())[0]!.state
  );
  assert.deepEqual(states, ["failed", "running"]);
});

Deno.test("correction does not see stale drift", () => {
  const heartbeats = new HeartbeatMonitor({
    readLease: async () => undefined,
    listLeases: async () => [],
    clock: systemClock,
    logger: silentLogger,
    metrics: createMetrics(),
  });
  const release = {
    metadata: { name: "web" },
    spec: { cluster: { name: "prod" }, drift: { mode: "Correct" } },
  } as Release;
  const inventory = { inventory: [{ drift: { state: "Drifted", checkedRenderRef: "r" } }] } as ReleaseInventory;
  const [entry] = withoutStaleDrift({ heartbeats }, release, inventory)!.inventory!;
  assert.deepEqual(entry!.drift, { state: "Unknown", checkedRenderRef: "r" });
});

Deno.test("a delete hook does not time out while its result cannot be reported", async () => {
  const key = { name: "backup", phase: "PreDelete" };
  const ctx = {
    hooks: [{ ...key, object: {}, order: 0, runsToCompletion: true, deleteAfter: [] }],
    inventory: () => ({ hooks: [{ ...key, renderRef: "r", run: TIME, startedAt: TIME }] }),
    operation: { renderRef: "r", startedAt: 0, attemptedAt: 0, now: 2_000, timeout: 1_000 },
    hookCache: new HookCache(),
  } as unknown as HookContext;
  assert.equal((await runDeleteHooks(ctx, "PreDelete"))?.reason, "HookFailed");
  assert.match(
    (await runDeleteHooks({ ...ctx, healthOutage: "down" }, "PreDelete"))!.message,
    /^Waiting for .*backup.*down/,
  );
});

Deno.test("a lifecycle action neither succeeds nor times out on stale health", () => {
  const spec = { timeout: "1m", desiredState: "Running", render: {}, lifecycle: { action: "Resume", id: "1" } };
  const release = { metadata: {}, spec } as Release;
  const at = (now: number) => ({
    release,
    now,
    wallTime: now,
    syncRequest: undefined,
    statusWriter: { written: release },
  });
  const status = recordRequests(at(0));
  const now = 600_000;
  const evaluate = (state: string, healthRecoveredAt: number, healthOutage?: string) => {
    const ctx = { ...at(now), status, healthRecoveredAt, healthOutage, inventory: () => undefined };
    const rollout = {
      applied: { reason: "Applied", message: "" },
      verdict: { status: "Unknown", reason: "Progressing", message: "" },
      entries: [{ group: "apps", kind: "Deployment", name: "web", state }],
      healthOutage,
    } as unknown as RolloutResult;
    const computed = computeStatus(ctx, { rollout, action: evaluateAction(ctx, rollout, undefined) });
    return computed.status.conditions?.find(({ type }) => type === "LifecycleSucceeded")?.status;
  };
  assert.equal(evaluate("Healthy", 0, "down"), "Unknown");
  assert.equal(evaluate("Progressing", now - 59_000), "Unknown");
  assert.equal(evaluate("Progressing", now - 60_000), "False");
  assert.equal(evaluate("Healthy", 0), "True");
});
