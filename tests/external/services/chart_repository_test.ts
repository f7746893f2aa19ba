/** Tests a HelmRegistry against an HTTPS chart repository that is slow, unavailable or sends corrupt data. */
import assert from "node:assert/strict";
import { ChartIndexes, openSession } from "../../../controllers/sources/charts/mod.ts";
import { HELM_REGISTRIES, type HelmRegistry } from "../../../shared/api/mod.ts";
import { createTestCa } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { RegistryHarness } from "../../support/sources/registry_harness.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";

const login = { username: "robot", password: "hunter2" };
const authority = await createTestCa();
const limits = { blobBytes: 2 ** 20 };
const tls = await authority.server("127.0.0.1");

function test(
  name: string,
  run: (t: { env: RegistryHarness<HelmRegistry>; charts: ChartRepository; proxy: TcpProxy }) => Promise<void>,
): void {
  Deno.test(`chart repository over https: ${name}`, async () => {
    await using charts = await ChartRepository.start({ tls, login });
    const proxy = await TcpProxy.start(Number(new URL(charts.origin).port));
    await using env = await RegistryHarness.create<HelmRegistry>(HELM_REGISTRIES, (env) => {
      const { server, store: artifacts, workDir, recorder: events, clock } = env;
      const deps = { client: server.client, artifacts, workDir, events, indexes: new ChartIndexes(clock), limits };
      return (object, requests, signal) => openSession(deps, object, requests, signal);
    });
    try {
      await charts.add("web", "1.0.0");
      env.putSecret("s", { ...login, "ca.crt": authority.ca });
      env.put({ url: `https://127.0.0.1:${proxy.port}/stable`, secretRef: { name: "s" } });
      env.request({ chart: { registry: "r", name: "web", version: "1.x" } });
      await run({ env, charts, proxy });
    } finally {
      await proxy.close();
    }
  });
}

test("the artifact is retained during an outage or timeout, and fetching recovers", async ({ env, charts, proxy }) => {
  await env.reconcile();
  assert.equal(env.status.artifacts![0]!.version, "1.0.0", env.ready.message);
  await charts.add("web", "1.1.0");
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
  assert.equal(env.status.artifacts![0]!.version, "1.0.0");
  proxy.drop();
  proxy.mode = "pass";
  await env.clock.advance(60_000);
  await env.reconcile();
  assert.equal(env.status.artifacts![0]!.version, "1.1.0", env.ready.message);
});

test("truncated, corrupt and oversized downloads are discarded", async ({ env, charts }) => {
  const archive = charts.files.get("/stable/web-1.0.0.tgz")!;
  const responses: [string, (r: import("node:http").ServerResponse) => void][] = [
    ["HostUnreachable", (r) => {
      r.writeHead(200, { "content-length": archive.length });
      r.write(archive.subarray(0, 50), () => r.destroy());
    }],
    ["DigestMismatch", (r) => r.writeHead(200).end(archive.toReversed())],
    ["DigestMismatch", (r) => r.writeHead(200).end(archive.subarray(1))],
    ["TooLarge", (r) => {
      r.writeHead(200);
      const piece = new Uint8Array(2 ** 16);
      const more = () => {
        while (!r.destroyed && r.write(piece));
        if (!r.destroyed) r.once("drain", more);
      };
      more();
    }],
  ];
  for (const [reason, respond] of responses) {
    charts.before = (request, response) => {
      if (!request.url!.endsWith(".tgz")) return false;
      respond(response);
      return true;
    };
    await env.reconcile();
    assert.equal(env.ready.reason, reason, env.ready.message);
    assert.equal(await env.storedFileCount(), 0);
    await env.clock.advance(60_000);
  }
  charts.before = undefined;
  await env.reconcile();
  assert.equal(await env.storedFileCount(), 1);
});
