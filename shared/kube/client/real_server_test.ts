/** Tests the client and informers against Convoy's API server, both in process and over TLS. */
import assert from "node:assert/strict";
import { builtinKinds } from "../../../apiserver/builtin/mod.ts";
import { silentLogger, systemClock } from "../../base/runtime/mod.ts";
import { createApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { generateCertificates, parseTokens, serveHttps, tokenAuthenticator } from "../../../apiserver/serving/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import {
  createInformer,
  createKubeClient,
  createRestMapper,
  type KubeClient,
  kubeconfigTransport,
  type KubeObject,
  type Resource,
  StatusError,
  type Transport,
  TransportError,
} from "./mod.ts";

const MAPS: Resource = { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true };
type ConfigMap = KubeObject & { data?: Record<string, string> };

interface Fixture {
  storage: MemoryStorage;
  transport: Transport;
  client: KubeClient;
  close(): Promise<void>;
}

async function inProcess(): Promise<Fixture> {
  const storage = new MemoryStorage();
  const handler = createApiHandler({ kinds: kinds(), storage, bookmarkMs: 50 });
  const transport = inProcessTransport(handler, { name: "admin", groups: ["system:masters"] });
  const client = createKubeClient(transport);
  return {
    storage,
    transport,
    client,
    async close() {
      client.close();
      await handler.close();
      await storage.close();
    },
  };
}

async function overTls(): Promise<Fixture> {
  const storage = new MemoryStorage();
  const handler = createApiHandler({ kinds: kinds(), storage, bookmarkMs: 50 });
  const certs = await generateCertificates(["127.0.0.1"], systemClock);
  const tokens = parseTokens("t0ken,admin,1,system:masters");
  const server = await serveHttps({
    handler,
    authenticator: tokenAuthenticator(() => tokens),
    server: certs.server,
    clientCaPem: certs.caPem,
  });
  const config = {
    clusters: [{ name: "c", cluster: { server: server.url, "certificate-authority-data": btoa(certs.caPem) } }],
    users: [{ name: "u", user: { token: "t0ken" } }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
    "current-context": "x",
  };
  const transport = kubeconfigTransport(JSON.stringify(config), { label: "test" });
  const client = createKubeClient(transport);
  return {
    storage,
    transport,
    client,
    async close() {
      client.close();
      await server.close(0);
      await handler.close();
      await storage.close();
    },
  };
}

function kinds() {
  return builtinKinds(({ group, kind }) => group === "" && kind === "ConfigMap");
}

function configMap(name: string, data: Record<string, string> = {}): ConfigMap {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "team", name }, data };
}

/** Wraps a transport so that a test can interrupt open watches and delay new ones. */
function makeInterruptible(inner: Transport) {
  const breaks = new Set<AbortController>();
  let held: Promise<void> | undefined;
  return {
    transport: {
      async request(request) {
        if (!request.path.includes("watch=true")) return await inner.request(request);
        await held;
        const abort = new AbortController();
        breaks.add(abort);
        request.signal?.addEventListener("abort", () => abort.abort(request.signal!.reason), { once: true });
        return await inner.request({ ...request, signal: abort.signal });
      },
      close: () => inner.close(),
    } satisfies Transport,
    hold() {
      const { promise, resolve } = Promise.withResolvers<void>();
      held = promise;
      for (const abort of breaks) abort.abort(new TransportError("broken by the test"));
      breaks.clear();
      return () => {
        held = undefined;
        resolve();
      };
    },
  };
}

for (const [name, createFixture] of [["in process", inProcess], ["over TLS", overTls]] as const) {
  Deno.test(`KubeClient ${name}: writes, reads, conflicts, apply, paging, deletion`, async () => {
    const fixture = await createFixture();
    try {
      const created = await fixture.client.create(MAPS, configMap("a", { k: "1" }));
      assert(created.metadata.uid && created.metadata.resourceVersion);
      const changed = await fixture.client.update(MAPS, { ...created, data: { k: "2" } });
      await assert.rejects(fixture.client.update(MAPS, { ...created, data: { k: "3" } }), (error: unknown) => {
        return error instanceof StatusError && error.reason === "Conflict";
      });
      const applied = await fixture.client.apply<ConfigMap>(MAPS, configMap("a", { other: "x" }), {
        fieldManager: "me",
      });
      assert.deepEqual(applied.data, { k: "2", other: "x" });
      assert.equal(applied.metadata.uid, changed.metadata.uid);
      await fixture.client.patch<ConfigMap>(MAPS, { namespace: "team", name: "a" }, {
        type: "json",
        body: [{ op: "replace", path: "/data/k", value: "9" }],
      });
      const dry = await fixture.client.apply<ConfigMap>(MAPS, configMap("b"), { fieldManager: "me", dryRun: true });
      assert.equal(dry.metadata.name, "b");
      await assert.rejects(fixture.client.get(MAPS, { namespace: "team", name: "b" }), { reason: "NotFound" });
      for (const n of ["b", "c"]) await fixture.client.create(MAPS, configMap(n));
      const page = await fixture.client.list<ConfigMap>(MAPS, { namespace: "team", limit: 2 });
      assert.deepEqual(page.items.map((i) => i.metadata.name), ["a", "b"]);
      const rest = await fixture.client.list(MAPS, { namespace: "team", limit: 2, continue: page.metadata.continue! });
      assert.deepEqual(rest.items.map((i) => i.metadata.name), ["c"]);
      await assert.rejects(
        fixture.client.delete(MAPS, { namespace: "team", name: "a" }, { preconditions: { uid: "another" } }),
        { reason: "Conflict" },
      );
      const before = await fixture.client.list(MAPS, { namespace: "team" });
      const key = { namespace: "team", name: "a" };
      const dryRun = { fieldManager: "me", dryRun: true };
      await fixture.client.create(MAPS, configMap("d"), dryRun);
      await fixture.client.update(MAPS, configMap("a", { k: "dry" }), dryRun);
      await fixture.client.patch(MAPS, key, { type: "merge", body: { data: { k: "dry" } } }, dryRun);
      await fixture.client.delete(MAPS, key, dryRun);
      assert.deepEqual((await fixture.client.list(MAPS, { namespace: "team" })).items, before.items);
      await fixture.client.delete(MAPS, { namespace: "team", name: "a" });
      await assert.rejects(fixture.client.delete(MAPS, { namespace: "team", name: "a" }), { reason: "NotFound" });
      const mapper = createRestMapper(fixture.client, { clock: systemClock });
      assert.deepEqual(await mapper.resourceFor({ group: "", kind: "ConfigMap" }), MAPS);
    } finally {
      await fixture.close();
    }
  });

  Deno.test(`an informer ${name} catches up after a disconnect, with and without compaction`, async () => {
    const fixture = await createFixture();
    const { transport, hold } = makeInterruptible(fixture.transport);
    const abort = new AbortController();
    const events: string[] = [];
    const informer = createInformer<ConfigMap>({
      client: createKubeClient(transport),
      resource: MAPS,
      clock: systemClock,
      logger: silentLogger,
      signal: abort.signal,
      backoff: { minMs: 1, maxMs: 20 },
      freeze: true,
    });
    informer.addHandler({
      onAdd: (o) => events.push(`+${o.metadata.name}`),
      onUpdate: (_old, o) => events.push(`~${o.metadata.name}=${o.data?.k}`),
      onDelete: (o) => events.push(`-${o.metadata.name}`),
    });
    const expectEvents = async (...expected: string[]) => {
      await eventually(() => events.length >= expected.length, { on: expected.join(" ") });
      assert.deepEqual(events.splice(0).sort(), expected.sort());
    };
    try {
      for (const n of ["a", "b", "c"]) await fixture.client.create(MAPS, configMap(n, { k: "1" }));
      informer.start();
      await informer.whenSynced();
      await expectEvents("+a", "+b", "+c");
      await fixture.client.apply(MAPS, configMap("a", { k: "2" }), { fieldManager: "x", force: true });
      await expectEvents("~a=2");

      let release = hold();
      await fixture.client.delete(MAPS, { namespace: "team", name: "b" });
      await fixture.client.create(MAPS, configMap("d"));
      await fixture.storage.compact(await fixture.storage.currentRevision());
      release();
      await expectEvents("-b", "+d");

      release = hold();
      await fixture.client.delete(MAPS, { namespace: "team", name: "c" });
      await fixture.client.create(MAPS, configMap("c", { k: "again" }));
      release();
      await expectEvents("-c", "+c");
      const cached = [...informer.list()].map((o) => `${o.metadata.name}@${o.metadata.resourceVersion}`).sort();
      const live = (await fixture.client.list<ConfigMap>(MAPS)).items;
      assert.deepEqual(cached, live.map((o) => `${o.metadata.name}@${o.metadata.resourceVersion}`).sort());
    } finally {
      abort.abort();
      await informer.done;
      await fixture.close();
    }
  });

  Deno.test(`KubeClient ${name}: a watch gets bookmarks while nothing changes`, async () => {
    const fixture = await createFixture();
    try {
      const first = await fixture.client.list(MAPS);
      const abort = new AbortController();
      const watch = await fixture.client.watch(MAPS, {
        resourceVersion: first.metadata.resourceVersion,
        allowWatchBookmarks: true,
        signal: abort.signal,
      });
      for await (const event of watch) {
        assert.equal(event.type, "BOOKMARK");
        abort.abort();
      }
    } finally {
      await fixture.close();
    }
  });
}
