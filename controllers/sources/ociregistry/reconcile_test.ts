import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { zstdCompressSync } from "node:zlib";
import { FETCH_REQUESTED_AT, OCI_REGISTRIES, type OCIRegistry } from "../../../shared/api/mod.ts";
import { FakeRegistry, type FakeRegistryOptions, tarGz } from "../../../tests/support/base/mod.ts";
import { RegistryHarness } from "../../../tests/support/sources/registry_harness.ts";
import { openSession } from "./session.ts";

interface TestContext {
  env: RegistryHarness<OCIRegistry>;
  registry: FakeRegistry;
}

function test(name: string, run: (context: TestContext) => Promise<void>, options: FakeRegistryOptions = {}): void {
  Deno.test(name, async () => {
    await using registry = await FakeRegistry.start(options);
    await using env = await RegistryHarness.create<OCIRegistry>(
      OCI_REGISTRIES,
      (env) => (object, _, signal) =>
        openSession({ client: env.server.client, artifacts: env.store, workDir: env.workDir }, object, signal),
    );
    await run({ env, registry });
  });
}
const oci = (repository: string, more: object = {}) => ({ oci: { registry: "r", repository, path: ".", ...more } });

test("each requested artifact gets a status entry and is not downloaded again while unchanged", async ({ env, registry }) => {
  const one = await registry.pushFiles("team/app", "latest", { "a.yaml": "a: 1\n" });
  const two = await registry.pushFiles("team/app", "v1.2.3", { "a.yaml": "a: 2\n" });
  env.put({ url: `${registry.url}/team` });
  env.request(oci("app"), oci("app", { digest: one }), oci("app", { semver: "1.x" }));
  assert.equal(await env.reconcile(), 60_000);
  const { artifacts, ...rest } = env.status;
  const digest = artifacts![0]!.digest!;
  assert.deepEqual(artifacts!.map((a) => [a.name, a.reference, a.version, a.revision]), [
    ["app", "tag:latest", "latest", `latest@${one}`],
    ["app", `digest:${one}`, undefined, one],
    ["app", "semver:1.x", "v1.2.3", `v1.2.3@${two}`],
  ]);
  assert.equal(artifacts![0]!.url, `http://me:1/artifacts/${digest}`);
  assert.equal(artifacts![1]!.digest, digest);
  assert.deepEqual(await env.files(2), { "a.yaml": "a: 2\n" });
  assert.deepEqual(rest, {
    observedGeneration: 1,
    lastFetchTime: "2026-01-01T00:00:00Z",
    conditions: [{
      type: "Ready",
      status: "True",
      reason: "Succeeded",
      message: "Fetched all requested artifacts (3)",
      observedGeneration: 1,
      lastTransitionTime: "2026-01-01T00:00:00Z",
    }],
  });
  assert.equal(env.events.filter((e) => e.startsWith("Normal NewArtifact Fetched app")).length, 3);

  registry.requests.splice(0);
  await env.clock.advance(60_000);
  assert.equal(await env.reconcile(), 60_000);
  env.restart();
  await env.reconcile();
  assert.equal(env.writes, 1);
  assert.ok(
    registry.requests.every((r) => r.method === "HEAD" || r.path.includes("/tags/")),
    "nothing may be downloaded",
  );
});

test("a new Release triggers a fetch of only the new and due artifacts", async ({ env, registry }) => {
  await registry.pushFiles("a", "latest", { a: "1" });
  await registry.pushFiles("b", "latest", { b: "1" });
  env.put({ url: registry.url });
  env.request(oci("a"));
  await env.reconcile();
  registry.requests.splice(0);
  await env.clock.advance(20_000);
  env.request(oci("a"), oci("b"));
  assert.equal(await env.reconcile(), 40_000);
  assert.ok(registry.requests.every((r) => r.path.startsWith("/v2/b/")));
  env.request(oci("b"));
  await env.reconcile();
  assert.deepEqual(env.status.artifacts!.map((a) => a.name), ["b"]);
});

test("artifacts that were requested at different times converge on a shared schedule", async ({ env, registry }) => {
  const names = Array.from({ length: 8 }, (_, i) => `a${i}`);
  for (const name of names) await registry.pushFiles(name, "latest", { name });
  env.put({ url: registry.url });
  for (const [i] of names.entries()) {
    env.request(...names.slice(0, i + 1).map((name) => oci(name)));
    await env.reconcile();
    await env.clock.advance(1000);
  }
  let reconciles = 0;
  for (let ms = 0; ms < 600_000; reconciles++) {
    const next = await env.reconcile() as number;
    await env.clock.advance(next);
    ms += next;
  }
  // Polling eight artifacts separately every minute for ten minutes would take 80 reconciles.
  assert.ok(reconciles <= 22, String(reconciles));
});

test("the fetch-requested-at annotation triggers an immediate fetch", async ({ env, registry }) => {
  await registry.pushFiles("a", "latest", { a: "1" });
  env.put({ url: registry.url });
  env.request(oci("a"));
  await env.reconcile();
  await registry.pushFiles("a", "latest", { a: "2" });
  await env.clock.advance(20_000);
  assert.equal(await env.reconcile(), 40_000);
  assert.deepEqual(await env.files(), { a: "1" });
  env.object!.metadata.annotations = { [FETCH_REQUESTED_AT]: "now" };
  assert.equal(await env.reconcile(), 60_000);
  assert.deepEqual(await env.files(), { a: "2" });
});

test("a moved tag produces a new revision, with a warning only for version tags", async ({ env, registry }) => {
  const tags = ["latest", "v1.0.0"];
  for (const tag of tags) await registry.pushFiles("a", tag, { a: "1" });
  env.put({ url: registry.url });
  env.request(...tags.map((tag) => oci("a", { tag })));
  await env.reconcile();
  for (const tag of tags) await registry.pushFiles("a", tag, { a: "2" });
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.deepEqual([await env.files(0), await env.files(1)], [{ a: "2" }, { a: "2" }]);
  assert.deepEqual(env.events.filter((e) => e.startsWith("Warning")), [
    "Warning TagMoved a v1.0.0 was republished with different content and is treated as a new revision",
  ]);
});

test("a failed artifact is reported, keeps its last digest and does not affect others", async ({ env, registry }) => {
  await registry.pushFiles("good", "latest", { a: "1" });
  await registry.pushFiles("bad", "latest", { a: "1" });
  env.put({ url: registry.url, interval: "1h" });
  env.request(oci("bad"), oci("good"));
  await env.reconcile();
  const { digest } = env.status.artifacts![0]!;
  registry.manifests.delete("bad:latest");
  await env.clock.advance(3_600_000);
  assert.equal(await env.reconcile(), 10_000);
  await env.clock.advance(10_000);
  assert.equal(await env.reconcile(), 20_000);
  const [bad, good] = env.status.artifacts!;
  assert.deepEqual([bad!.digest, bad!.reason, good!.reason], [digest, "NotFound", undefined]);
  assert.equal(env.ready.reason, "NotFound");
  assert.match(env.ready.message, /^bad tag:latest: Cannot fetch bad:latest: not found in registry .*; push it/);
  assert.equal(env.events.filter((e) => e.startsWith("Warning")).length, 1);
  assert.equal(env.writes, 2);
  await registry.pushFiles("bad", "latest", { a: "2" });
  await env.clock.advance(20_000);
  await env.reconcile();
  assert.equal(env.status.artifacts![0]!.reason, undefined);
  assert.equal(env.ready.status, "True");
});

test("charts, tar, zstd and image indexes are supported, and other layers are rejected", async ({ env, registry }) => {
  const tgz = await tarGz({ "app/Chart.yaml": "name: app\n", "app/templates/x.yaml": "x" });
  registry.push("chart", "latest", [{ mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip", data: tgz }]);
  const plain = new Blob([tgz as Uint8Array<ArrayBuffer>]).stream().pipeThrough(new DecompressionStream("gzip"));
  const tar = new Uint8Array(await new Response(plain).arrayBuffer());
  const layer = { mediaType: "application/vnd.oci.image.layer.v1.tar", data: tar };
  const manifest = registry.push("tar", undefined, [layer]);
  const attestation = registry.push("tar", undefined, []);
  registry.putManifest("tar", "latest", {
    schemaVersion: 2,
    manifests: [
      {
        mediaType: "x",
        digest: attestation,
        size: 1,
        annotations: { "vnd.docker.reference.type": "attestation-manifest" },
      },
      { mediaType: "x", digest: manifest, size: 1 },
    ],
  });
  registry.push("none", "latest", [{ mediaType: "text/plain", data: tgz }]);
  registry.push("zstd", "latest", [{ mediaType: `${layer.mediaType}+zstd`, data: zstdCompressSync(tar) }]);
  env.put({ url: registry.url });
  env.request(oci("chart"), oci("tar"), oci("none"), oci("zstd"));
  await env.reconcile();
  assert.deepEqual(Object.keys(await env.files(0)), ["Chart.yaml", "templates/x.yaml"]);
  assert.deepEqual(Object.keys(await env.files(1)), ["app/Chart.yaml", "app/templates/x.yaml"]);
  assert.match(env.status.artifacts![2]!.message!, /no tar layer \(found "text\/plain"\); push the directory/);
  assert.equal(env.status.artifacts![3]!.digest, env.status.artifacts![1]!.digest);
});

test("an archive that escapes its root is rejected with the entry's name", async ({ env, registry }) => {
  const link = { header: { name: "out", type: "symlink" as const, linkname: "/tmp/victim", size: 0 } };
  const file = { header: { name: "out/x", type: "file" as const, size: 1 }, body: "x" };
  await registry.pushFiles("a", "latest", [link, file]);
  env.put({ url: registry.url });
  env.request(oci("a"));
  await env.reconcile();
  assert.equal(env.ready.reason, "InvalidArtifact");
  assert.match(env.ready.message, /"out" is a symlink that points outside the root/);
});

test("a layer with the wrong digest is rejected and discarded", async ({ env, registry }) => {
  await registry.pushFiles("a", "latest", { a: "1" });
  registry.before = (request, response) => {
    const body = registry.blobs.get(request.url!.split("/").at(-1)!);
    if (!body || !request.url!.includes("/blobs/")) return false;
    response.writeHead(200).end(body.toReversed());
    return true;
  };
  env.put({ url: registry.url });
  env.request(oci("a"));
  await env.reconcile();
  assert.equal(env.ready.reason, "DigestMismatch");
  assert.equal(await env.storedFileCount(), 0);
  registry.before = undefined;
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(await env.storedFileCount(), 1);
});

test("a fetch from an unresponsive registry is aborted after spec.timeout", async ({ env, registry }) => {
  await registry.pushFiles("a", "latest", { a: "1" });
  const requested = Promise.withResolvers<void>();
  registry.before = () => {
    requested.resolve();
    return true;
  };
  env.put({ url: registry.url });
  env.request(oci("a"));
  const reconciling = env.reconcile();
  await requested.promise;
  await env.clock.advance(30_000);
  await reconciling;
  assert.equal(env.ready.reason, "Timeout");
  assert.match(env.ready.message, /longer than spec\.timeout \(30s\)/);
});

const login = { username: "robot", password: "hunter2" };
test("credentials are read from the Secret and never appear in the status or events", async ({ env, registry }) => {
  await registry.pushFiles("a", "latest", { a: "1" });
  env.put({ url: registry.url, secretRef: { name: "s" } });
  env.request(oci("a"));
  await env.reconcile();
  assert.match(env.ready.message, /Secret t\/s: it does not exist; create it or correct spec\.secretRef\.name/);
  env.putSecret("s", { username: "robot", password: "wrong-hunter2" });
  await env.clock.advance(10_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "AuthFailed");
  env.putSecret("s", { ".dockerconfigjson": JSON.stringify({ auths: { [registry.host]: login } }) });
  await env.clock.advance(20_000);
  await env.reconcile();
  assert.equal(env.ready.status, "True", env.ready.message);
  assert.doesNotMatch(env.visibleOutput, /hunter2|Bearer|token-/);
}, { login });

test("a registry without Releases is checked for connectivity", async ({ env, registry }) => {
  env.put({ url: registry.url });
  assert.equal(await env.reconcile(), 60_000);
  assert.equal(env.ready.message, "Registry is reachable; no artifacts are requested");
  registry.before = (_, response) => !!response.writeHead(503).end();
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "HostUnreachable");
  await env.clock.advance(10_000);
  await env.reconcile();
  assert.equal(env.events.length, 1);
  env.put({ url: registry.url, suspend: true });
  assert.equal(await env.reconcile(), "change");
});

test("spec.verify rejects an unsigned artifact even if it was fetched earlier", async ({ env, registry }) => {
  await registry.pushFiles("a", "latest", { a: "1" });
  env.put({ url: registry.url });
  env.request(oci("a"));
  await env.reconcile();
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  env.putSecret("keys", { "cosign.pub": publicKey.export({ type: "spki", format: "pem" }) as string });
  env.put({ url: registry.url, verify: { secretRef: { name: "keys" } } });
  await env.reconcile();
  assert.equal(env.ready.reason, "SignatureMissing");
  assert.match(env.ready.message, /it has no signature; sign it with `cosign sign`, or remove spec\.verify/);
  env.put({ url: registry.url, verify: { secretRef: { name: "keys" }, mode: "keyless" } });
  await env.reconcile();
  assert.equal(env.ready.reason, "Unsupported");
});

test("many artifacts are fetched in batches, with a status write after each", async ({ env, registry }) => {
  for (let i = 0; i < 20; i++) await registry.pushFiles(`a${i}`, "latest", { i: String(i) });
  env.put({ url: registry.url });
  env.request(...Array.from({ length: 20 }, (_, i) => oci(`a${i}`)));
  assert.equal(await env.reconcile(), 0);
  assert.equal(env.status.artifacts!.filter((a) => a.digest).length, 16);
  assert.equal(env.status.observedGeneration, undefined);
  assert.equal(await env.reconcile(), 60_000);
  assert.equal(env.ready.message, "Fetched all requested artifacts (20)");
});

test("Retry-After stops the requests for every artifact of the registry", async ({ env, registry }) => {
  const tags = ["a", "b", "c", "d", "e", "f"];
  for (const tag of tags) await registry.pushFiles("team/app", tag, { "a.yaml": "a: 1\n" });
  env.put({ url: `${registry.url}/team` });
  env.request(...tags.slice(0, 5).map((tag) => oci("app", { tag })));
  await env.reconcile();
  let requests = 0;
  registry.before = (_, response) => (requests++, response.writeHead(429, { "retry-after": "600" }).end(), true);
  await env.clock.advance(60_000);
  assert.equal(await env.reconcile(), 600_000);
  assert.equal(requests, 4, "only the fetches that had already started");

  env.request(...tags.map((tag) => oci("app", { tag })));
  await env.clock.advance(599_000);
  assert.equal(await env.reconcile(), 1000);
  assert.equal(requests, 4);
  assert.match(env.status.artifacts![5]!.message!, /rate limiting/);

  registry.before = undefined;
  await env.clock.advance(31_000);
  await env.reconcile();
  assert.equal(env.ready.status, "True");
});

test("a tag list with too many values is rejected before it is parsed", async ({ env, registry }) => {
  registry.before = (_, response) => (response.end(`{"tags":[${"{},".repeat(1_100_000)}`), true);
  env.put({ url: `${registry.url}/team` });
  env.request(oci("app", { semver: "1.x" }));
  await env.reconcile();
  assert.equal(env.ready.reason, "TooLarge");
});
