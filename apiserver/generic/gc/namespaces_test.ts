/** Tests namespace deletion and the finalize subresource. */
import assert from "node:assert/strict";
import { builtinKinds } from "../../builtin/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import {
  type TestResponse,
  TestServer,
  WIDGET,
  widget,
  WIDGETS,
  withServer,
} from "../../../tests/support/generic/server.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";

const kinds = [WIDGET, ...builtinKinds((k) => ["Namespace", "ConfigMap"].includes(k.kind))];

async function createTerminatingNamespace(server: TestServer, objects: number): Promise<void> {
  await server.create("/api/v1/namespaces", { metadata: { name: "n" } });
  for (let i = 0; i < objects; i++) await server.create(WIDGETS, widget(`w${i}`, {}, { finalizers: ["a.b/hold"] }));
  await server.send("DELETE", "/api/v1/namespaces/n");
  await server.api.settled();
  assert.equal((await server.get("/api/v1/namespaces/n")).status, 200);
}

const removeFinalizers = (server: TestServer, i: number) =>
  server.merge(`${WIDGETS}/w${i}`, { metadata: { finalizers: null } });

Deno.test("namespace deletion: does not relist after each removed object", async () => {
  const server = new TestServer({ kinds });
  try {
    await createTerminatingNamespace(server, 100);
    let lists = 0;
    const list = server.storage.list.bind(server.storage);
    server.storage.list = (prefix, o) => {
      lists++;
      return list(prefix, o);
    };
    for (let i = 0; i < 100; i++) {
      await removeFinalizers(server, i);
      await server.api.settled();
    }
    assert.equal((await server.get("/api/v1/namespaces/n")).status, 404);
    assert.ok(lists < 20, `${lists} lists`);
  } finally {
    await server.close();
  }
});

Deno.test("namespace deletion: completes if the last object is removed while the storage watch is down", async () => {
  const server = new TestServer({ kinds, logger: silentLogger });
  let dropWatch = () => {};
  const watch = server.storage.watch.bind(server.storage);
  server.storage.watch = async (prefix, from, onEvent, onLost) => {
    const cancel = await watch(prefix, from, onEvent, onLost);
    if (prefix === "/") {
      dropWatch = () => {
        cancel();
        onLost?.(new Error("cut off"));
      };
    }
    return cancel;
  };
  try {
    await createTerminatingNamespace(server, 1);
    dropWatch();
    // The workers miss this event. They rescan on the next request or after one second.
    const key = "/demo.example/widgets/n/w0";
    const stored = (await server.storage.get(key))!;
    await server.storage.delete(key, stored.revision);
    await server.clock.advance(1_000);
    await server.api.settled();
    assert.equal((await server.get("/api/v1/namespaces/n")).status, 404);
  } finally {
    await server.close();
  }
});

Deno.test("namespace deletion: retains deleteLast kinds until all other objects are finalized", async () => {
  const server = new TestServer({ kinds: kinds.map((k) => ({ ...k, deleteLast: k.kind === "ConfigMap" })) });
  try {
    await server.create("/api/v1/namespaces", { metadata: { name: "n" } });
    await server.create("/api/v1/namespaces/n/configmaps", { metadata: { name: "needed" } });
    await server.create(WIDGETS, widget("w0", {}, { finalizers: ["a.b/hold"] }));
    await server.send("DELETE", "/api/v1/namespaces/n");
    await server.api.settled();
    assert.equal((await server.get("/api/v1/namespaces/n/configmaps/needed")).status, 200);
    await removeFinalizers(server, 0);
    await server.api.settled();
    assert.equal((await server.get("/api/v1/namespaces/n")).status, 404);
  } finally {
    await server.close();
  }
});

const meta = (a: TestResponse) => a.body.metadata as JsonObject;
const names = (a: TestResponse) => (a.body.items as JsonObject[]).map((i) => (i.metadata as JsonObject).name);

async function makeNamespace(server: TestServer, name: string): Promise<void> {
  await server.create("/api/v1/namespaces", { metadata: { name } });
}

Deno.test("namespace deletion: removes the contents and the namespace without affecting other namespaces", async () => {
  await withServer(async (server) => {
    await makeNamespace(server, "n");
    await makeNamespace(server, "n2");
    await server.create(WIDGETS, widget("a"));
    await server.create("/api/v1/namespaces/n/configmaps", { metadata: { name: "c" } });
    await server.create("/api/v1/namespaces/n2/configmaps", { metadata: { name: "c" } });
    const response = await server.send("DELETE", "/api/v1/namespaces/n");
    assert.equal((response.body.status as JsonObject).phase, "Terminating");
    await server.api.settled();
    assert.equal((await server.get("/api/v1/namespaces/n")).status, 404);
    assert.deepEqual(names(await server.get("/apis/demo.example/v1/widgets")), []);
    assert.deepEqual(names(await server.get("/api/v1/configmaps")), ["c"]);
  }, { kinds });
});

Deno.test("namespace deletion: waits for the finalizers of contained objects", async () => {
  await withServer(async (server) => {
    await makeNamespace(server, "n");
    await server.create(WIDGETS, widget("a", {}, { finalizers: ["demo.example/f"] }));
    await server.send("DELETE", "/api/v1/namespaces/n");
    await server.api.settled();
    assert.equal((await server.get("/api/v1/namespaces/n")).status, 200);
    await server.merge(`${WIDGETS}/a`, { metadata: { finalizers: null } });
    await server.api.settled();
    assert.equal((await server.get("/api/v1/namespaces/n")).status, 404);
  }, { kinds });
});

Deno.test("namespace: only /finalize changes spec.finalizers, and it also updates metadata and managedFields", async () => {
  await withServer(async (server) => {
    await makeNamespace(server, "n");
    const ns = await server.merge("/api/v1/namespaces/n", { spec: { finalizers: ["x/y"] } });
    assert.deepEqual(ns.body.spec, { finalizers: ["kubernetes"] });
    const done = await server.put("/api/v1/namespaces/n/finalize", {
      ...ns.body,
      metadata: { ...meta(ns), labels: { x: "y" } },
      spec: { finalizers: [] },
    });
    assert.equal(done.status, 200);
    const after = await server.get("/api/v1/namespaces/n");
    assert.deepEqual(after.body.spec, {});
    assert.equal((meta(after).labels as JsonObject).x, "y");
    const entries = meta(after).managedFields as JsonObject[];
    assert.deepEqual(entries.map((e) => e.subresource), [undefined, "finalize"]);
  }, { kinds });
});
