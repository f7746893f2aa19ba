import assert from "node:assert/strict";
import { DiscoveryError, failure, type Resource, type Unstructured } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { type Target, TargetError, type Targets, type TargetWatchHandler } from "../../shared/cluster/target/mod.ts";
import type { LiveChange } from "./mod.ts";
import { LiveObjects } from "./live_objects.ts";

/** A fake target cluster whose watch events are emitted by the test. */
class FakeTargets {
  readonly handlers = new Map<string, Set<TargetWatchHandler>>();
  readonly objects = new Map<string, Unstructured>();
  discoveryCalls = 0;
  served = new Set(["ConfigMap", "Secret"]);
  setReachable: (cluster: string, reachable: boolean, removed?: boolean) => void = () => {};
  readonly target: { -readonly [K in keyof Target]: Target[K] } = {
    key: "t1/c1",
    epoch: 0,
    identify: () => Promise.resolve(undefined),
    client: undefined as never,
    resourceFor: (gk) => {
      this.discoveryCalls++;
      if (!this.served.has(gk.kind)) return Promise.resolve(undefined);
      return Promise.resolve({ ...gk, version: "v1", plural: `${gk.kind.toLowerCase()}s`, namespaced: true });
    },
    capabilities: () => Promise.resolve({ kubeVersion: "v1.36.0", apiVersions: [] }),
    confirmDiscovery: async () => {},
    invalidateDiscovery: () => {},
    watch: (resource: Resource, handler) => {
      const set = this.handlers.get(resource.plural) ?? new Set();
      this.handlers.set(resource.plural, set.add(handler));
      return () => set.delete(handler);
    },
    cached: (_resource, key) => this.objects.get(key),
  };

  get targets(): Targets {
    return {
      get: (_namespace, cluster) =>
        cluster === "c1"
          ? Promise.resolve(this.target)
          : Promise.reject(new TargetError("ClusterNotFound", `Cluster ${cluster} does not exist`)),
      onChange: (handler) => {
        this.setReachable = handler;
        return () => {};
      },
      probe: () => Promise.reject(new Error("probe is not implemented by FakeTargets")),
      getExpiry: () => undefined,
      close: () => {},
    };
  }

  get watches(): number {
    return this.handlers.values().reduce((sum, handlers) => sum + handlers.size, 0);
  }

  each(plural: string, emit: (handler: TargetWatchHandler) => void): void {
    for (const handler of this.handlers.get(plural) ?? []) emit(handler);
  }
}

const object = (name: string, release: string, resourceVersion = "1"): Unstructured => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace: "t1", resourceVersion, annotations: { "convoy.kumodo.io/release": release } },
});
const entry = (kind: string, name = "x") => ({ group: "", kind, namespace: "t1", name, version: "v1" });

function setUp() {
  const fake = new FakeTargets();
  const clock = new FakeClock();
  const changes: LiveChange[] = [];
  const enqueued: string[] = [];
  const live = new LiveObjects(fake.targets, clock, {
    onChange: (c) => changes.push(c),
    onWatchStateChange: (r) => enqueued.push(r),
  });
  const attach = (release: string, ...kinds: string[]) =>
    live.attach(release, "t1", "c1", kinds.map((k) => entry(k)), false);
  return { fake, clock, live, changes, enqueued, attach };
}

Deno.test("LiveObjects shares one watch and one discovery request per kind among all Releases", async () => {
  const env = setUp();
  for (let i = 0; i < 100; i++) await env.attach(`t1/r${i}`, "ConfigMap");
  await env.attach("t1/r0", "ConfigMap", "Secret");
  for (let i = 0; i < 100; i++) await env.attach(`t1/r${i}`, "ConfigMap");
  assert.equal(env.fake.handlers.get("configmaps")?.size, 1);
  assert.equal(env.fake.handlers.get("secrets")?.size, 0, "an unused watch is stopped");
  assert.equal(env.fake.discoveryCalls, 2);
  for (let i = 0; i < 100; i++) env.live.detach(`t1/r${i}`);
  assert.equal(env.fake.handlers.get("configmaps")?.size, 0);
  assert.equal(env.fake.watches, 0);
  env.live.close();
});

Deno.test("LiveObjects maps events to Releases by annotation and flags the initial list", async () => {
  const env = setUp();
  await env.attach("t1/a", "ConfigMap");
  env.fake.each("configmaps", (w) => w.onChange(object("x", "t1/a"), undefined));
  env.fake.each("configmaps", (w) => w.onSynced?.());
  assert.deepEqual(env.enqueued, ["t1/a"]);
  env.fake.each("configmaps", (w) => w.onChange(object("x", "t1/a", "2"), object("x", "t1/a")));
  env.fake.each("configmaps", (w) => w.onDelete(object("x", "t1/a", "3")));
  env.fake.each("configmaps", (w) => w.onChange({ ...object("y", ""), metadata: { name: "y" } }, undefined));
  assert.deepEqual(env.changes.map((c) => [c.release, c.entry, c.initial, c.object !== undefined]), [
    ["t1/a", "|ConfigMap|t1|x", true, true],
    ["t1/a", "|ConfigMap|t1|x", false, true],
    ["t1/a", "|ConfigMap|t1|x", false, false],
  ]);
  env.live.close();
});

Deno.test("LiveObjects.attach fails while a watch is disconnected or the cluster is unreachable", async () => {
  const env = setUp();
  await env.attach("t1/a", "ConfigMap");
  env.fake.each("configmaps", (w) => w.onSynced?.());
  env.fake.each("configmaps", (w) => w.onLost?.(new Error("gone")));
  assert.deepEqual(env.enqueued, ["t1/a", "t1/a"]);
  await assert.rejects(env.attach("t1/a", "ConfigMap"), { reason: "ClusterUnreachable" });
  env.fake.each("configmaps", (w) => w.onSynced?.());
  await env.attach("t1/a", "ConfigMap");
  env.fake.setReachable("t1/c1", false);
  await assert.rejects(env.attach("t1/a", "ConfigMap"), { reason: "ClusterUnreachable" });
  env.fake.setReachable("t1/c1", true);
  await env.attach("t1/a", "ConfigMap");
  assert.equal(env.enqueued.length, 5);
  env.live.close();
});

Deno.test("LiveObjects: a watch that never syncs makes the cluster count as unreachable", async () => {
  const env = setUp();
  await env.attach("t1/a", "ConfigMap");
  await env.clock.advance(19_000);
  await env.attach("t1/a", "ConfigMap");
  await env.clock.advance(2_000);
  assert.deepEqual(env.enqueued, ["t1/a"]);
  await assert.rejects(env.attach("t1/a", "ConfigMap"), { reason: "ClusterUnreachable" });
  env.live.close();
});

Deno.test("LiveObjects narrows a denied watch for all Releases, and widens it again when it is granted", async () => {
  const env = setUp();
  const attachAll = async () => (await env.attach("t1/b", "Secret"), env.attach("t1/a", "ConfigMap", "Secret"));
  const view = await attachAll();
  const handlers = env.fake.handlers.get("secrets")!;
  for (const scopes of [2, 3, 3]) {
    [...handlers].at(-1)!.onLost?.(failure(403, "Forbidden", "no"));
    await attachAll();
    assert.equal(handlers.size, scopes);
  }
  assert.deepEqual(view.lookup(entry("Secret")), { kind: "unwatchable", message: "cannot get secrets: no" });
  assert.equal(view.lookup(entry("ConfigMap")).kind, "absent");
  [...handlers][0]!.onSynced?.();
  await attachAll();
  assert.equal(handlers.size, 1);
  assert.equal(view.lookup(entry("Secret")).kind, "absent");
  env.live.close();
});

Deno.test("LiveObjects: an unavailable aggregated API affects only its own kinds and is retried", async () => {
  const env = setUp();
  const { resourceFor } = env.fake.target;
  env.fake.target.resourceFor = (gk) =>
    gk.kind === "Thing" ? Promise.reject(new DiscoveryError("its discovery failed")) : resourceFor(gk);
  await env.attach("t1/a", "ConfigMap", "Secret", "Thing");
  env.fake.each("secrets", (w) => w.onLost?.(failure(503, "ServiceUnavailable", "no answer")));
  env.fake.each("configmaps", (w) => w.onSynced?.());
  const view = await env.attach("t1/a", "ConfigMap", "Secret", "Thing");
  assert.deepEqual(["ConfigMap", "Secret", "Thing"].map((k) => view.lookup(entry(k)).kind), [
    "absent",
    "unwatchable",
    "unwatchable",
  ]);
  env.enqueued.length = 0;
  env.fake.target.resourceFor = resourceFor;
  env.fake.served.add("Thing");
  await env.clock.advance(60_000);
  assert.ok(env.enqueued.includes("t1/a"));
  await env.attach("t1/a", "ConfigMap", "Secret", "Thing");
  assert.ok(env.fake.handlers.has("things"));
  env.live.close();
});

Deno.test("LiveObjects retries discovery for an unserved kind sooner during a rollout", async () => {
  const env = setUp();
  const attach = (eager: boolean) => env.live.attach("t1/a", "t1", "c1", [entry("App")], eager);
  const view = await attach(false);
  assert.equal(view.lookup(entry("App")).kind, "unserved");
  const previousCalls = env.fake.discoveryCalls;
  await attach(false);
  assert.equal(env.fake.discoveryCalls, previousCalls);
  await env.clock.advance(2_000);
  env.fake.served.add("App");
  const eager = await attach(true);
  assert.notEqual(eager.lookup(entry("App")).kind, "unserved");
  env.live.close();
});

Deno.test("LiveObjects enqueues the Releases of an unserved kind until it is served", async () => {
  const env = setUp();
  for (let i = 1; i <= 2; i++) {
    await env.attach("t1/a", "App");
    await env.clock.advance(10_000);
    assert.equal(env.enqueued.length, i);
  }
  env.fake.served.add("App");
  assert.equal((await env.attach("t1/a", "App")).lookup(entry("App")).kind, "absent");
  env.live.close();
});

Deno.test("LiveObjects stops the watches on the previous cluster when a Release changes clusters", async () => {
  const env = setUp();
  await env.attach("t1/a", "ConfigMap");
  await assert.rejects(env.live.attach("t1/a", "t1", "other", [entry("ConfigMap")], false), {
    reason: "ClusterNotFound",
  });
  assert.equal(env.fake.watches, 0);
  env.fake.setReachable("t1/c1", true);
  env.fake.setReachable("t1/other", true);
  assert.deepEqual(env.enqueued, ["t1/a"], "only the new cluster enqueues the Release");
  env.live.close();
});

Deno.test("LiveObjects.detach() forgets a Release whose attach failed during an outage", async () => {
  const { fake, enqueued, live, attach } = setUp();
  const { resourceFor } = fake.target;
  fake.target.resourceFor = () => Promise.reject(new TargetError("ClusterUnreachable", "down"));
  await assert.rejects(attach("t1/deleted", "ConfigMap"), /down/);
  live.detach("t1/deleted");
  fake.target.resourceFor = resourceFor;
  await attach("t1/other", "ConfigMap");
  assert.deepEqual(enqueued, []);
  live.close();
});

Deno.test("LiveObjects does not remember a removed Cluster as unreachable", async () => {
  const { fake, live, attach } = setUp();
  fake.setReachable("t1/c1", false);
  fake.setReachable("t1/c1", false, true);
  await attach("t1/a", "ConfigMap");
  live.close();
});
