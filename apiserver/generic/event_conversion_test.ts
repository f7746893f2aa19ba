/** Tests Events in core/v1 and events.k8s.io/v1. The expected results come from kube-apiserver 1.36. */
import assert from "node:assert/strict";
import { builtinKinds } from "../builtin/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { TestServer } from "../../tests/support/generic/server.ts";

const CORE = "/api/v1/namespaces/n/events";
const VIEW = "/apis/events.k8s.io/v1/namespaces/n/events";

const eventsV1Event = (name: string, more: JsonObject = {}): JsonObject => ({
  apiVersion: "events.k8s.io/v1",
  kind: "Event",
  metadata: { name },
  eventTime: "2026-01-02T03:04:05.000006Z",
  reportingController: "x.io/c",
  reportingInstance: "i",
  action: "Do",
  reason: "R",
  regarding: { kind: "Pod", name: "p", namespace: "n" },
  note: "hello",
  type: "Normal",
  ...more,
});
const coreEvent = (name: string, more: JsonObject = {}): JsonObject => ({
  apiVersion: "v1",
  kind: "Event",
  metadata: { name },
  involvedObject: { kind: "Pod", name: "p", namespace: "n" },
  reason: "R",
  message: "hello",
  type: "Normal",
  source: { component: "s" },
  lastTimestamp: "2026-01-02T03:04:05Z",
  count: 2,
  ...more,
});

function test(name: string, fn: (server: TestServer) => Promise<void>): void {
  Deno.test(`events.k8s.io: ${name}`, async () => {
    const server = new TestServer({ kinds: builtinKinds((k) => k.kind === "Event"), checkNamespaces: false });
    try {
      await fn(server);
    } finally {
      await server.close();
    }
  });
}

const withoutMetadata = ({ metadata: _, ...rest }: JsonObject) => rest;
const causes = (body: JsonObject) =>
  ((body.details as JsonObject).causes as { field: string; message: string }[]).map((c) => `${c.field}: ${c.message}`);

test("an Event created in one API group can be read in the other", async (server) => {
  assert.equal((await server.create(VIEW, eventsV1Event("a"))).status, 201);
  assert.deepEqual(withoutMetadata((await server.get(`${CORE}/a`)).body), {
    apiVersion: "v1",
    kind: "Event",
    action: "Do",
    eventTime: "2026-01-02T03:04:05.000006Z",
    firstTimestamp: null,
    involvedObject: { kind: "Pod", name: "p", namespace: "n" },
    lastTimestamp: null,
    message: "hello",
    reason: "R",
    reportingComponent: "x.io/c",
    reportingInstance: "i",
    source: {},
    type: "Normal",
  });
  assert.equal((await server.create(CORE, coreEvent("b"))).status, 201);
  assert.deepEqual(withoutMetadata((await server.get(`${VIEW}/b`)).body), {
    apiVersion: "events.k8s.io/v1",
    kind: "Event",
    deprecatedCount: 2,
    deprecatedFirstTimestamp: null,
    deprecatedLastTimestamp: "2026-01-02T03:04:05Z",
    deprecatedSource: { component: "s" },
    eventTime: null,
    note: "hello",
    reason: "R",
    regarding: { kind: "Pod", name: "p", namespace: "n" },
    type: "Normal",
  });
  assert.equal((await server.create(CORE, coreEvent("a"))).status, 409);
});

test("lists, selectors and watches convert Events to the requested API group", async (server) => {
  const watches = [await server.watch(`${CORE}?watch=1`), await server.watch(`${VIEW}?watch=1`)];
  await server.create(VIEW, eventsV1Event("a"));
  await server.create(CORE, coreEvent("b", { involvedObject: { kind: "Pod", name: "q", namespace: "n" } }));
  const texts: unknown[] = [];
  for (const watch of watches) {
    for (let i = 0; i < 2; i++) {
      const { object } = (await watch.next())!;
      const { apiVersion, message, note } = object as JsonObject;
      texts.push([apiVersion, message, note]);
    }
    await watch.close();
  }
  assert.deepEqual(texts, [
    ["v1", "hello", undefined],
    ["v1", "hello", undefined],
    ["events.k8s.io/v1", undefined, "hello"],
    ["events.k8s.io/v1", undefined, "hello"],
  ]);
  const names = async (path: string) =>
    ((await server.get(path)).body.items as JsonObject[]).map((o) => (o.metadata as JsonObject).name);
  assert.deepEqual(await names(`${VIEW}?fieldSelector=regarding.name%3Dq`), ["b"]);
  assert.deepEqual(await names(`${CORE}?fieldSelector=involvedObject.name%3Dp`), ["a"]);
  assert.equal((await server.get(`${VIEW}?fieldSelector=involvedObject.name%3Dp`)).status, 400);
  const table = async (path: string) =>
    ((await server.get(path, "application/json;as=Table;v=v1;g=meta.k8s.io")).body.rows as JsonObject[])
      .map((row) => (row.cells as unknown[]).slice(1, 7).concat((row.cells as unknown[])[8]));
  assert.deepEqual(await table(VIEW), [
    ["Normal", "R", "pod/p", "", "x.io/c, i", "hello", 1],
    ["Normal", "R", "pod/q", "", "s", "hello", 2],
  ]);
  assert.deepEqual(await table(CORE), await table(VIEW));
});

test("a write in one API group drops the managedFields of the other", async (server) => {
  await server.create(CORE, coreEvent("b"));
  const { body } = await server.merge(`${VIEW}/b`, { metadata: { labels: { a: "b" } } });
  const { managedFields } = body.metadata as { managedFields: JsonObject[] };
  assert.deepEqual(managedFields.map((m) => [m.apiVersion, m.fieldsV1]), [
    ["events.k8s.io/v1", { "f:metadata": { "f:labels": { ".": {}, "f:a": {} } } }],
  ]);
  assert.equal((await server.get(`${CORE}/b`)).body.message, "hello");
});

test("only series and metadata are mutable, and errors use core/v1 field names", async (server) => {
  await server.create(VIEW, eventsV1Event("a"));
  const series = (count: number) => ({ series: { count, lastObservedTime: "2026-01-02T03:04:06.000000Z" } });
  assert.equal((await server.merge(`${VIEW}/a`, series(2))).status, 200);
  const one = await server.merge(`${VIEW}/a`, series(1));
  assert.deepEqual(causes(one.body), ['series.count: Invalid value: "": should be at least 2']);
  assert.equal(one.body.message, 'Event "a" is invalid: series.count: Invalid value: "": should be at least 2');
  const more = await server.merge(`${VIEW}/a`, { note: "x", deprecatedCount: 3, deprecatedSource: { host: "h" } });
  assert.deepEqual(causes(more.body), [
    'message: Invalid value: "x": field is immutable',
    'source: Invalid value: {"Component":"","Host":"h"}: field is immutable',
    "count: Invalid value: 3: field is immutable",
  ]);
  assert.equal((await server.merge(`${CORE}/a`, { message: "x" })).status, 200);
});

test("validates required fields and the namespace of the involved object", async (server) => {
  const bare = await server.create(VIEW, { apiVersion: "events.k8s.io/v1", kind: "Event", metadata: { name: "d" } });
  assert.deepEqual(causes(bare.body), [
    'involvedObject.namespace: Invalid value: "": does not match event.namespace',
    "eventTime: Required value",
    'type: Invalid value: "": has invalid value: ',
  ]);
  const old = await server.create(VIEW, eventsV1Event("c", { deprecatedCount: 1, note: "x".repeat(1025), action: "" }));
  assert.deepEqual(causes(old.body), [
    "action: Required value",
    'message: Invalid value: "": can have at most 1024 characters',
    'count: Invalid value: "": needs to be unset',
  ]);
  const wrongNamespace = await server.create(
    CORE,
    coreEvent("e", { involvedObject: { kind: "Pod", name: "p", namespace: "other" } }),
  );
  assert.deepEqual(causes(wrongNamespace.body), [
    'involvedObject.namespace: Invalid value: "other": does not match event.namespace',
  ]);
  const cluster = coreEvent("f", { involvedObject: { kind: "Node", name: "p" } });
  assert.equal((await server.create("/api/v1/namespaces/default/events", cluster)).status, 201);
});

test("deletecollection removes the Events of both API groups", async (server) => {
  await server.create(VIEW, eventsV1Event("a"));
  await server.create(CORE, coreEvent("b"));
  assert.equal((await server.send("DELETE", VIEW)).status, 200);
  assert.deepEqual((await server.get(CORE)).body.items, []);
});
