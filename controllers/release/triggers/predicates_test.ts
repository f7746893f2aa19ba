import assert from "node:assert/strict";
import type { Cluster, GitRepository, Release, ReleaseInventory } from "../../../shared/api/mod.ts";
import {
  appliedOrHealthyChanged,
  clusterChanged,
  driftChanged,
  healthChanged,
  healthMessagesChanged,
  hooksChanged,
  sourceChanged,
} from "./predicates.ts";

const condition = (type: string, status: string, message = "") => ({
  type,
  status,
  message,
  reason: "X",
  lastTransitionTime: "",
});
const release = (...conditions: unknown[]) => ({ status: { conditions } }) as unknown as Release;
const inventory = (...entries: object[]) =>
  ({
    inventory: entries.map((e) => ({ group: "", kind: "ConfigMap", namespace: "t", name: "a", ...e })),
  }) as ReleaseInventory;

Deno.test("appliedOrHealthyChanged() detects only changes of the status of Applied or Healthy", () => {
  const before = release(condition("Applied", "True"), condition("Healthy", "True"), condition("InSync", "True"));
  assert.equal(
    appliedOrHealthyChanged(
      before,
      release(condition("Applied", "True", "other"), condition("Healthy", "True"), condition("InSync", "False")),
    ),
    false,
  );
  assert.equal(
    appliedOrHealthyChanged(before, release(condition("Applied", "True"), condition("Healthy", "False"))),
    true,
  );
  assert.equal(appliedOrHealthyChanged(before, release(condition("Healthy", "True"))), true);
});

Deno.test("healthChanged() detects changes of state, assessedRenderRef and the entry count, but not of renderRef or wave", () => {
  const before = inventory({ renderRef: "1", wave: 0, state: "Healthy", assessedRenderRef: "1" });
  const change = (fields: object) => healthChanged(before, inventory({ ...before.inventory![0], ...fields }));
  assert.equal(change({ renderRef: "2", wave: 3, message: "m", cause: "c" }), false);
  assert.equal(change({ drift: { state: "Drifted" } }), false);
  assert.equal(change({ state: "Degraded" }), true);
  assert.equal(change({ assessedRenderRef: "2" }), true);
  assert.equal(healthChanged(before, inventory()), true);
  assert.equal(healthChanged(before, inventory({}, { name: "b" })), true);
});

Deno.test("hooksChanged() detects the health loop's changes to a hook, but not the controller's own", () => {
  const hook = { name: "h", phase: "PreApply", renderRef: "1", run: "1", state: "Running", assessedRun: "1" };
  const withHooks = (...hooks: object[]) => ({ ...inventory({}), hooks }) as unknown as ReturnType<typeof inventory>;
  const changed = (...hooks: object[]) => hooksChanged(withHooks(hook), withHooks(...hooks));
  assert.equal(changed({ ...hook, run: "2", startedAt: "2", message: "m", cause: "c" }), false);
  assert.equal(changed(hook, { name: "other", phase: "PreApply", renderRef: "1" }), false);
  assert.equal(changed({ ...hook, state: "Succeeded" }), true);
  assert.equal(changed({ ...hook, assessedRun: "2" }), true);
});

Deno.test("driftChanged() detects any change of an entry's drift", () => {
  const before = inventory({ drift: { state: "InSync" } });
  assert.equal(driftChanged(before, inventory({ drift: { state: "Drifted", fields: ["/data/a"] } })), true);
  assert.equal(driftChanged(before, before), false);
});

Deno.test("healthMessagesChanged() detects a new message or cause, unless the object is healthy", () => {
  const changed = (state: string, fields: object) =>
    healthMessagesChanged(inventory({ state }), inventory({ state, ...fields }));
  assert.equal(changed("Progressing", { message: "m" }), true);
  assert.equal(changed("Degraded", { cause: "c" }), true);
  assert.equal(changed("Degraded", { renderRef: "2" }), false);
  assert.equal(changed("Healthy", { message: "m" }), false);
});

Deno.test("sourceChanged() detects a new artifact or a readiness change, but not a new fetch time", () => {
  const source = (digest: string, lastFetchTime: string, ...conditions: unknown[]) =>
    ({ status: { artifact: { digest, revision: digest }, lastFetchTime, conditions } }) as unknown as GitRepository;
  assert.equal(sourceChanged(source("1", "a"), source("1", "b")), false);
  assert.equal(sourceChanged(source("1", "a"), source("2", "a")), true);
  assert.equal(
    sourceChanged(source("1", "a", condition("Ready", "True")), source("1", "a", condition("Ready", "False"))),
    true,
  );
});

Deno.test("clusterChanged() detects a spec or reachability change, but not a new probe time", () => {
  const cluster = (generation: number, status: string, lastProbeTime = "") =>
    ({
      metadata: { generation },
      status: { lastProbeTime, conditions: [condition("Reachable", status)] },
    }) as unknown as Cluster;
  assert.equal(clusterChanged(cluster(1, "True"), cluster(1, "True", "later")), false);
  assert.equal(clusterChanged(cluster(1, "True"), cluster(1, "False")), true);
  assert.equal(clusterChanged(cluster(1, "True"), cluster(2, "True")), true);
});
