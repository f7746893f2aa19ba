/** Tests watches through the API handler. */
import assert from "node:assert/strict";
import { StorageUnavailable } from "../../storage/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { widget, WIDGETS, withServer } from "../../../tests/support/generic/server.ts";

const getResourceVersion = (body: JsonObject) => String((body.metadata as JsonObject).resourceVersion);

Deno.test("watch: starts with the current state if no resourceVersion is set", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    const watch = await server.watch(`${WIDGETS}?watch=1`);
    assert.deepEqual(await watch.take(1), ["ADDED a"]);
    await server.create(WIDGETS, widget("b"));
    await server.merge(`${WIDGETS}/b`, { spec: { color: "blue" } });
    await server.send("DELETE", `${WIDGETS}/a`);
    assert.deepEqual(await watch.take(3), ["ADDED b", "MODIFIED b", "DELETED a"]);
    await watch.close();
  });
});

Deno.test("watch: delivers each event after a resourceVersion once and in order", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    await server.create(WIDGETS, widget("b"));
    await server.create(WIDGETS, widget("c"));
    const watch = await server.watch(`${WIDGETS}?watch=true&resourceVersion=${getResourceVersion(a.body)}`);
    assert.deepEqual(await watch.take(2), ["ADDED b", "ADDED c"]);
    await watch.close();
  });
});

Deno.test("watch: sends ADDED or DELETED when an object starts or stops matching the selector", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a", {}, { labels: { x: "1" } }));
    const watch = await server.watch(`${WIDGETS}?watch=1&labelSelector=x%3D1`);
    const fieldWatch = await server.watch(`${WIDGETS}?watch=1&fieldSelector=spec.color%3Dblue`);
    assert.deepEqual(await watch.take(1), ["ADDED a"]);
    await server.merge(`${WIDGETS}/a`, { metadata: { labels: { x: "2" } } });
    await server.merge(`${WIDGETS}/a`, { metadata: { labels: { x: "3" } } });
    await server.merge(`${WIDGETS}/a`, { metadata: { labels: { x: "1" } }, spec: { color: "blue" } });
    assert.deepEqual(await watch.take(2), ["DELETED a", "ADDED a"]);
    assert.deepEqual(await fieldWatch.take(1), ["ADDED a"]);
    await watch.close();
    await fieldWatch.close();
  });
});

Deno.test("watch: a DELETED event caused by a selector has the resourceVersion of the update", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a", {}, { labels: { x: "1" } }));
    const watch = await server.watch(`${WIDGETS}?watch=1&labelSelector=x`);
    await watch.take(1);
    const patched = await server.merge(`${WIDGETS}/a`, { metadata: { labels: null } });
    const event = await watch.next();
    assert.equal(event?.type, "DELETED");
    assert.equal(getResourceVersion(event!.object), getResourceVersion(patched.body));
    await watch.close();
  });
});

Deno.test("watch: sendInitialEvents ends the initial events with an annotated bookmark", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    const query = "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";
    const watch = await server.watch(`${WIDGETS}?${query}`);
    assert.deepEqual(await watch.take(1), ["ADDED a"]);
    const bookmark = await watch.next();
    const meta = bookmark!.object.metadata as JsonObject;
    assert.equal(bookmark!.type, "BOOKMARK");
    assert.deepEqual(meta.annotations, { "k8s.io/initial-events-end": "true" });
    assert.equal(meta.resourceVersion, String(await server.storage.currentRevision()));
    await watch.close();
    const rejected = await server.get(`${WIDGETS}?watch=1&sendInitialEvents=true`);
    assert.equal(rejected.status, 422);
  });
});

Deno.test("watch: an idle watch gets a bookmark each minute, with a version it can resume from", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    const watch = await server.watch(`${WIDGETS}?watch=1&allowWatchBookmarks=true&resourceVersion=1`);
    assert.deepEqual(await watch.take(1), ["ADDED a"]);
    await server.clock.advance(60_000);
    const bookmark = await watch.next();
    assert.equal(bookmark?.type, "BOOKMARK");
    assert.equal(getResourceVersion(bookmark!.object), String(await server.storage.currentRevision()));
    await server.clock.advance(60_000);
    assert.deepEqual(await watch.take(1), ["BOOKMARK"]);
    await watch.close();
    assert.equal(server.clock.pending, 0, "a closed watch leaves no timer");
  });
});

Deno.test("a watch from a compacted resourceVersion fails with 410", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    for (let i = 0; i < 5; i++) await server.merge(`${WIDGETS}/a`, { spec: { size: i + 1 } });
    await server.storage.compact(await server.storage.currentRevision());
    const watch = await server.watch(`${WIDGETS}?watch=1&resourceVersion=1`);
    assert.equal(watch.status, 410);
    assert.equal(watch.error?.reason, "Expired");
  });
});

Deno.test("losing the storage ends a watch with a 410 ERROR event", async () => {
  await withServer(async (server) => {
    const watch = await server.watch(`${WIDGETS}?watch=1`);
    const next = watch.next();
    await new Promise((r) => setTimeout(r, 0));
    await server.storage.close();
    const event = await next;
    assert.equal(event?.type, "ERROR");
    assert.equal(event?.object.code, 410);
    assert.equal(await watch.next(), undefined);
  }, { workers: false });
});

Deno.test("a watch from a future resourceVersion sends a 504 ERROR event with a retry delay", async () => {
  await withServer(async (server) => {
    const watch = await server.watch(`${WIDGETS}?watch=1&resourceVersion=999999`);
    const event = await watch.next();
    assert.equal(event?.type, "ERROR");
    assert.equal(event?.object.code, 504);
    assert.equal((event?.object.details as JsonObject).retryAfterSeconds, 1);
    assert.match(String(event?.object.message), /Too large resource version: 999999/);
  });
});

Deno.test("watch: timeoutSeconds ends the stream, after a last bookmark", async () => {
  await withServer(async (server) => {
    const watch = await server.watch(`${WIDGETS}?watch=1&timeoutSeconds=5&allowWatchBookmarks=true&resourceVersion=1`);
    await server.clock.advance(5_000);
    assert.deepEqual(await watch.take(5), ["BOOKMARK"]);
  });
});

Deno.test("watch: a single-object watch ignores other objects with the same name prefix", async () => {
  await withServer(async (server) => {
    const watch = await server.watch(`/apis/demo.example/v1/watch/${WIDGETS.split("/v1/")[1]}/a`);
    const fieldWatch = await server.watch(`${WIDGETS}?watch=1&fieldSelector=metadata.name%3Da`);
    await server.create(WIDGETS, widget("ab"));
    await server.create(WIDGETS, widget("a"));
    assert.deepEqual(await watch.take(1), ["ADDED a"]);
    assert.deepEqual(await fieldWatch.take(1), ["ADDED a"]);
    await watch.close();
    await fieldWatch.close();
  });
});

Deno.test("watch: sends Table columns only with the first event and honors includeObject", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    const watch = await server.watch(
      `${WIDGETS}?watch=1&includeObject=Object`,
      "application/json;as=Table;v=v1;g=meta.k8s.io",
    );
    const first = await watch.next();
    assert.equal(first?.object.kind, "Table");
    assert.equal((first!.object.columnDefinitions as JsonObject[]).length, 4);
    const row = (first!.object.rows as JsonObject[])[0]!;
    assert.equal((row.object as JsonObject).kind, "Widget");
    await server.merge(`${WIDGETS}/a`, { spec: { size: 2 } });
    assert.deepEqual((await watch.next())!.object.columnDefinitions, null);
    await watch.close();
  });
});

Deno.test("watch: ends when the client disconnects or the server closes", async () => {
  await withServer(async (server) => {
    const disconnected = await server.watch(`${WIDGETS}?watch=1`);
    await disconnected.close();
    const open = await server.watch(`${WIDGETS}?watch=1`);
    const next = open.next();
    await server.api.close();
    assert.equal(await next, undefined);
    assert.equal((await server.get(WIDGETS)).status, 503);
  });
});

Deno.test("watch: cancels its timers if a client without an abort signal stops during the initial events", async () => {
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    const before = server.clock.pending;
    const response = await server.api.handle({
      method: "GET",
      path: `${WIDGETS}?watch=1&allowWatchBookmarks=1`,
      headers: {},
      user: { name: "a", groups: ["system:masters"] },
    });
    for await (const _ of response.body as AsyncIterable<string>) break;
    assert.equal(server.clock.pending, before);
  });
});

Deno.test("watch: the legacy /watch/ paths reject writes", async () => {
  await withServer(async (server) => {
    const old = WIDGETS.replace("/v1/", "/v1/watch/");
    await server.create(WIDGETS, widget("a"));
    assert.equal((await server.create(old, widget("b"))).status, 405);
    assert.equal((await server.put(`${old}/a`, widget("a"))).status, 405);
    assert.equal((await server.send("DELETE", `${old}/a`)).status, 405);
    assert.equal((await server.send("DELETE", old)).status, 405);
    assert.equal((await server.get(`${WIDGETS}/a`)).status, 200);
    assert.equal((await server.get(`${WIDGETS}/b`)).status, 404);
  });
});

Deno.test("watch: closing a watch while a bookmark is pending leaves no timer", async () => {
  await withServer(async (server) => {
    const watch = await server.watch(`${WIDGETS}?watch=1&allowWatchBookmarks=true&resourceVersion=1`);
    const revision = Promise.withResolvers<number>();
    server.storage.currentRevision = () => revision.promise;
    await server.clock.advance(60_000);
    await watch.close();
    revision.resolve(1);
    await server.clock.advance(0);
    assert.equal(server.clock.pending, 0);
  });
});

Deno.test("watch: a bookmark is not older than an event that arrived while it was pending", async () => {
  await withServer(async (server) => {
    const watch = await server.watch(`${WIDGETS}?watch=1&allowWatchBookmarks=true&resourceVersion=1`);
    const revision = Promise.withResolvers<number>();
    server.storage.currentRevision = () => revision.promise;
    await server.clock.advance(60_000);
    await server.create(WIDGETS, widget("a"));
    revision.resolve(1);
    const added = await watch.next();
    const bookmark = await watch.next();
    assert.equal(bookmark?.type, "BOOKMARK");
    assert.equal(getResourceVersion(bookmark!.object), getResourceVersion(added!.object));
    await watch.close();
  });
});

Deno.test("a watch says why the store is unavailable for its initial events", () =>
  withServer(async (server) => {
    await server.api.settled();
    server.storage.list = () => Promise.reject(new StorageUnavailable("The store is being restored"));
    const { type, object } = (await (await server.watch(`${WIDGETS}?watch=true`)).next())!;
    assert.deepEqual([type, object.code, object.message], ["ERROR", 503, "The store is being restored"]);
  }));
