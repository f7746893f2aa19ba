/** Tests the rules of docs/development/status-ownership.md for reconcile triggers and for writes without server-side apply. */
import assert from "node:assert/strict";
import {
  CLUSTERS,
  CONFIG_MAPS,
  type HealthState,
  type Release,
  RELEASE_INVENTORIES,
  RELEASES,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { runController } from "../../shared/kube/controller/mod.ts";
import { entryKey, healthWriter, managedEntries } from "../../shared/status/inventory/mod.ts";
import { createInformer } from "../../shared/kube/client/mod.ts";
import { createMetrics, silentLogger, systemClock } from "../../shared/base/runtime/mod.ts";
import { FakeClock } from "../support/base/fake_clock.ts";
import { createWriterDeps, writeHealth } from "../../shared/status/release/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { condition, NS } from "../harness/hub_user.ts";
import { configMap, SelectedRoles } from "../harness/selected_roles.ts";
import { BareHub } from "../harness/bare_hub.ts";
import { getFieldOwners } from "./owners.ts";

const result = (status: "True" | "False") => ({ status, reason: "Because", message: "" });
const summary = { healthy: 1, progressing: 0, degraded: 0, suspended: 0, missing: 0, unknown: 0 };
const deps = (server: BareHub) =>
  createWriterDeps({ client: server.client, metrics: createMetrics({ process: false }) });

/** Simulates the health loop by setting every entry to `state` for its current Render. */
async function assess(server: BareHub, name: string, state: HealthState): Promise<void> {
  const inventory = await server.inventory(name);
  const entries = managedEntries(inventory).map((m) => ({ ...entryKey(m), state, assessedRenderRef: m.renderRef }));
  await healthWriter.run({ writer: deps(server), inventory, entries });
}

/** Starts a controller that counts the reconciles of each Release. */
async function startCountingController(
  server: BareHub,
  options: { resyncMs?: number; clock?: FakeClock } = {},
) {
  const abort = new AbortController();
  const counts = new Map<string, number>();
  const informer = createInformer<Release>({
    client: server.client,
    resource: RELEASES,
    clock: options.clock ?? systemClock,
    logger: silentLogger,
    signal: abort.signal,
    resyncMs: options.resyncMs ?? 0,
  });
  const done = runController<Release>({
    name: "count",
    informer,
    clock: systemClock,
    logger: silentLogger,
    signal: abort.signal,
    reconcile(key) {
      counts.set(key, (counts.get(key) ?? 0) + 1);
      return Promise.resolve({ await: "change" });
    },
  });
  informer.start();
  await informer.whenSynced();
  return {
    count: (name: string) => counts.get(`${NS}/${name}`) ?? 0,
    async [Symbol.asyncDispose]() {
      abort.abort();
      await Promise.all([done, informer.done]);
    },
  };
}

Deno.test("the periodic resync triggers a reconcile", async () => {
  await using server = await BareHub.start();
  await server.addRelease("web");
  const clock = new FakeClock();
  await using loop = await startCountingController(server, { resyncMs: 60_000, clock });
  await eventually(() => loop.count("web") === 1);
  await clock.advance(70_000);
  await eventually(() => loop.count("web") >= 2);
});

Deno.test("a delete request increments the generation and triggers a reconcile", async () => {
  await using server = await BareHub.start();
  const release = await server.addRelease("web");
  await server.client.update(RELEASES, { ...release, metadata: { ...release.metadata, finalizers: ["a.example/b"] } });
  await using loop = await startCountingController(server);
  await eventually(() => loop.count("web") === 1);
  await server.client.delete(RELEASES, { namespace: NS, name: "web" });
  await eventually(() => loop.count("web") === 2);
  const terminating = await server.release("web");
  assert.equal(terminating.metadata.generation, release.metadata.generation! + 1);
  await server.client.update(RELEASES, { ...terminating, metadata: { ...terminating.metadata, finalizers: [] } });
});

Deno.test("the finalizer is added with an Update that leaves the spec unchanged", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  await env.push({ "web/a.yaml": configMap("a") });
  const created = await env.server.addRelease("web");
  const release = await env.untilApplied("web");
  assert.deepEqual(release.metadata.finalizers, ["convoy.kumodo.io/finalizer"]);
  assert.deepEqual(release.spec, created.spec);
  assert.equal(release.metadata.generation, created.metadata.generation);
  const byUpdate = [...getFieldOwners(release, "Update").keys()];
  assert.ok(byUpdate.some((path) => path.startsWith(".metadata.finalizers")), byUpdate.join());
  assert.ok(![...getFieldOwners(release).keys()].some((path) => path.startsWith(".metadata.finalizers")));
});

Deno.test("a sync request changes only the annotation", async () => {
  await using server = await BareHub.start();
  const before = await server.addRelease("web");
  await server.client.raw({
    method: "POST",
    path: `/apis/convoy.kumodo.io/v1alpha1/namespaces/${NS}/releases/web/sync`,
  });
  const after = await server.release("web");
  assert.ok(after.metadata.annotations?.[SYNC_REQUESTED_AT]);
  assert.equal(after.metadata.generation, before.metadata.generation);
  assert.deepEqual(after.spec, before.spec);
});

Deno.test("finalizing a Release deletes its objects and its inventory", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  await env.push({ "web/a.yaml": configMap("a") });
  await env.server.addRelease("web");
  await env.untilApplied("web");
  await env.server.client.delete(RELEASES, { namespace: NS, name: "web" });
  await eventually(async () => await env.server.release("web").then(() => false, () => true), {
    on: "the Release to be deleted",
  });
  await assert.rejects(env.server.inventory("web"), /not found/);
  const target = await env.target();
  await assert.rejects(target.get(CONFIG_MAPS, { namespace: "default", name: "a" }), /not found/);
  target.close();
});

Deno.test("a higher cluster wave is enqueued when the lower wave becomes Applied and Healthy", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  await env.push({ "low/a.yaml": configMap("low"), "high/a.yaml": configMap("high") });
  await env.server.addRelease("low");
  await env.server.addRelease("high", { spec: { clusterWave: 1 } });
  await env.untilApplied("low");
  const waiting = await env.untilApplied(
    "high",
    "WaitingForClusterWave",
    /low \(wave 0: Healthy is not reported yet\)/,
  );
  assert.equal(condition(waiting, "Applied")?.status, "Unknown");
  await assess(env.server, "low", "Healthy");
  await env.until("low", (r) => r.status?.waves?.[0]?.healthy === 1, "waves counted");
  await writeHealth(deps(env.server), await env.server.release("low"), result("True"), summary, Date.now());
  await env.untilApplied("high");
});

Deno.test("a health change in the inventory enqueues the Release and updates status.waves", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  await env.push({ "web/a.yaml": configMap("a") });
  await env.server.addRelease("web");
  await env.untilApplied("web");
  await assess(env.server, "web", "Progressing");
  await env.until(
    "web",
    (r) => /Progressing/.test(condition(r, "RolloutSucceeded")?.message ?? ""),
    "progress reported",
  );
  await assess(env.server, "web", "Healthy");
  const done = await env.until("web", (r) => condition(r, "RolloutSucceeded")?.status === "True", "rollout done");
  assert.deepEqual(done.status?.waves?.map((w) => [w.objects, w.applied, w.healthy]), [[1, 1, 1]]);
  // An object that degrades after the rollout does not change the rollout's result.
  await assess(env.server, "web", "Degraded");
  const later = await env.until("web", (r) => r.status?.waves?.[0]?.healthy === 0, "waves counted again");
  assert.equal(condition(later, "RolloutSucceeded")?.status, "True");
});

Deno.test("a reconcile without changes writes nothing and sends nothing to the target cluster", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  await env.push({ "web/a.yaml": configMap("a"), "web/b.yaml": configMap("b") });
  await env.server.addRelease("web");
  await env.untilApplied("web");
  const before = await env.server.release("web");
  const log = env.targetLog.get("c1")!;
  const sent = log.length;
  // The health change triggers a reconcile that completes the rollout.
  await assess(env.server, "web", "Healthy");
  const after = await env.until("web", (r) => condition(r, "RolloutSucceeded")?.status === "True", "done");
  assert.notEqual(after.metadata.resourceVersion, before.metadata.resourceVersion);
  // The Cluster change triggers a reconcile that has nothing to do.
  const writes = env.server.log.filter((line) => !line.startsWith("GET")).length;
  await env.server.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, {
    type: "merge",
    body: { spec: { qps: 60 } },
  });
  await env.server.addRelease("other");
  await env.untilApplied("other", "SourceFailed");
  assert.equal((await env.server.release("web")).metadata.resourceVersion, after.metadata.resourceVersion);
  const later = env.server.log.filter((line) => !line.startsWith("GET")).slice(writes);
  assert.deepEqual(later.filter((line) => /releases\/web|releaseinventories\/web/.test(line)), []);
  assert.deepEqual(log.slice(sent).filter((line) => /configmaps/.test(line)), []);
});

Deno.test("the inventory has an owner reference to its Release", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  await env.push({ "web/a.yaml": configMap("a") });
  const release = await env.server.addRelease("web");
  await env.untilApplied("web");
  const inventory = await env.server.client.get(RELEASE_INVENTORIES, { namespace: NS, name: "web" });
  assert.equal(inventory.metadata.ownerReferences?.[0]?.uid, release.metadata.uid);
});
