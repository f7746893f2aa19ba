import assert from "node:assert/strict";
import {
  addHealthStates,
  computeWaves,
  evaluateRollout,
  findWaveDeadline,
  type RolloutEntry,
  rolloutStart,
} from "./evaluate.ts";

const NOW = Date.UTC(2026, 0, 1, 12);
const entry = (name: string, overrides: Partial<RolloutEntry> = {}): RolloutEntry => ({
  group: "apps",
  kind: "Deployment",
  namespace: "t1",
  name,
  wave: 0,
  applied: true,
  ...overrides,
});

Deno.test("waves[].healthy counts only health that was assessed for the active Render", () => {
  const entries = addHealthStates(
    [entry("a"), entry("b"), entry("c"), entry("d", { wave: 1, applied: false })],
    [
      { ...entry("a"), state: "Healthy", assessedRenderRef: "new" },
      { ...entry("b"), state: "Healthy", assessedRenderRef: "old" },
      { ...entry("c"), state: "Suspended", assessedRenderRef: "new" },
    ],
    "new",
  );
  assert.deepEqual(computeWaves(entries, [], NOW), [
    { wave: 0, objects: 3, applied: 3, healthy: 2, startedAt: "2026-01-01T12:00:00Z" },
    { wave: 1, objects: 1, applied: 0, healthy: 0 },
  ]);
});

Deno.test("computeWaves() preserves startedAt and finishedAt after a wave has finished", () => {
  const done = computeWaves([entry("a", { state: "Healthy" })], [], NOW);
  assert.equal(done[0]!.finishedAt, "2026-01-01T12:00:00Z");
  const later = computeWaves([entry("a", { state: "Degraded" })], done, NOW + 60_000);
  assert.equal(later[0]!.startedAt, "2026-01-01T12:00:00Z");
  assert.equal(later[0]!.finishedAt, "2026-01-01T12:00:00Z");
  assert.equal(later[0]!.healthy, 0);
  assert.equal(rolloutStart({ waves: later }), NOW);
});

const base = {
  applied: { status: "True" as const, message: "all applied" },
  succeeded: false,
  startedAt: NOW,
  timeout: 300_000,
  now: NOW + 1000,
};

Deno.test("evaluateRollout() succeeds when all objects are applied and healthy or suspended", () => {
  const verdict = evaluateRollout({
    ...base,
    entries: [entry("a", { state: "Healthy" }), entry("b", { state: "Suspended" })],
  });
  assert.deepEqual(verdict, { status: "True", reason: "Succeeded", message: "2 objects applied and healthy" });
});

Deno.test("evaluateRollout() reports the awaited objects and the time until the timeout", () => {
  const verdict = evaluateRollout({ ...base, entries: [entry("a", { state: "Healthy" }), entry("b")] })!;
  assert.equal(verdict.status, "Unknown");
  assert.match(verdict.message, /1 of 2 objects healthy; waiting for Deployment t1\/b \(not assessed yet\)/);
  assert.equal(verdict.requeueAfter, 299_000);
});

Deno.test("evaluateRollout() times out, but succeeds if the objects become healthy later", () => {
  const late = { ...base, now: NOW + 300_000 };
  assert.equal(evaluateRollout({ ...late, entries: [entry("a", { state: "Progressing" })] })!.reason, "TimedOut");
  assert.equal(evaluateRollout({ ...late, entries: [entry("a", { state: "Healthy" })] })!.reason, "Succeeded");
});

Deno.test("evaluateRollout() fails on a degraded object, but waits for the timeout if it was degraded before the rollout", () => {
  const degraded = { state: "Degraded" as const, message: "crash loop" };
  const failed = evaluateRollout({ ...base, entries: [entry("a", degraded)] })!;
  assert.deepEqual([failed.status, failed.reason], ["False", "Failed"]);
  assert.match(failed.message, /Deployment t1\/a \(Degraded: crash loop\)/);
  const degradedBeforeRollout = evaluateRollout({
    ...base,
    entries: [entry("a", { ...degraded, degradedBeforeRollout: true })],
  })!;
  assert.equal(degradedBeforeRollout.reason, "Progressing");
  assert.equal(
    evaluateRollout({
      ...base,
      now: NOW + 300_000,
      entries: [entry("a", { ...degraded, degradedBeforeRollout: true })],
    })!.reason,
    "TimedOut",
  );
});

Deno.test("evaluateRollout() does not change a success", () => {
  assert.equal(
    evaluateRollout({ ...base, succeeded: true, entries: [entry("a", { state: "Degraded" })] }).status,
    "True",
  );
});

Deno.test("evaluateRollout() fails when the apply failed, and waits while it is in progress", () => {
  const entries = [entry("a", { state: "Healthy", applied: false })];
  assert.equal(evaluateRollout({ ...base, applied: { status: "False", message: "no" }, entries })!.reason, "Failed");
  assert.equal(
    evaluateRollout({ ...base, applied: { status: "Unknown", message: "later" }, entries })!.message,
    "later",
  );
});

Deno.test("evaluateRollout() times out with a wave's own limit, and names the wave", () => {
  const settings = [{ wave: 1, timeout: "1m", onFailure: "Continue" as const }];
  const waves = computeWaves([entry("a", { state: "Healthy" }), entry("b", { wave: 1 })], [], NOW);
  const entries = [entry("a", { state: "Healthy" }), entry("b", { wave: 1 })];
  const at = (now: number) =>
    evaluateRollout({ ...base, now, entries, waveDeadline: findWaveDeadline(waves, settings, now) })!;
  assert.equal(at(NOW + 10_000).requeueAfter, 50_000);
  const late = at(NOW + 60_000);
  assert.equal(late.reason, "TimedOut");
  assert.match(late.message, /^Wave 1 timed out after 1m \(1 of 1 object applied, 0 healthy\)/);
});

Deno.test("evaluateRollout() does not succeed before the PostApply hooks have started, even if all objects are healthy", () => {
  const hooks = { upcoming: "waiting for hook x" };
  const healthy = evaluateRollout({ ...base, entries: [entry("a", { state: "Healthy" })], hooks })!;
  assert.deepEqual([healthy.status, healthy.message], ["Unknown", "waiting for hook x"]);
  const unhealthy = evaluateRollout({ ...base, entries: [entry("a", { state: "Progressing" })], hooks })!;
  assert.match(unhealthy.message, /0 of 1 objects? healthy; waiting for Deployment t1\/a/);
  const late = { ...base, now: NOW + 86_400_000, entries: [entry("a", { state: "Progressing" })], hooks };
  assert.equal(evaluateRollout(late)!.reason, "TimedOut");
});

Deno.test("evaluateRollout() waits for hooks, and fails with them", () => {
  const entries = [entry("a", { state: "Healthy" })];
  assert.equal(
    evaluateRollout({ ...base, entries, hooks: { pending: "waiting for hook x" } })!.message,
    "waiting for hook x",
  );
  assert.equal(evaluateRollout({ ...base, entries, hooks: { failed: "hook x failed" } })!.reason, "HookFailed");
  // A hook has a deadline of its own, which may be longer than that of the rollout.
  const late = evaluateRollout({ ...base, entries, now: NOW + 86_400_000, hooks: { pending: "waiting for hook x" } })!;
  assert.deepEqual([late.status, late.requeueAfter], ["Unknown", undefined]);
});
