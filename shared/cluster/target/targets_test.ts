import assert from "node:assert/strict";
import { createMetrics } from "../../base/runtime/mod.ts";
import { TransportError } from "../../kube/client/mod.ts";
import { TargetError } from "./mod.ts";

import { CONFIG_MAP_KEY, createFixture, MAPS } from "../../../tests/support/cluster/target.ts";

Deno.test("createTargets() opens one connection per cluster on first use", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  assert.deepEqual(env.fake.connects, []);
  const target = await env.targets.get("fleet", "prod");
  assert.equal(target.key, "fleet/prod");
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  assert.equal(await env.targets.get("fleet", "prod"), target);
  assert.deepEqual(env.fake.connects, ["k1"]);
  assert.equal((await target.resourceFor({ group: "", kind: "ConfigMap" }))?.plural, "configmaps");
  assert.equal(await target.resourceFor({ group: "", kind: "Nothing" }), undefined);
  await env.end();
});

Deno.test("createTargets(): spec.inCluster needs no Secret", async () => {
  const env = createFixture();
  env.set("self", { inCluster: true });
  await (await env.targets.get("fleet", "self")).client.get(MAPS, CONFIG_MAP_KEY);
  assert.deepEqual(env.fake.connects, ["in-cluster"]);
  await env.end();
});

const BROKEN: [string, (env: ReturnType<typeof createFixture>) => void, string, RegExp][] = [
  ["a Cluster that does not exist", () => {}, "ClusterNotFound", /Cluster fleet\/prod does not exist; create it/],
  ["a suspended Cluster", (env) => env.set("prod", { suspend: true }), "Suspended", /unset spec.suspend/],
  [
    "a Cluster without a Secret reference",
    (env) => env.set("prod", { kubeconfigSecretRef: undefined } as never),
    "ClusterUnreachable",
    /set spec.kubeconfigSecretRef.name/,
  ],
  [
    "a missing Secret",
    (env) => env.set("prod"),
    "ClusterUnreachable",
    /Secret fleet\/prod-kubeconfig does not exist; create it with a kubeconfig under key "kubeconfig"/,
  ],
  [
    "a Secret without the key",
    (env) => {
      env.set("prod");
      env.secret("prod", { value: "s3cr3t" });
    },
    "ClusterUnreachable",
    /has no key "kubeconfig" \(it has "value"\).*spec.kubeconfigSecretRef.key/,
  ],
  [
    "an invalid kubeconfig",
    (env) => {
      env.set("prod");
      env.secret("prod", { kubeconfig: "bad s3cr3t" });
    },
    "ClusterUnreachable",
    /Cannot use the kubeconfig in Secret fleet\/prod-kubeconfig, key "kubeconfig"/,
  ],
];
for (const [name, arrange, reason, message] of BROKEN) {
  Deno.test(`createTargets() reports ${reason} with a remediation hint for ${name}`, async () => {
    const env = createFixture();
    arrange(env);
    await assert.rejects(env.targets.get("fleet", "prod"), (error: unknown) => {
      assert(error instanceof TargetError, String(error));
      assert.equal(error.reason, reason);
      assert.match(error.message, message);
      assert(!error.message.includes("s3cr3t"));
      return true;
    });
    assert.deepEqual(env.fake.connects, []);
    await env.end();
  });
}

const withUser = (user: object) =>
  JSON.stringify({
    clusters: [{ name: "k", cluster: { server: "https://127.0.0.1:1" } }],
    users: [{ name: "u", user }],
    contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
    "current-context": "c",
  });
const REJECTED_KUBECONFIGS: [string, string, RegExp][] = [
  ["that is incomplete", "token: s3cr3t", /: it has no "clusters" list; provide a complete kubeconfig$/],
  [
    "that uses an exec plugin",
    withUser({ exec: { apiVersion: "client.authentication.k8s.io/v1", command: "/bin/false", args: ["s3cr3t"] } }),
    /: user "u" uses an exec plugin, which is not allowed by default; allow it with --credential-plugins, or/,
  ],
  // A file reference would let the kubeconfig's author send Convoy's own token to another server.
  [
    "that references a local file",
    withUser({ tokenFile: "/var/run/secrets/kubernetes.io/serviceaccount/token", token: "s3cr3t" }),
    /: user "u" references a local file \(tokenFile\), which is not allowed; embed the file's contents/,
  ],
];
for (const [name, kubeconfig, message] of REJECTED_KUBECONFIGS) {
  Deno.test(`createTargets() rejects a kubeconfig ${name} without revealing its contents`, async () => {
    const env = createFixture({ connect: undefined } as never);
    env.set("prod");
    env.secret("prod", { kubeconfig });
    await assert.rejects(env.targets.get("fleet", "prod"), (error: Error) => {
      assert.match(error.message, message);
      assert.match(error.message, /^Cluster fleet\/prod .* Secret fleet\/prod-kubeconfig, key "kubeconfig": /);
      return !error.message.includes("s3cr3t");
    });
    await env.end();
  });
}

Deno.test("createTargets() runs an allowed exec plugin and kills it after a timeout", async () => {
  const exec = { apiVersion: "client.authentication.k8s.io/v1", command: "/bin/sleep", args: ["600"] };
  const env = createFixture({ connect: undefined, allowExecPlugins: true, requestTimeoutMs: 10_000 } as never);
  env.set("prod");
  env.secret("prod", { kubeconfig: withUser({ exec }) });
  const target = await env.targets.get("fleet", "prod");
  const call = assert.rejects(
    target.client.get(MAPS, CONFIG_MAP_KEY),
    /Secret fleet\/prod-kubeconfig, key "kubeconfig" from "\/bin\/sleep": the plugin was killed after 8 s/,
  );
  await env.clock.advance(8_000);
  await call;
  await env.end();
});

Deno.test("Targets.getExpiry() returns the credentials' expiry, and errors mention expired credentials", async () => {
  const env = createFixture();
  const [notBefore, notAfter] = [env.clock.now(), env.clock.now() + 60_000];
  const connect = (text: string) => ({
    ...env.fake.connect(text),
    expiry: { type: "client certificate" as const, notBefore, notAfter },
  });
  const expiring = createFixture({ connect });
  expiring.set("prod");
  expiring.secret("prod", { kubeconfig: "k1" });
  assert.equal(expiring.targets.getExpiry("fleet/prod"), undefined);
  const target = await expiring.targets.get("fleet", "prod");
  const source = 'Secret fleet/prod-kubeconfig, key "kubeconfig"';
  assert.deepEqual(expiring.targets.getExpiry("fleet/prod"), {
    type: "client certificate",
    notBefore,
    notAfter,
    source,
  });
  await expiring.clock.advance(60_000);
  env.fake.unauthorized = true;
  await assert.rejects(
    target.client.get(MAPS, CONFIG_MAP_KEY),
    /whose client certificate expired at 2026-01-01T00:01:00Z$/,
  );
  await expiring.end();
  await env.end();
});

Deno.test("createTargets() notifies handlers when a missing Secret is created", async () => {
  const env = createFixture();
  env.set("prod");
  await assert.rejects(env.targets.get("fleet", "prod"));
  env.secret("prod", { kubeconfig: "k1" });
  await env.clock.advance(30_001);
  env.changes.length = 0;
  await env.targets.get("fleet", "prod");
  assert.deepEqual(env.changes, ["fleet/prod true"]);
  await env.end();
});

Deno.test("createTargets() switches an existing target to rotated credentials", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  env.secret("prod", { kubeconfig: "k2" });
  await env.clock.advance(30_001);
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  assert.deepEqual(env.fake.connects, ["k1", "k2"]);
  // The old credentials are rejected before the rotation is noticed, so the request is retried with the new ones.
  env.secret("prod", { kubeconfig: "k3" });
  env.fake.unauthorized = "k2";
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  assert.deepEqual(env.fake.connects, ["k1", "k2", "k3"]);
  await env.end();
});

Deno.test("createTargets() finishes in-flight requests on the old connection after a rotation", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  const gate = Promise.withResolvers<void>();
  env.fake.gate = gate.promise;
  const calls = Array.from({ length: 5 }, () => target.client.get(MAPS, CONFIG_MAP_KEY));
  await env.clock.advance(0);
  env.secret("prod", { kubeconfig: "k2" });
  await env.targets.probe(env.set("prod"));
  env.fake.gate = undefined;
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  assert.match(env.fake.requests.at(-1)!, / k2$/);
  gate.resolve();
  assert.equal((await Promise.all(calls)).length, 5);
  await env.end();
});

Deno.test("createTargets() applies spec changes immediately, and reconnects only if the settings differ", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  env.set("prod");
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  assert.equal(env.fake.connects.length, 1);
  env.set("prod", { qps: 5, burst: 5 });
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  assert.equal(env.fake.connects.length, 2);
  env.set("prod", { suspend: true });
  await assert.rejects(target.client.get(MAPS, CONFIG_MAP_KEY), { reason: "Suspended" });
  env.drop("prod");
  await assert.rejects(target.client.get(MAPS, CONFIG_MAP_KEY), { reason: "ClusterNotFound" });
  assert.equal(env.changes.at(-1), "fleet/prod false");
  await env.end();
});

Deno.test("createTargets() keeps existing targets working while Convoy's API server is down", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  env.hub.down = new TransportError("hub down");
  await env.clock.advance(60_000);
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  await env.end();
});

Deno.test("createTargets() fails fast after three connection failures, until a probe succeeds", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  env.changes.length = 0;
  env.fake.down = new TransportError("Cannot reach https://fake: refused");
  for (let i = 0; i < 3; i++) {
    await assert.rejects(target.client.get(MAPS, CONFIG_MAP_KEY), { reason: "ClusterUnreachable" });
  }
  const before = env.fake.requests.length;
  await assert.rejects(target.client.get(MAPS, CONFIG_MAP_KEY), (error: unknown) => {
    assert(error instanceof TargetError);
    assert.match(error.message, /^Cluster fleet\/prod cannot be reached: .*refused \(retrying in \d+ s\)$/);
    return true;
  });
  assert.equal(env.fake.requests.length, before, "a request was sent while the breaker was open");
  assert.deepEqual(env.changes, ["fleet/prod false"]);
  env.fake.down = undefined;
  await env.clock.advance(2_000);
  assert.deepEqual(env.changes, ["fleet/prod false", "fleet/prod true"]);
  await target.client.get(MAPS, CONFIG_MAP_KEY);
  await env.end();
});

Deno.test("createTargets() does not open the breaker for authentication errors", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  env.fake.unauthorized = true;
  for (let i = 0; i < 10; i++) {
    await assert.rejects(target.client.get(MAPS, CONFIG_MAP_KEY), (error: unknown) => {
      assert(error instanceof TargetError);
      assert.equal(error.problem, "CredentialsRefused");
      assert.match(
        error.message,
        /^Cluster fleet\/prod cannot be used: the server rejected the credentials \(401 Unauthorized\); renew the kubeconfig in Secret fleet\/prod-kubeconfig, key "kubeconfig"$/,
      );
      return true;
    });
  }
  assert.equal(env.changes.includes("fleet/prod false"), false);
  await env.end();
});

Deno.test("createTargets() limits concurrent requests, and fails queued ones when the breaker opens", async () => {
  const env = createFixture({ maxInFlight: 4, requestTimeoutMs: 10_000 });
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const target = await env.targets.get("fleet", "prod");
  env.fake.hang = true;
  const calls = Array.from(
    { length: 20 },
    () => target.client.get(MAPS, CONFIG_MAP_KEY).then(() => "ok", (e) => e.reason),
  );
  await env.clock.advance(0);
  assert.equal(env.fake.requests.length, 4);
  // Two queued requests take the slots of the first two failures before the third opens the breaker.
  await env.clock.advance(20_000);
  assert.equal(env.fake.requests.filter((r) => !r.includes("/version")).length, 6);
  assert.deepEqual(await Promise.all(calls), Array(20).fill("ClusterUnreachable"));
  await env.end();
});

Deno.test("createTargets() treats a 404 from a proxy as an outage instead of a deleted object", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const { client } = await env.targets.get("fleet", "prod");
  env.fake.plainResponse = { code: 404, text: "<html><h1>404 Not Found</h1></html>" };
  for (let i = 0; i < 3; i++) {
    await assert.rejects(client.delete(MAPS, CONFIG_MAP_KEY), (error: unknown) => {
      assert(error instanceof TargetError, String(error));
      assert.match(error.message, /^Cluster fleet\/prod cannot be reached: .*returned 404 without a Status/);
      return true;
    });
  }
  assert.deepEqual(env.changes.slice(-1), ["fleet/prod false"]);
  await env.clock.advance(120_000);
  assert.deepEqual(env.changes.slice(-1), ["fleet/prod false"]);
  env.fake.plainResponse = undefined;
  await env.clock.advance(120_000);
  assert.deepEqual(env.changes.slice(-1), ["fleet/prod true"]);
  await env.end();
});

Deno.test("createTargets() does not treat an unavailable extension server as a cluster outage", async () => {
  const env = createFixture();
  env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  const { client } = await env.targets.get("fleet", "prod");
  const url = "error trying to reach service: dial tcp 10.0.0.1:443: connect: connection refused";
  for (const text of ["service unavailable\n", url]) {
    env.fake.plainResponse = { code: 503, text, path: "/configmaps" };
    for (let i = 0; i < 5; i++) {
      await assert.rejects(client.get(MAPS, CONFIG_MAP_KEY), { name: "StatusError", code: 503 });
    }
  }
  assert.deepEqual(env.changes, ["fleet/prod true"]);
  env.fake.plainResponse = { code: 503, text: "<html>no backend</html>", path: "/configmaps" };
  await assert.rejects(client.get(MAPS, CONFIG_MAP_KEY), { reason: "ClusterUnreachable" });
  await env.end();
});

Deno.test("createTargets() leaves nothing of a removed Cluster, even if it is being probed", async () => {
  const metrics = createMetrics();
  const expiry = { type: "client certificate" as const, notBefore: 0, notAfter: 1 };
  const env = createFixture({ metrics, connect: (text) => ({ ...env.fake.connect(text), expiry }) });
  const cluster = env.set("prod");
  env.secret("prod", { kubeconfig: "k1" });
  await env.targets.probe(cluster);
  const removals: string[] = [];
  env.targets.onChange((key, _reachable, removed) => removed && removals.push(key));
  env.fake.hang = true;
  const interrupted = assert.rejects(env.targets.probe(cluster));
  await env.clock.advance(0);
  env.drop("prod");
  await interrupted;
  env.fake.hang = false;
  await assert.rejects(env.targets.probe(cluster), { reason: "ClusterNotFound" });
  await env.clock.advance(0);
  assert.deepEqual(env.fake.connects, ["k1"]);
  assert.deepEqual(removals, ["fleet/prod"]);
  assert.doesNotMatch(await metrics.text(), /fleet\/prod/);
  assert.equal(env.clock.pending, 0, "the watch of Secrets should no longer be retried");
  await env.end();
});
