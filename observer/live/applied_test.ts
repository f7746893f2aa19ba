import assert from "node:assert/strict";
import type { Release, ReleaseInventory, ReleaseStatus } from "../../shared/api/mod.ts";
import type { ManagedEntry } from "../../shared/status/inventory/mod.ts";
import { activeEntries, isApplied, isRollingOut } from "./mod.ts";
import { membershipChanged } from "./loop.ts";

const entry = (renderRef: string, overrides: Partial<ManagedEntry> = {}): ManagedEntry => ({
  group: "",
  kind: "ConfigMap",
  namespace: "t1",
  name: "a",
  renderRef,
  ...overrides,
});
const release = (status: Partial<ReleaseStatus> & { applied?: string }): Release => ({
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "Release",
  metadata: { name: "r", namespace: "t1" },
  spec: {} as Release["spec"],
  status: {
    ...status,
    renders: (status.renders ?? []).map((r) => ({ ...r, revision: "x", time: "", size: 1, objects: 1 })),
    ...(status.applied
      ? {
        conditions: [{
          type: "Applied",
          status: status.applied.split("/")[0] as "True",
          reason: status.applied.split("/")[1]!,
          message: "",
          lastTransitionTime: "",
        }],
      }
      : {}),
  },
});
const renders = (...refs: string[]) =>
  refs.map((renderRef) => ({ renderRef, revision: "x", time: "", size: 1, objects: 1 }));
const wave = (wave: number, objects: number, applied: number) => ({ wave, objects, applied, healthy: 0 });

Deno.test("isApplied is true when the entry's Render is fully applied", () => {
  const r = release({ applied: "True/Applied", renderRef: "R1", renders: renders("R1") });
  assert.equal(isApplied(r, entry("R1")), true);
  assert.equal(isApplied(r, entry("R2")), false, "the inventory is newer than the status");
});

Deno.test("isApplied is false until the controller has observed the current generation", () => {
  const r = release({ applied: "True/Applied", renderRef: "R1", renders: renders("R1"), observedGeneration: 3 });
  r.metadata.generation = 4;
  assert.equal(isApplied(r, entry("R1")), false);
  r.status!.observedGeneration = 4;
  assert.equal(isApplied(r, entry("R1")), true);
});

Deno.test("isApplied is true only for the applied waves of a rollout in progress", () => {
  const r = release({
    applied: "Unknown/Progressing",
    renderRef: "R1",
    renders: renders("R1", "R2"),
    waves: [wave(0, 2, 2), wave(1, 1, 0)],
  });
  assert.equal(isApplied(r, entry("R2", { wave: 0 })), true);
  assert.equal(isApplied(r, entry("R2", { wave: 1 })), false);
  assert.equal(isApplied(r, entry("R1", { wave: 0 })), false, "status.waves describes R2");
});

Deno.test("isApplied is false for a partially applied wave and for a Release without status", () => {
  const r = release({ applied: "False/ApplyFailed", renders: renders("R1"), waves: [wave(0, 3, 2)] });
  assert.equal(isApplied(r, entry("R1")), false);
  const { status: _, ...bare } = r;
  assert.equal(isApplied(bare, entry("R1")), false);
});

Deno.test("activeEntries omits entries that await pruning", () => {
  const old = entry("R1", { name: "old", assessedRenderRef: "R1" });
  const current = entry("R2", { assessedRenderRef: "R1" });
  const r = release({ renderRef: "R1", renders: renders("R1", "R2") });
  assert.deepEqual(activeEntries(r, [current, old]), [current]);
});

Deno.test("activeEntries keeps all entries if the status is missing or older than the inventory", () => {
  const old = entry("R1", { name: "old", assessedRenderRef: "R1" });
  const current = entry("R2", { assessedRenderRef: "R1" });
  const all = [current, old];
  assert.deepEqual(activeEntries(release({ renderRef: "R1", renders: renders("R1") }), all), all);
  assert.deepEqual(activeEntries(release({}), all), all);
});

Deno.test("isRollingOut is false if the rollout is suspended, waiting or failed", () => {
  for (
    const [applied, rolling] of [
      ["True/Applied", true],
      ["Unknown/Progressing", true],
      ["Unknown/Suspended", false],
      ["Unknown/WaitingForClusterWave", false],
      ["False/ApplyFailed", false],
    ] as const
  ) assert.equal(isRollingOut(release({ applied })), rolling, applied);
});

const inventory = (entries: Partial<ManagedEntry>[], hooks: ReleaseInventory["hooks"] = []): ReleaseInventory => ({
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "ReleaseInventory",
  metadata: { name: "r", namespace: "t1" },
  inventory: entries.map((e) => ({ group: "", kind: "ConfigMap", namespace: "t1", name: "a", ...e })),
  hooks,
});

Deno.test("membershipChanged detects changed entries and ignores drift and health fields", () => {
  const one = inventory([{ renderRef: "R1" }]);
  assert.equal(membershipChanged(one, inventory([{ renderRef: "R2" }])), true);
  assert.equal(membershipChanged(one, inventory([{ renderRef: "R1" }, { name: "b", renderRef: "R1" }])), true);
  assert.equal(membershipChanged(one, inventory([])), true);
  assert.equal(membershipChanged(one, inventory([{}])), true, "the loops must drop their fields from a removed entry");
  const own = { state: "Healthy", message: "m", assessedRenderRef: "R1", drift: { state: "InSync" } } as const;
  assert.equal(membershipChanged(one, inventory([{ renderRef: "R1", ...own }])), false);
});

Deno.test("membershipChanged detects a started hook and ignores its state", () => {
  const hook = { name: "h", phase: "PreApply", renderRef: "R1" } as const;
  const idle = inventory([], [hook]);
  const started = inventory([], [{ ...hook, startedAt: "2026-01-01T00:00:00Z" }]);
  assert.equal(membershipChanged(idle, started), true);
  assert.equal(
    membershipChanged(started, inventory([], [{ ...hook, startedAt: "2026-01-01T00:00:00Z", state: "Running" }])),
    false,
  );
});
