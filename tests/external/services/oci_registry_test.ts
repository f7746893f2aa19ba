/** Tests OCIRegistries and HelmRegistries against a real `docker-registry`: TLS, authentication and faults. */
import assert from "node:assert/strict";
import { ChartIndexes, openSession as openCharts } from "../../../controllers/sources/charts/mod.ts";
import { openSession } from "../../../controllers/sources/ociregistry/session.ts";
import { HELM_REGISTRIES, type HelmRegistry, OCI_REGISTRIES, type OCIRegistry } from "../../../shared/api/mod.ts";
import { tarGz } from "../../support/base/mod.ts";
import { RegistryHarness } from "../../support/sources/registry_harness.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { DockerRegistry, LOGIN, TokenServer } from "./docker_registry.ts";

const FLUX = "application/vnd.cncf.flux.content.v1.tar+gzip";
const CHART = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";
const oci = (repository: string, more: object = {}) => ({ oci: { registry: "r", repository, path: ".", ...more } });

function createHarness(): Promise<RegistryHarness<OCIRegistry>> {
  return RegistryHarness.create<OCIRegistry>(OCI_REGISTRIES, (env) => (object, _, signal) => {
    const deps = { client: env.server.client, artifacts: env.store, workDir: env.workDir };
    return openSession(deps, object, signal);
  });
}

/** Defines a test with a registry behind a TCP proxy and a Secret with valid credentials. */
function test(
  name: string,
  run: (
    t: { env: RegistryHarness<OCIRegistry>; registry: DockerRegistry; proxy: TcpProxy; url: string },
  ) => Promise<void>,
): void {
  Deno.test(`docker-registry: ${name}`, async () => {
    await using registry = await DockerRegistry.start();
    await using env = await createHarness();
    const proxy = await TcpProxy.start(registry.port);
    try {
      env.putSecret("s", { ...LOGIN, "ca.crt": registry.authority.ca });
      await run({ env, registry, proxy, url: `oci://127.0.0.1:${proxy.port}` });
    } finally {
      await proxy.close();
    }
  });
}
const secretRef = { name: "s" };

test("an artifact is fetched over TLS with a password, by tag, digest and range", async ({ env, registry, url }) => {
  const one = await registry.push("team/app", "v1.0.0", FLUX, await tarGz({ "a.yaml": "a: 1\n" }));
  await registry.push("team/app", "v1.1.0", FLUX, await tarGz({ "a.yaml": "a: 2\n" }));
  env.put({ url: `${url}/team`, insecure: false, secretRef });
  env.request(oci("app", { tag: "v1.0.0" }), oci("app", { digest: one }), oci("app", { semver: "^1" }));
  await env.reconcile();
  assert.equal(env.ready.message, "Fetched all requested artifacts (3)");
  assert.deepEqual(env.status.artifacts!.map((a) => a.revision?.split("@")[0]), ["v1.0.0", one, "v1.1.0"]);
  assert.deepEqual(await env.files(2), { "a.yaml": "a: 2\n" });
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.writes, 1);
  const data = { ...LOGIN, password: "wrong", "ca.crt": registry.authority.ca };
  env.putSecret("s", data);
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "AuthFailed");
  env.putSecret("s", LOGIN);
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "CertificateInvalid");
});

test("corrupt, truncated and oversized blobs are rejected and discarded", async ({ env, registry, url }) => {
  const layer = await tarGz({ "a.yaml": "a: 1\n" });
  await registry.push("app", "latest", FLUX, layer);
  const file = registry.blobFile(layer);
  env.put({ url, insecure: false, secretRef });
  env.request(oci("app"));
  for (const corrupt of [layer.toReversed(), layer.subarray(1), new Uint8Array([...layer, ...layer])]) {
    await Deno.writeFile(file, corrupt);
    await env.reconcile();
    assert.equal(env.ready.reason, "DigestMismatch", env.ready.message);
    assert.equal(await env.storedFileCount(), 0);
    await env.clock.advance(60_000);
  }
  await Deno.writeFile(file, layer);
  await env.reconcile();
  assert.equal(env.ready.status, "True", env.ready.message);
  assert.equal(await env.storedFileCount(), 1);
});

test("outages and timeouts are reported and retried, and the artifact is retained", async ({ env, registry, proxy, url }) => {
  await registry.push("app", "latest", FLUX, await tarGz({ "a.yaml": "a: 1\n" }));
  env.put({ url, insecure: false, secretRef });
  env.request(oci("app"));
  await env.reconcile();
  const { digest } = env.status.artifacts![0]!;
  proxy.mode = "refuse";
  await env.clock.advance(60_000);
  assert.equal(await env.reconcile(), 10_000);
  assert.equal(env.ready.reason, "HostUnreachable");

  proxy.mode = "mute";
  await env.clock.advance(10_000);
  const slow = env.reconcile();
  await env.clock.advance(30_000);
  await slow;
  assert.equal(env.ready.reason, "Timeout");
  proxy.drop();
  proxy.mode = "pass";

  await registry.kill();
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.reason, "HostUnreachable");
  assert.equal(env.status.artifacts![0]!.digest, digest);
  await registry.run();
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.ready.status, "True", env.ready.message);
});

Deno.test("docker-registry: a token is requested with the repository's pull scope", async () => {
  await using tokenServer = await TokenServer.start();
  await using registry = await DockerRegistry.start({ tokenServer });
  await registry.push("team/app", "latest", FLUX, await tarGz({ "a.yaml": "a: 1\n" }));
  await using env = await createHarness();
  const config = { auths: { [`127.0.0.1:${registry.port}`]: { auth: btoa(`${LOGIN.username}:${LOGIN.password}`) } } };
  env.putSecret("s", { ".dockerconfigjson": JSON.stringify(config), "ca.crt": registry.authority.ca });
  env.put({ url: registry.url, insecure: false, secretRef });
  env.request(oci("team/app"));
  await env.reconcile();
  assert.equal(env.ready.status, "True", env.ready.message);
  assert.deepEqual(tokenServer.scopes, ["repository:team/app:pull"]);
});

Deno.test("docker-registry: charts are found by range", async () => {
  await using registry = await DockerRegistry.start();
  for (const version of ["1.0.0", "1.2.0_build.1", "2.0.0-rc.1"]) {
    await registry.push(
      "charts/web",
      version,
      CHART,
      await tarGz({ "web/Chart.yaml": `name: web\nversion: ${version}\n` }),
    );
  }
  await using env = await RegistryHarness.create<HelmRegistry>(HELM_REGISTRIES, (env) => {
    const { server, store: artifacts, workDir, recorder: events, clock } = env;
    const deps = { client: server.client, artifacts, workDir, events, indexes: new ChartIndexes(clock) };
    return (object, requests, signal) => openCharts(deps, object, requests, signal);
  });
  env.putSecret("s", { ...LOGIN, "ca.crt": registry.authority.ca });
  env.put({ url: `${registry.url}/charts`, insecure: false, secretRef });
  env.request({ chart: { registry: "r", name: "web", version: ">=1.0.0, <3" } });
  await env.reconcile();
  assert.equal(env.status.artifacts?.[0]?.version, "1.2.0+build.1", env.ready.message);
  assert.deepEqual(Object.keys(await env.files()), ["Chart.yaml"]);
});
