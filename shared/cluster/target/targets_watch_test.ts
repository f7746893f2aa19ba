import assert from "node:assert/strict";
import { failure, type KubeObject, TransportError } from "../../kube/client/mod.ts";
import { OWNER_LABEL, type TargetsOptions } from "./mod.ts";

import { CONFIG_MAP_KEY, createFixture, type FakeCluster, MAPS } from "../../../tests/support/cluster/target.ts";

const mapEvent = (type: string, name: string, resourceVersion: string) => ({
  type,
  object: {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "n", name, uid: name, resourceVersion, managedFields: [{ manager: "convoy" }] },
  },
});
const initialEnd = (resourceVersion: string) => ({
  type: "BOOKMARK",
  object: {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { resourceVersion, annotations: { "k8s.io/initial-events-end": "true" } },
  },
});

function listener() {
  const log: string[] = [];
  return {
    log,
    handler: {
      onChange: (o: KubeObject, old?: KubeObject) => log.push(`${old ? "~" : "+"}${o.metadata.name}`),
      onDelete: (o: KubeObject) => log.push(`-${o.metadata.name}`),
      onSynced: () => log.push("synced"),
      onLost: (error: Error) => log.push(`lost: ${error.message}`),
    },
  };
}

const FORBIDDEN = JSON.stringify(failure(403, "Forbidden", "forbidden").status);

async function startWatch(options: Partial<TargetsOptions> = {}, response?: FakeCluster["plainResponse"]) {
  const env = createFixture(options);
  env.fake.plainResponse = response;
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  const first = listener();
  const remove = target.watch(MAPS, first.handler);
  await env.clock.advance(0);
  const stream = env.fake.streams[0]!;
  return { ...env, target, first, remove, stream };
}

Deno.test("Target.watch() shares one label-filtered watch, and replays cached objects to a new handler", async () => {
  const env = await startWatch();
  const query = new URL(`http://x${env.stream.path}`).searchParams;
  assert.equal(query.get("labelSelector"), OWNER_LABEL);
  assert.throws(() => env.target.cached(MAPS, "n/a"), { reason: "ClusterUnreachable" });
  env.stream.send(mapEvent("ADDED", "a", "1"));
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  assert.deepEqual(env.first.log, ["+a", "synced"]);
  const second = listener();
  const removeSecond = env.target.watch(MAPS, second.handler);
  assert.deepEqual(second.log, ["+a", "synced"]);
  env.stream.send(mapEvent("MODIFIED", "a", "6"));
  env.stream.send(mapEvent("DELETED", "a", "7"));
  await env.clock.advance(0);
  assert.deepEqual(env.first.log.slice(2), ["~a", "-a"]);
  assert.deepEqual(second.log.slice(2), ["~a", "-a"]);
  removeSecond();
  env.stream.send(mapEvent("ADDED", "b", "8"));
  await env.clock.advance(0);
  assert.equal(second.log.length, 4);
  assert.equal(env.target.cached(MAPS, "n/b")?.metadata.resourceVersion, "8");
  assert.equal(env.target.cached(MAPS, "n/b")?.metadata.managedFields?.[0]?.manager, "convoy");
  assert.equal(env.target.cached(MAPS, "n/none"), undefined);
  assert.equal(env.fake.streams.length, 1);
  await env.end();
});

Deno.test("Target.watch() stops after the idle timeout unless a handler is added", async () => {
  const env = await startWatch({ idleMs: 10_000 });
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  env.remove();
  env.remove();
  await env.clock.advance(9_000);
  const back = listener();
  const removeBack = env.target.watch(MAPS, back.handler);
  await env.clock.advance(60_000);
  assert.equal(env.stream.closed, false);
  removeBack();
  await env.clock.advance(10_000);
  assert.equal(env.stream.closed, true);
  assert.throws(() => env.target.cached(MAPS, "n/a"), /are not watched/);
  await env.end();
});

Deno.test("Target.watch() hides a short disconnect, and reports a long one and its recovery", async () => {
  const env = await startWatch();
  env.stream.send(mapEvent("ADDED", "a", "1"));
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  env.first.log.length = 0;
  env.stream.end(new TransportError("reset"));
  await env.clock.advance(4_000);
  assert.equal(env.fake.streams.length, 2);
  assert.deepEqual(env.first.log, []);
  env.fake.down = new TransportError("Cannot reach https://fake: refused");
  env.fake.streams[1]!.end(new TransportError("reset"));
  await env.clock.advance(6_000);
  assert.equal(env.first.log.length, 1);
  assert.match(env.first.log[0]!, /^lost: /);
  assert.throws(() => env.target.cached(MAPS, "n/a"), { reason: "ClusterUnreachable" });
  await env.clock.advance(120_000);
  assert.equal(env.first.log.length, 1);
  env.fake.down = undefined;
  for (let i = 0; i < 100; i++) await env.clock.advance(1_000);
  assert.equal(env.first.log[1], "synced");
  assert.equal(env.target.cached(MAPS, "n/a")?.metadata.name, "a");
  await env.end();
});

Deno.test("Target.watch() does not resume a watch that stays open and silent beyond its timeout", async () => {
  const env = await startWatch();
  env.stream.send(mapEvent("ADDED", "a", "1"));
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  const text = JSON.stringify({ metadata: { resourceVersion: "9" }, items: [] });
  env.fake.plainResponse = { code: 200, text, path: "limit=" };
  for (let i = 0; i < 160; i++) await env.clock.advance(1_000);
  assert.deepEqual(env.first.log, ["+a", "synced", "-a"]);
  await env.end();
});

Deno.test("Target.watch() relists after a disconnect if the cluster's identity cannot be read", async () => {
  const env = await startWatch({}, { code: 403, text: FORBIDDEN, path: "/namespaces?" });
  env.stream.send(mapEvent("ADDED", "a", "99"));
  env.stream.send(initialEnd("100"));
  await env.clock.advance(0);
  env.stream.end(new TransportError("reset"));
  for (let i = 0; i < 20 && env.fake.streams.length === 1; i++) await env.clock.advance(500);
  env.fake.streams[1]!.send(initialEnd("8"));
  await env.clock.advance(0);
  assert.equal(env.target.cached(MAPS, "n/a"), undefined);
  await env.end();
});

Deno.test("Target.watch() reports a denial to a later handler, and retries once a minute", async () => {
  const env = await startWatch({}, { code: 403, text: FORBIDDEN, path: "/configmaps" });
  const second = listener();
  for (let i = 0; i < 100; i++) await env.clock.advance(1_000);
  env.target.watch(MAPS, second.handler);
  assert.match(second.log.join(), /^lost: /);
  assert.equal(env.fake.requests.filter((request) => request.includes("/configmaps")).length, 3);
  env.fake.plainResponse = undefined;
  for (let i = 0; i < 60; i++) await env.clock.advance(1_000);
  env.fake.streams[0]!.send(initialEnd("5"));
  await env.clock.advance(0);
  assert.equal(second.log[1], "synced");
  await env.end();
});

Deno.test("Target.watch() sends only probes while the cluster is unreachable", async () => {
  const env = await startWatch();
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  env.fake.down = new TransportError("refused");
  env.stream.end(new TransportError("reset"));
  await env.clock.advance(60_000);
  env.fake.requests.length = 0;
  await env.clock.advance(600_000);
  assert(env.fake.requests.length >= 5 && env.fake.requests.length <= 12, `${env.fake.requests.length} requests`);
  assert(env.fake.requests.every((r) => r.startsWith("GET /version ")));
  await env.end();
});

for (
  const [name, identity, logged] of [
    ["another cluster at the same address", { id: "two", revision: "900" }, "another cluster"],
    ["a cluster restored from a backup", { id: "one", revision: "50" }, "an older state of the cluster"],
  ] as const
) {
  Deno.test(`Target.watch() detects ${name} after a disconnect and relists`, async () => {
    const env = await startWatch();
    env.stream.send(mapEvent("ADDED", "gone", "98"));
    env.stream.send(mapEvent("ADDED", "kept", "99"));
    env.stream.send(initialEnd("100"));
    await env.clock.advance(0);
    assert.equal(env.target.epoch, 0);
    env.first.log.length = 0;
    env.changes.length = 0;
    env.fake.identity = identity;
    env.stream.end(new TransportError("reset"));
    for (let i = 0; i < 20 && env.fake.streams.length === 1; i++) await env.clock.advance(500);
    const next = env.fake.streams[1]!;
    assert.equal(new URL(`http://x${next.path}`).searchParams.get("sendInitialEvents"), "true");
    next.send(mapEvent("ADDED", "kept", "7"));
    next.send(initialEnd("8"));
    await env.clock.advance(0);
    assert.deepEqual(env.first.log.filter((line) => !line.startsWith("lost")), ["-gone", "~kept"]);
    assert.equal(env.target.cached(MAPS, "n/kept")?.metadata.resourceVersion, "7");
    assert.equal(env.target.epoch, 1);
    assert.deepEqual(env.changes, ["fleet/prod true"]);
    assert(JSON.stringify(env.logger.lines).includes(logged));
    await env.end();
  });
}

Deno.test("Target.watch() relists when a probe detects that the cluster was replaced", async () => {
  const env = await startWatch();
  env.stream.send(mapEvent("ADDED", "gone", "98"));
  env.stream.send(initialEnd("100"));
  await env.clock.advance(0);
  const cluster = env.set("prod");
  assert.equal((await env.targets.probe(cluster)).id, "one");
  env.fake.identity = { id: "two", revision: "3" };
  assert.equal((await env.targets.probe(cluster)).id, "two");
  for (let i = 0; i < 20 && env.fake.streams.length === 1; i++) await env.clock.advance(500);
  env.fake.streams[1]!.send(initialEnd("4"));
  await env.clock.advance(0);
  assert.equal(env.target.cached(MAPS, "n/gone"), undefined);
  await env.end();
});

Deno.test("Target.watch() treats an unserved kind as empty until it is served again", async () => {
  const env = await startWatch();
  env.stream.send(mapEvent("ADDED", "a", "1"));
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  env.first.log.length = 0;
  env.fake.unserved = true;
  env.stream.end();
  // Advance in steps, because a single advance does not settle all the promises between two timers.
  for (let i = 0; i < 20; i++) await env.clock.advance(500);
  assert.deepEqual(env.first.log, ["-a"]);
  assert.equal(env.target.cached(MAPS, "n/a"), undefined);
  env.fake.requests.length = 0;
  for (let i = 0; i < 300; i++) await env.clock.advance(1_000);
  for (const path of ["/api/v1/configmaps", "/api/v1"]) {
    const { length } = env.fake.requests.filter((request) => request.startsWith(`GET ${path} `));
    assert(length >= 5 && length <= 12, `${length} requests to ${path} for an unserved kind`);
  }
  assert(env.fake.requests.length <= 24);
  assert.deepEqual(env.first.log, ["-a"]);
  env.fake.unserved = false;
  for (let i = 0; i < 40 && env.fake.streams.length === 1; i++) await env.clock.advance(1_000);
  const stream = env.fake.streams.at(-1)!;
  stream.send(mapEvent("ADDED", "a", "90"));
  stream.send(initialEnd("91"));
  await env.clock.advance(0);
  assert.deepEqual(env.first.log, ["-a", "+a"]);
  await env.end();
});

Deno.test("Target.watch() calls onLost when the Cluster is deleted", async () => {
  const env = await startWatch();
  env.stream.send(initialEnd("5"));
  await env.clock.advance(0);
  env.fake.requests.length = 0;
  env.drop("prod");
  assert.match(env.first.log.at(-1)!, /lost: Cluster fleet\/prod does not exist/);
  await env.clock.advance(60_000);
  assert.deepEqual(env.fake.requests, []);
  await env.end();
});

Deno.test("Targets.probe() returns the version and resource count, reloads the Secret and closes the breaker", async () => {
  const env = createFixture();
  const cluster = env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  assert.deepEqual(await env.targets.probe(cluster), { version: "v1.36.3", resources: 1, id: "one" });
  env.secret("prod", { kubeconfig: "k2" });
  await env.targets.probe(cluster);
  assert.deepEqual(env.fake.connects, ["k1", "k2"]);
  env.fake.down = new TransportError("Cannot reach https://fake: refused");
  for (let i = 0; i < 3; i++) await assert.rejects(env.targets.probe(cluster), { reason: "ClusterUnreachable" });
  const target = await env.targets.get("fleet", "prod");
  await assert.rejects(target.client.get(MAPS, CONFIG_MAP_KEY), /retrying in/);
  env.fake.down = undefined;
  await env.targets.probe(cluster);
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  env.fake.unauthorized = true;
  await assert.rejects(env.targets.probe(cluster), /the server rejected the credentials \(401 .*renew the kubeconfig/);
  await assert.rejects(env.targets.probe(env.set("prod", { suspend: true })), { reason: "Suspended" });
  await env.end();
});
