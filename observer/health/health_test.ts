import assert from "node:assert/strict";
import { healthRole } from "./mod.ts";
import { setApplied } from "../../tests/support/observer/fixtures.ts";
import { RELEASES } from "../../shared/api/mod.ts";
import { getRender } from "../../shared/render/pipeline/mod.ts";
import {
  availableStatus,
  configMap,
  crd,
  createEnvironment,
  custom,
  deployment,
  getResource,
  NS,
} from "../../tests/support/observer/environment.ts";

Deno.test("health: applied objects are assessed and counted in healthSummary", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const web = deployment("web", "web:1");
  const ref = await env.rollOut("shop", configMap("cfg", { a: "1" }), web);
  await env.untilCondition("shop", "Healthy", "Unknown/Progressing");
  await env.until("web is assessed", async () => (await env.entry("shop", "Deployment/web"))?.state === "Progressing");
  await env.setObjectStatus(web, availableStatus(1));
  assert.equal(await env.untilCondition("shop", "Healthy", "True/Healthy"), "2 objects healthy");
  const entry = await env.entry("shop", "Deployment/web");
  assert.equal(entry?.state, "Healthy");
  assert.equal(entry?.message, "2 of 2 available (rule: built-in)");
  assert.equal(entry?.assessedRenderRef, ref);
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.assessedRenderRef, ref);
  assert.deepEqual((await env.get("shop")).status?.healthSummary, {
    healthy: 2,
    progressing: 0,
    degraded: 0,
    suspended: 0,
    missing: 0,
    unknown: 0,
  });
});

Deno.test("health: the first rollout needs only watches, and later rollouts list each kind once", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const lists = () =>
    env.requests.filter((r) => r.method === "GET" && !r.watch && r.path.includes("labelSelector")).length;
  await env.rollOut("shop", configMap("cfg", { a: "1" }), configMap("other", { a: "1" }));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  assert.equal(lists(), 0);
  const ref = await env.rollOut("shop", configMap("cfg", { a: "2" }), configMap("other", { a: "1" }));
  await env.until(
    "the new Render is assessed",
    async () => (await env.entry("shop", "ConfigMap/other"))?.assessedRenderRef === ref,
  );
  assert.equal(lists(), 1);
});

Deno.test("health: a Release in the controller's queue costs no write, however long it waits", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  await env.advance(200_000, 5_000);
  assert.equal(await env.condition("shop", "Healthy"), undefined);
  await env.status("shop", (status) => setApplied(status, "False", "RenderFailed"));
  await env.advance(60_000, 5_000);
  await env.untilCondition("shop", "Healthy", "Unknown/NotAssessed");
});

Deno.test("health: a Render leaves the cache once its successor is assessed", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const cached = new Map<string, unknown>();
  for (const a of ["1", "2"]) {
    const ref = await env.rollOut("shop", configMap("cfg", { a }));
    cached.set(ref, await getRender(env.client, NS, ref));
    await env.until("it is assessed", async () => (await env.get("shop")).status?.assessedRenderRef === ref);
  }
  await env.stop();
  const isCached = [...cached].map(async ([ref, render]) => await getRender(env.client, NS, ref) === render);
  assert.deepEqual(await Promise.all(isCached), [false, true]);
});

Deno.test("health: objects are reassessed when their CRD is created, deleted and recreated", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const late = custom("Late", { a: 1 });
  const kind = crd("Late", { type: "object", properties: { a: { type: "integer" } } });
  await env.markApplied("shop", await env.startRollout("shop", late));
  await env.advance(3000);
  await env.addCrd(kind);
  await env.apply("shop", late);
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.target.delete(getResource(kind), kind.metadata);
  await env.untilCondition("shop", "Healthy", "False/Degraded");
  await env.addCrd(kind);
  await env.apply("shop", late);
  await env.until(
    "the Release is healthy again",
    async () => (await env.condition("shop", "Healthy"))?.text === "True/Healthy",
    1000,
  );
});

Deno.test("health: a degraded Deployment sets Healthy to False and leaves Applied unchanged", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const web = deployment("web", "web:1");
  await env.rollOut("shop", web);
  await env.setObjectStatus(web, availableStatus(1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.setObjectStatus(web, { ...availableStatus(1), readyReplicas: 0, availableReplicas: 0 });
  const message = await env.untilCondition("shop", "Healthy", "False/Degraded");
  assert.equal(message, "1 of 1 object: Deployment t1/web (0 of 2 available)");
  assert.equal((await env.condition("shop", "Applied"))?.text, "True/Applied");
  await env.setObjectStatus(web, availableStatus(1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
});

Deno.test("health: an entry is not assessed for a new Render until that Render is applied", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const old = deployment("web", "web:1");
  const next = deployment("web", "web:2");
  const first = await env.rollOut("shop", old);
  await env.setObjectStatus(old, availableStatus(1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");

  const second = await env.startRollout("shop", next);
  await env.untilCondition("shop", "Healthy", "Unknown/Progressing");
  await env.advance(5000);
  let entry = await env.entry("shop", "Deployment/web");
  assert.deepEqual([entry?.renderRef, entry?.assessedRenderRef, entry?.state], [second, first, "Healthy"]);

  // After the apply, the Deployment's status still describes the previous generation.
  await env.apply("shop", next);
  await env.markApplied("shop", second);
  await env.until("the new Render is assessed", async () => {
    entry = await env.entry("shop", "Deployment/web");
    return entry?.assessedRenderRef === second;
  });
  assert.equal(entry?.state, "Progressing");
  await env.setObjectStatus(next, availableStatus(2));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
});

Deno.test("health: a stale cached object does not count as healthy for the new Render", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const old = deployment("web", "web:1");
  const next = deployment("web", "web:2");
  await env.rollOut("shop", old);
  await env.setObjectStatus(old, availableStatus(1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  // Watches deliver no more events, but other requests still succeed.
  env.freezeWatches();
  const second = await env.rollOut("shop", next);
  await env.until(
    "the new Render is assessed",
    async () => (await env.entry("shop", "Deployment/web"))?.assessedRenderRef === second,
  );
  assert.equal((await env.entry("shop", "Deployment/web"))?.state, "Progressing");
});

for (const name of ["updated", "added"]) {
  Deno.test(`health: an ${name} object that is deleted before the watch catches up becomes Missing`, async () => {
    await using env = await createEnvironment();
    await env.createRelease("shop");
    env.start(healthRole);
    await env.rollOut("shop", configMap("updated", { a: "1" }));
    await env.untilCondition("shop", "Healthy", "True/Healthy");
    env.freezeWatches();
    const object = configMap(name, { a: "2" });
    const getEntry = () => env.entry("shop", `ConfigMap/${name}`);
    const ref = await env.rollOut("shop", object);
    await env.until("the new Render is assessed", async () => (await getEntry())?.assessedRenderRef === ref);
    assert.equal((await getEntry())?.state, "Healthy");
    assert.deepEqual(
      env.nonWatchRequests.filter((r) => r.endsWith(`/${name}`)),
      [],
      "the list makes a GET unnecessary",
    );

    env.resumeWatches();
    await env.target.delete(getResource(object), object.metadata);
    await env.until("the object is Missing", async () => (await getEntry())?.state === "Missing", 1000);
    await env.untilCondition("shop", "Healthy", "False/Degraded");
  });
}

Deno.test("health: a wave that is applied is assessed while the next one waits", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const one = configMap("one", {});
  const two = configMap("two", {}, 1);
  const ref = await env.startRollout("shop", one, two);
  await env.apply("shop", one);
  await env.status("shop", (status) => {
    status.waves = [{ wave: 0, objects: 1, applied: 1, healthy: 0 }, { wave: 1, objects: 1, applied: 0, healthy: 0 }];
  });
  await env.until(
    "wave 0 is assessed",
    async () => (await env.entry("shop", "ConfigMap/one"))?.assessedRenderRef === ref,
  );
  await env.advance(3000);
  assert.equal((await env.entry("shop", "ConfigMap/two"))?.state, undefined, "an unapplied object has no state");
  await env.untilCondition("shop", "Healthy", "Unknown/Progressing");
});

Deno.test("health: a deleted object is Missing until it is recreated", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const cfg = configMap("cfg", { a: "1" });
  const ref = await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.target.delete({ group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true }, {
    namespace: NS,
    name: "cfg",
  });
  assert.match(
    await env.untilCondition("shop", "Healthy", "False/Degraded"),
    /ConfigMap t1\/cfg \(not found on the cluster\)/,
  );
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.state, "Missing");
  await env.apply("shop", cfg);
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  assert.equal((await env.entry("shop", "ConfigMap/cfg"))?.assessedRenderRef, ref);
});

Deno.test("health: an object stays Healthy after its owner label is removed", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.edit(cfg, { metadata: { labels: { "convoy.kumodo.io/release-uid": null } } });
  await env.advance(3000);
  assert.equal((await env.condition("shop", "Healthy"))?.text, "True/Healthy");
});

Deno.test("health: all objects are Unknown during a cluster outage and recover afterward", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const ref = await env.rollOut("shop", configMap("cfg", {}));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  env.down = true;
  await env.untilCondition("shop", "Healthy", "Unknown/ClusterUnreachable");
  let entry = await env.entry("shop", "ConfigMap/cfg");
  assert.deepEqual([entry?.state, entry?.assessedRenderRef], ["Unknown", ref]);
  assert.equal((await env.get("shop")).status?.healthSummary?.unknown, 1);
  env.down = false;
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  entry = await env.entry("shop", "ConfigMap/cfg");
  assert.equal(entry?.state, "Healthy");
});

Deno.test("health: an unbound WaitForFirstConsumer claim is Healthy, and its StorageClass is read once", async () => {
  await using env = await createEnvironment();
  const storageClass = (name: string, volumeBindingMode: string, isDefault = false) =>
    env.target.create({
      group: "storage.k8s.io",
      version: "v1",
      plural: "storageclasses",
      kind: "StorageClass",
      namespaced: false,
    }, {
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: {
        name,
        ...(isDefault ? { annotations: { "storageclass.kubernetes.io/is-default-class": "true" } } : {}),
      },
      provisioner: "x.example",
      volumeBindingMode,
    } as never);
  await storageClass("std", "WaitForFirstConsumer", true);
  await storageClass("now", "Immediate");
  const claim = (name: string, storageClassName?: string) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name, namespace: NS },
    spec: {
      accessModes: ["ReadWriteOnce"],
      resources: { requests: { storage: "1Gi" } },
      ...(storageClassName ? { storageClassName } : {}),
    },
  });
  await env.createRelease("shop");
  env.start(healthRole);
  await env.rollOut("shop", claim("a", "std"), claim("b"), claim("c", "now"), claim("d", "std"));
  await env.untilCondition("shop", "Healthy", "Unknown/Progressing");
  await env.until("all claims are assessed", async () => (await env.entry("shop", "PersistentVolumeClaim/d"))?.state);
  for (const name of ["a", "b", "d"]) {
    const entry = await env.entry("shop", `PersistentVolumeClaim/${name}`);
    assert.deepEqual(
      [entry?.state, entry?.message],
      ["Healthy", "waiting for the first consumer (rule: built-in)"],
      name,
    );
  }
  assert.equal((await env.entry("shop", "PersistentVolumeClaim/c"))?.state, "Progressing");
  assert.equal(env.nonWatchRequests.filter((r) => r.endsWith("/storageclasses/std")).length, 1);
});

Deno.test("health: spec.healthRules are applied, and changing them triggers a new assessment", async () => {
  await using env = await createEnvironment();
  const cfg = configMap("cfg", { phase: "Broken" });
  await env.createRelease("shop", {
    healthRules: [{ group: "", kind: "ConfigMap", degraded: "object.data.phase == 'Broken'" }],
  });
  env.start(healthRole);
  await env.rollOut("shop", cfg);
  assert.match(await env.untilCondition("shop", "Healthy", "False/Degraded"), /matches the "degraded" expression/);
  const release = await env.get("shop");
  release.spec.healthRules = [{ group: "", kind: "ConfigMap", degraded: "nonsense(" }];
  await env.client.update(RELEASES, release);
  assert.match(
    await env.untilCondition("shop", "Healthy", "Unknown/NotAssessed"),
    /Cannot evaluate the "degraded" expression/,
  );
});

Deno.test("health: a Release's results are written at most once per second", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const web = deployment("web", "web:1", 50);
  await env.rollOut("shop", web);
  await env.until("web is assessed", async () => (await env.entry("shop", "Deployment/web"))?.state === "Progressing");
  await env.advance(2000);
  const version = async () => Number((await env.inventory("shop")).metadata.resourceVersion);
  let last = await version();
  let writes = 0;
  for (let i = 1; i <= 30; i++) {
    await env.setObjectStatus(web, { observedGeneration: 1, replicas: 50, updatedReplicas: i });
    await env.advance(100);
    const now = await version();
    if (now !== last) writes++;
    last = now;
  }
  assert.ok(writes >= 2 && writes <= 4, `${writes} writes in 3 s`);
});

Deno.test("health: a steady state causes no writes and no requests to the target cluster", async () => {
  await using env = await createEnvironment();
  env.start(healthRole);
  for (const name of ["a", "b", "c"]) {
    await env.createRelease(name);
    await env.rollOut(name, configMap(name, {}), configMap(`${name}2`, {}));
  }
  for (const name of ["a", "b", "c"]) await env.untilCondition(name, "Healthy", "True/Healthy");
  await env.advance(5000);
  const before = await Promise.all(["a", "b", "c"].map(async (n) => [await env.get(n), await env.inventory(n)]));
  env.requests.length = 0;
  await env.advance(60_000);
  assert.deepEqual(env.nonWatchRequests, []);
  assert.deepEqual(
    await Promise.all(["a", "b", "c"].map(async (n) => [await env.get(n), await env.inventory(n)])),
    before,
  );
});

Deno.test("health: a restart changes no status and sends only watch requests", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  await env.rollOut("shop", configMap("cfg", {}));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.advance(3000);
  await env.stop();
  const before = await env.get("shop");
  env.requests.length = 0;
  env.start(healthRole);
  await env.advance(10_000);
  assert.deepEqual(await env.get("shop"), before);
  assert.deepEqual(env.nonWatchRequests, []);
});

Deno.test("health: objects that await pruning are not counted", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  await env.rollOut("shop", configMap("a", {}), configMap("b", {}));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  const second = await env.rollOut("shop", configMap("a", { x: "1" }));
  await env.until(
    "ConfigMap a is assessed",
    async () => (await env.entry("shop", "ConfigMap/a"))?.assessedRenderRef === second,
  );
  await env.target.delete({ group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true }, {
    namespace: NS,
    name: "b",
  });
  await env.advance(3000);
  assert.equal((await env.condition("shop", "Healthy"))?.text, "True/Healthy");
  assert.equal((await env.get("shop")).status?.healthSummary?.healthy, 1);
});

Deno.test("health: the initial Unknown condition of a new Release is delayed", async () => {
  await using env = await createEnvironment();
  await env.createRelease("new");
  env.start(healthRole);
  await env.advance(15_000);
  assert.equal(await env.condition("new", "Healthy"), undefined);
  await env.startRollout("new", configMap("x", {}));
  await env.advance(7_000);
  assert.equal(await env.condition("new", "Healthy"), undefined);
  await env.untilCondition("new", "Healthy", "Unknown/Progressing");
});

Deno.test("health: the condition explains that a Release has no objects or no Cluster", async () => {
  await using env = await createEnvironment();
  await env.createRelease("empty");
  await env.createRelease("lost", { cluster: { name: "nowhere" } });
  // After a source failure no objects are expected, so the condition is written without delay.
  await env.status("empty", (status) => setApplied(status, "False", "SourceFailed"));
  env.start(healthRole);
  await env.untilCondition("empty", "Healthy", "Unknown/NotAssessed");
  await env.startRollout("lost", configMap("x", {}));
  await env.until(
    "the missing Cluster is reported",
    async () => (await env.condition("lost", "Healthy"))?.message.includes("nowhere"),
  );
});

Deno.test("health: a completed Job stays Healthy after its TTL deletes it", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const job = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "once", namespace: NS },
    spec: {
      ttlSecondsAfterFinished: 1,
      template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "x" }] } },
    },
  };
  await env.rollOut("shop", job);
  await env.setObjectStatus(job, {
    startTime: "2026-01-01T00:00:00Z",
    completionTime: "2026-01-01T00:00:01Z",
    succeeded: 1,
    conditions: [
      { type: "SuccessCriteriaMet", status: "True" },
      { type: "Complete", status: "True" },
    ],
  });
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.target.delete({ group: "batch", version: "v1", plural: "jobs", kind: "Job", namespaced: true }, {
    namespace: NS,
    name: "once",
  });
  await env.advance(4000);
  assert.equal((await env.condition("shop", "Healthy"))?.text, "True/Healthy");
});

Deno.test("health: deleting the objects of a retired Release does not make it unhealthy", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(healthRole);
  const a = configMap("a", { a: "1" });
  const b = configMap("b", { a: "1" });
  await env.rollOut("shop", a, b);
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await env.client.patch(RELEASES, { namespace: NS, name: "shop" }, {
    type: "merge",
    body: { spec: { desiredState: "Retired" } },
  });
  // Delete only one object, as if a finalizer blocked the other.
  await env.target.delete(getResource(a), a.metadata);
  await env.advance(5000);
  const condition = await env.condition("shop", "Healthy");
  assert.deepEqual(condition, {
    text: "Unknown/NotAssessed",
    message: "There is nothing to assess: the Release is retired",
  });
});
