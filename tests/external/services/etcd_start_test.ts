/**
 * Tests an API server whose etcd is down, denies access, has an incomplete migration or limits the request size.
 * @module
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type KubeObject, StatusError } from "../../../shared/kube/client/mod.ts";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { ServerProcess } from "../../random/faults/server_process.ts";
import { HttpClient } from "../../random/faults/http.ts";
import { type Etcd, startEtcd } from "../../support/storage/etcd.ts";
import { freePort } from "../../support/base/ports.ts";
import { withApi } from "../../support/storage/migration.ts";

const noSanitizers = { sanitizeOps: false, sanitizeResources: false };
const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";

async function withEtcdAndServer(
  run: (etcd: Etcd, server: ServerProcess, client: () => Promise<HttpClient>) => Promise<void>,
) {
  const folder = await Deno.makeTempDir({ prefix: "convoy-etcd-start-" });
  const etcd = await startEtcd();
  const port = await freePort();
  const server = new ServerProcess({
    dataDir: join(folder, "data"),
    port,
    storage: `etcd:${etcd.url}`,
    history: 20_000,
  });
  const clients: HttpClient[] = [];
  try {
    await run(etcd, server, async () => {
      const client = new HttpClient(await server.credentials(), () => port, undefined, 12_000);
      clients.push(client);
      return client;
    });
  } finally {
    for (const client of clients) client.close();
    await server.kill();
    await etcd.stop();
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test(
  "a server that starts before etcd waits for it, and can be stopped while waiting",
  noSanitizers,
  () =>
    withEtcdAndServer(async (etcd, server, client) => {
      assert.ok(await server.start(), server.errors);
      const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "kept" } };
      assert.equal((await (await client()).send("POST", CONFIG_MAPS, body)).status, 201);
      await server.kill();
      await etcd.kill();

      let ready: boolean | undefined;
      const starting = server.start().then((r) => ready = r);
      await eventually(
        () =>
          /Storage is unreachable.*waiting for it before starting the API server.*etcd is unavailable/.test(
            server.errors,
          ),
        {
          timeout: 60_000,
          on: "the server to log that it is waiting",
        },
      );
      assert.equal(ready, undefined, "the server is still waiting");
      await etcd.start();
      await starting;
      assert.ok(ready, server.errors);
      const { body: list } = await (await client()).send("GET", CONFIG_MAPS);
      assert.deepEqual(list.items.map((i: { metadata: { name: string } }) => i.metadata.name), ["kept"]);

      await server.kill();
      await etcd.kill();
      server.errors = "";
      const restarting = server.start();
      await eventually(() => server.errors.includes("Storage is unreachable"), {
        timeout: 60_000,
        on: "the server to wait for etcd",
      });
      await server.kill("SIGTERM");
      assert.equal(await restarting, false);
      assert.match(server.errors, /Stopping/);
      assert.doesNotMatch(server.errors, /^error: /m);
    }),
);

Deno.test(
  "a server waits until an incomplete migration into its store finishes",
  noSanitizers,
  () =>
    withEtcdAndServer(async (etcd, server, client) => {
      // Write the marker that `convoy storage migrate` would write.
      const marker = new EtcdStorage([etcd.url], { prefix: "/convoy/.convoy", compactEveryMs: 0 });
      const { revision } = await marker.create("/migrating", "{}");
      const starting = server.start();
      await eventually(() => /a migration to \/convoy is incomplete/.test(server.errors), {
        timeout: 60_000,
        on: "the server to wait for the migration",
      });
      await marker.delete("/migrating", revision);
      await marker.close();
      assert.ok(await starting, server.errors);
      assert.equal((await (await client()).send("GET", CONFIG_MAPS)).status, 200);
    }),
);

Deno.test(
  "a server exits with etcd's error when etcd denies access",
  noSanitizers,
  () =>
    withEtcdAndServer(async (etcd, server) => {
      for (
        const [path, body] of [
          ["user/add", { name: "root", password: "r" }],
          ["role/add", { name: "root" }],
          ["user/grant", { user: "root", role: "root" }],
          ["enable", {}],
        ] as const
      ) {
        const response = await fetch(`${etcd.url}/v3/auth/${path}`, { method: "POST", body: JSON.stringify(body) });
        assert.ok(response.ok, await response.text());
      }
      assert.equal(await server.start(), false);
      assert.match(server.errors, /error: etcd is unavailable: etcdserver: user name is empty/);
    }),
);

Deno.test(
  "an object that exceeds the etcd request limit fails with 413 until the limit is raised",
  noSanitizers,
  async () => {
    const etcd = await startEtcd({ args: ["--max-request-bytes", "4000000"] });
    const path = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releaseinventories";
    const inventory = (entryName: (n: number) => string, metadata: object = { name: "web" }) => ({
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "ReleaseInventory",
      metadata,
      inventory: Array.from({ length: 24_000 }, (_, n) => ({
        version: "v1",
        kind: "ConfigMap",
        name: entryName(n),
        namespace: "d",
      })),
    });
    // Use random names, because a compressible inventory would fit within the limit.
    const large = (metadata?: object) => inventory(() => crypto.randomUUID(), metadata);
    const bytes = JSON.stringify(large()).length;
    assert.ok(bytes > 2 * 1024 * 1024 && bytes < 3 * 1024 * 1024, `${bytes} bytes`);
    const expectedMessage =
      /^Request entity too large: Cannot store \/convoy\.kumodo\.io\/releaseinventories\/default\/web: the encoded object is \d+ bytes, and etcd requests are limited to 524288 bytes \(--etcd-max-request-bytes\)\. Make the object smaller, or raise etcd's --max-request-bytes and Convoy's --etcd-max-request-bytes/;
    const isTooLargeError = (e: unknown) =>
      e instanceof StatusError && e.code === 413 && expectedMessage.test(e.message);
    try {
      await withApi({ storage: `etcd:${etcd.url}`, etcd: { maxRequestBytes: 524_288 } }, async (client) => {
        await assert.rejects(client.raw({ method: "POST", path, body: large() }), isTooLargeError);
        await client.raw({ method: "POST", path, body: inventory((n) => `name-${n}`) });
        const { metadata } = await client.raw<KubeObject>({ method: "GET", path: `${path}/web` });
        await assert.rejects(
          client.raw({ method: "PUT", path: `${path}/web`, body: large({ ...metadata, managedFields: [] }) }),
          isTooLargeError,
        );
      });
      await withApi({ storage: `etcd:${etcd.url}`, etcd: { maxRequestBytes: 4_000_000 } }, async (client) => {
        const { metadata } = await client.raw<KubeObject>({ method: "GET", path: `${path}/web` });
        await client.raw({ method: "PUT", path: `${path}/web`, body: large({ ...metadata, managedFields: [] }) });
      });
    } finally {
      await etcd.stop();
    }
  },
);
