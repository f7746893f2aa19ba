import assert from "node:assert/strict";
import * as pgp from "openpgp";
import { FETCH_REQUESTED_AT, HELM_REGISTRIES, type HelmRegistry } from "../../../shared/api/mod.ts";
import { ChartIndexes, openSession } from "../charts/mod.ts";
import { FakeRegistry, sha256Digest, tarGz } from "../../../tests/support/base/mod.ts";
import { ChartRepository, type ChartRepositoryOptions } from "../../../tests/support/sources/chart_repository.ts";
import { RegistryHarness } from "../../../tests/support/sources/registry_harness.ts";

type Harness = RegistryHarness<HelmRegistry>;

function test(
  name: string,
  run: (env: Harness, charts: ChartRepository) => Promise<void>,
  options: ChartRepositoryOptions = {},
): void {
  Deno.test(name, async () => {
    await using charts = await ChartRepository.start(options);
    await using env = await RegistryHarness.create<HelmRegistry>(HELM_REGISTRIES, (env) => {
      const { server, store: artifacts, workDir, recorder: events, clock } = env;
      const deps = { client: server.client, artifacts, workDir, events, indexes: new ChartIndexes(clock) };
      return (object, requests, signal, refresh) => openSession({ ...deps, refresh }, object, requests, signal);
    });
    await run(env, charts);
  });
}
const chart = (name: string, version = "*") => ({ chart: { registry: "r", name, version } });

test("the highest version in the range is fetched, with the chart at the root", async (env, charts) => {
  await charts.add("web", "1.2.0");
  const archive = await charts.add("web", "1.10.0", { "templates/x.yaml": "x", "charts/db/Chart.yaml": "name: db" });
  await charts.add("web", "2.0.0-rc.1");
  env.put({ url: charts.url });
  env.request(chart("web", ">=1.2.0, <2"));
  assert.equal(await env.reconcile(), 60_000);
  const [entry] = env.status.artifacts!;
  assert.equal(env.ready.status, "True", env.ready.message);
  assert.deepEqual([entry!.version, entry!.revision], ["1.10.0", `1.10.0@${sha256Digest(archive)}`]);
  assert.deepEqual(Object.keys(await env.files()), ["Chart.yaml", "charts/db/Chart.yaml", "templates/x.yaml"]);
});

test(
  "a pinned chart is kept after it is republished, and no other content replaces it",
  async (env, charts) => {
    const revision = `1.0.0@${sha256Digest(await charts.add("web", "1.0.0", { a: "first" }))}`;
    env.put({ url: charts.url });
    env.request(chart("web", revision));
    await env.reconcile();
    const [first] = env.status.artifacts!;
    assert.equal(first!.revision, revision);

    charts.remove("web");
    await charts.add("web", "1.0.0", { a: "second" });
    env.restart();
    await env.reconcile();
    assert.deepEqual(env.status.artifacts, [first]);

    // A new spec requires a new download.
    env.put({ url: `${charts.url}/` });
    await env.reconcile();
    assert.match(env.ready.message, /web 1\.0\.0 was republished as 1\.0\.0@sha256:.* no longer available/);
    assert.equal(env.status.artifacts![0]!.revision, revision);
  },
);

test("an unchanged index causes no download, and a new version is fetched", async (env, charts) => {
  await charts.add("web", "1.0.0");
  await charts.add("other", "1.0.0");
  env.put({ url: `${charts.url}/` });
  env.request(chart("web"));
  await env.reconcile();
  charts.served.splice(0);
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.deepEqual(charts.served, []);
  await charts.add("web", "1.1.0");
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.deepEqual(charts.served, ["/stable/index.yaml", "/stable/web-1.1.0.tgz"]);
  env.restart();
  charts.served.splice(0);
  await env.reconcile();
  assert.deepEqual(charts.served, ["/stable/index.yaml"]);
  assert.equal(env.writes, 2);
  env.request(chart("other"), chart("web"));
  await env.reconcile();
  assert.deepEqual(env.status.artifacts!.map((a) => a.version), ["1.0.0", "1.1.0"]);
});

test("a version without a digest in the index is not downloaded again", async (env, charts) => {
  const archive = await charts.add("web", "1.0.0", {}, { digest: undefined });
  env.put({ url: charts.url });
  env.request(chart("web"));
  await env.reconcile();
  assert.equal(env.status.artifacts![0]!.revision, `1.0.0@${sha256Digest(archive)}`);
  charts.served.splice(0);
  env.restart();
  await env.reconcile();
  assert.deepEqual(charts.served, ["/stable/index.yaml"]);
});

test("each failed chart is reported with a reason and a suggested fix", async (env, charts) => {
  await charts.add("web", "1.0.0", {}, { digest: "0".repeat(64) });
  await charts.add("old", "1.0.0");
  await charts.add("gone", "1.0.0", {}, { urls: ["gone.tgz"] });
  await charts.add("bad", "1.0.0", {}, { version: "one" });
  env.put({ url: charts.url });
  env.request(chart("web"), chart("old", "2.x"), chart("gone"), chart("bad"), chart("none"));
  await env.reconcile();
  const failures = Object.fromEntries(env.status.artifacts!.map((a) => [a.name, `${a.reason}: ${a.message}`]));
  assert.match(failures["web"]!, /^DigestMismatch: .*the download was discarded/);
  assert.match(failures["old"]!, /^VersionNotFound: .*none of its 1 versions matches "2\.x"; pre-releases/);
  assert.match(failures["gone"]!, /^NotFound: .*not found on/);
  assert.match(failures["bad"]!, /^NotFound: .*not found in index\.yaml; check spec\.source\.chart\.name/);
  assert.match(failures["none"]!, /^NotFound/);
  assert.deepEqual(env.events.filter((e) => e.includes("BadEntry")), [
    'Warning BadEntry Skipped an entry of chart bad in index.yaml: "one" is not a valid version',
  ]);
  charts.files.set("/stable/index.yaml", new TextEncoder().encode("<html>"));
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "InvalidIndex");
  assert.match(env.ready.message, /`helm repo add`/);
});

test("a fetch request bypasses the cached index", async (env, charts) => {
  await charts.add("web", "1.0.0");
  env.put({ url: charts.url });
  env.request(chart("web"));
  await env.reconcile();
  await charts.add("web", "1.1.0");
  // A caching proxy still has the previous index.
  charts.before = ({ headers }, response) =>
    "if-none-match" in headers && headers["cache-control"] !== "no-cache" && !!response.writeHead(304).end();
  env.object!.metadata.annotations = { [FETCH_REQUESTED_AT]: "1" };
  await env.reconcile();
  assert.equal(env.status.artifacts![0]!.version, "1.1.0");
});

test(
  "an unusable entry fails the requests that select it, instead of yielding an older version",
  async (env, charts) => {
    await charts.add("web", "1.0.0");
    await charts.add("web", "2.0.0", {}, { description: "x".repeat(300_000) });
    await charts.add("web", "3.0.0", {}, { urls: [] });
    env.put({ url: charts.url });
    env.request(chart("web", "<2"), chart("web", "<3"), chart("web", "<4"));
    await env.reconcile();
    const [older, long, withoutUrls] = env.status.artifacts!;
    assert.deepEqual([older!.version, long!.reason, withoutUrls!.reason], ["1.0.0", "InvalidIndex", "InvalidIndex"]);
    assert.match(long!.message!, /chart web 2\.0\.0 from index\.yaml: the entry is invalid YAML or too long; correct/);
  },
);

const login = { username: "robot", password: "hunter2" };
test("credentials are sent only to the repository's own host", async (env, charts) => {
  await using elsewhere = await ChartRepository.start();
  await elsewhere.add("far", "1.0.0");
  await charts.add("near", "1.0.0");
  await charts.add("far", "1.0.0", {}, { urls: [`${elsewhere.url}/far-1.0.0.tgz`] });
  env.putSecret("s", login);
  env.put({ url: charts.url, secretRef: { name: "s" } });
  env.request(chart("near"), chart("far"));
  await env.reconcile();
  assert.equal(env.ready.status, "True", env.ready.message);
  assert.deepEqual(elsewhere.authorizations, [undefined]);
  assert.doesNotMatch(env.visibleOutput, /hunter2/);
  env.putSecret("s", { ...login, password: "wrong" });
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "AuthFailed");
}, { login });

test("spec.passCredentials sends the credentials to the host of the archives", async (env, charts) => {
  await using archives = await ChartRepository.start({ login });
  await archives.add("web", "1.0.0");
  await charts.add("web", "1.0.0", {}, { urls: [`${archives.url}/web-1.0.0.tgz`] });
  env.putSecret("s", login);
  env.put({ url: charts.url, secretRef: { name: "s" } });
  env.request(chart("web"));
  await env.reconcile();
  assert.equal(env.ready.reason, "AuthFailed");
  assert.match(env.ready.message, /set spec\.passCredentials to true/);
  env.put({ url: charts.url, secretRef: { name: "s" }, passCredentials: true });
  await env.reconcile();
  assert.equal(env.ready.status, "True", env.ready.message);
}, { login });

test(
  "OCI charts are fetched by version and range, and oci:// index entries are followed",
  async (env, charts) => {
    await using registry = await FakeRegistry.start();
    const push = async (tag: string) => {
      const data = await tarGz({ "web/Chart.yaml": `name: web\nversion: ${tag}\n` });
      return registry.push("team/web", tag, [{
        mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip",
        data,
      }]);
    };
    await push("1.0.0");
    const digest = await push("1.1.0_build.5");
    await push("latest");
    await registry.pushFiles("team/web", "v1.2.0", { "bin/web": "an image" });
    env.put({ url: `${registry.url}/team` });
    env.request(chart("web", "1.0.0"), chart("web", "1.x"));
    await env.reconcile();
    assert.deepEqual(env.status.artifacts!.map((a) => a.revision?.split("@")[0]), ["1.0.0", "1.1.0+build.5"]);
    assert.equal(env.status.artifacts![1]!.revision, `1.1.0+build.5@${digest}`);
    assert.deepEqual(Object.keys(await env.files(0)), ["Chart.yaml"]);
    await push("v1.3.0");
    env.request(chart("web", "^1"));
    await env.reconcile();
    assert.match(env.status.artifacts!.at(-1)!.revision!, /^v1.3.0@/);
    await registry.pushFiles("team/files", "1.0.0", { a: "1" });
    env.request(chart("files", "1.0.0"));
    await env.reconcile();
    assert.match(env.ready.message, /the artifact is not a Helm chart; push it with `helm push`/);

    // An oci:// URL in an index always uses TLS, which this registry does not support.
    await charts.add("web", "1.0.0", {}, { urls: [`${registry.url}/team/web:1.0.0`] });
    env.put({ url: charts.url });
    env.request(chart("web"));
    registry.requests.splice(0);
    await env.reconcile();
    assert.equal(env.ready.status, "False");
    assert.ok(env.ready.message.includes(registry.host), env.ready.message);
  },
);

/** Signs an archive as `helm package --sign` does. */
async function provenance(name: string, version: string, archive: Uint8Array, signingKeys: pgp.PrivateKey) {
  const text = `apiVersion: v2\nname: ${name}\nversion: ${version}\n\n...\nfiles:\n  ${name}-${version}.tgz: ${
    sha256Digest(archive)
  }\n`;
  const message = await pgp.createCleartextMessage({ text });
  return new TextEncoder().encode(await pgp.sign({ message, signingKeys }));
}
const generateKey = async () => {
  const userIDs = [{ name: "T", email: "t@example.org" }];
  return (await pgp.generateKey({ userIDs, format: "object" })).privateKey;
};

test(
  "spec.verify accepts only charts whose provenance file is signed by a key in the Secret",
  async (env, charts) => {
    const trusted = await generateKey();
    const other = await generateKey();
    const archive = await charts.add("web", "1.0.0");
    const provenancePath = "/stable/web-1.0.0.tgz.prov";
    env.putSecret("keys", { "pubring.asc": trusted.toPublic().armor() });
    const reconcile = async () => {
      env.put({ url: charts.url, verify: { secretRef: { name: "keys" } } });
      await env.reconcile();
      return env.ready.reason;
    };
    env.request(chart("web"));
    assert.equal(await reconcile(), "SignatureMissing");
    charts.files.set(provenancePath, await provenance("web", "1.0.0", archive, other));
    assert.equal(await reconcile(), "SignatureInvalid");
    charts.files.set(provenancePath, await provenance("web", "1.0.0", new Uint8Array(3), trusted));
    assert.equal(await reconcile(), "SignatureInvalid");
    assert.match(env.ready.message, /describes another archive: the digest differs/);
    charts.files.set(provenancePath, await provenance("web", "0.9.0", archive, trusted));
    assert.equal(await reconcile(), "SignatureInvalid");
    assert.match(env.ready.message, /describes another chart or version/);
    charts.files.set(provenancePath, await provenance("web", "1.0.0", archive, trusted));
    assert.equal(await reconcile(), "Succeeded");
    env.put({ url: charts.url, verify: { secretRef: { name: "keys" }, mode: "key" } });
    await env.reconcile();
    assert.equal(env.ready.reason, "Unsupported");
  },
);

test("polling continues after the wall clock is set back, also after a restart", async (env, charts) => {
  await charts.add("web", "1.0.0");
  env.put({ url: charts.url });
  env.request(chart("web"));
  await env.reconcile();
  env.clock.shiftWallClock(-3_600_000);
  await charts.add("web", "1.1.0");
  await env.clock.advance(60_000);
  assert.equal(await env.reconcile(), 60_000);
  assert.equal(env.status.artifacts![0]!.version, "1.1.0");
  // The stored timestamps are now in the future.
  env.clock.shiftWallClock(-3_600_000);
  env.restart();
  await charts.add("web", "1.2.0");
  assert.equal(await env.reconcile(), 60_000);
  assert.equal(env.status.artifacts![0]!.version, "1.2.0");
});
