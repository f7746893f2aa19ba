import assert from "node:assert/strict";
import { isObject, type JsonObject, stringifyJson } from "../../../shared/base/json/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { eventually } from "../../../tests/support/base/eventually.ts";
import { MemoryStorage } from "../../storage/mod.ts";
import { Workers } from "../gc/workers.ts";
import type { ResourceHost } from "./resource_handler.ts";
import { LiveCache } from "./live_cache.ts";
import { Registry } from "../registry.ts";
import { WIDGET } from "../../../tests/support/generic/server.ts";

function served() {
  const registry = new Registry();
  registry.setStaticKinds([WIDGET]);
  const kind = registry.all()[0]!;
  return { kind, version: kind.storage };
}

function stored(name: string, revision: number, size = 1) {
  const object = { apiVersion: "demo.example/v1", kind: "Widget", metadata: { name }, spec: { size } };
  return { key: `/demo.example/widgets/default/${name}`, value: stringifyJson(object), revision };
}

Deno.test("LiveCache: callers cannot mutate a cached object", () => {
  const cache = new LiveCache({ verify: true });
  const widgets = served();
  const first = cache.read(widgets, stored("a", 5));
  const second = cache.read(widgets, stored("a", 5));
  assert.throws(() => (second.spec as JsonObject).size = 9, TypeError);
  assert.throws(() => (first.spec as JsonObject).size = 9, TypeError);
  // Each caller gets its own copy of the top level and the metadata.
  second.status = {};
  (second.metadata as JsonObject).labels = { a: "b" };
  const third = cache.read(widgets, stored("a", 5));
  assert.equal(third.status, undefined);
  assert.deepEqual(third.metadata, { name: "a", resourceVersion: "5" });
  assert.equal(isObject(third.spec) && third.spec.size, 1);
});

Deno.test("LiveCache: parses a different revision again, and verification detects a stale entry", () => {
  const cache = new LiveCache({ verify: true });
  const widgets = served();
  cache.read(widgets, stored("a", 5, 1));
  assert.deepEqual(cache.read(widgets, stored("a", 6, 2)).spec, { size: 2 });
  assert.deepEqual(cache.read(widgets, stored("a", 5, 1)).spec, { size: 1 });
  assert.throws(() => cache.read(widgets, stored("a", 5, 3)), /differs from the stored object/);
});

Deno.test("LiveCache: evicts the least recently used entries to stay within its count and size limits", () => {
  const widgets = served();
  const few = new LiveCache({ entries: 2, verify: false });
  for (const name of ["a", "b", "a", "c"]) few.read(widgets, stored(name, 1));
  assert.equal(few.size, 2);
  // Pass different content with the same revision. Only a cache hit returns the original content.
  const isCached = (name: string) => (few.read(widgets, stored(name, 1, 7)).spec as JsonObject).size === 1;
  assert.equal(isCached("a"), true);
  assert.equal(isCached("c"), true);
  assert.equal(isCached("b"), false);
  const length = stored("a", 1).value.length;
  const small = new LiveCache({ units: length * 4 });
  for (const name of ["a", "b", "c", "d", "e", "f"]) small.read(widgets, stored(name, 1));
  assert.equal(small.size, 4);
  const none = new LiveCache({ units: length });
  none.read(widgets, stored("a", 1));
  assert.equal(none.size, 0);
  small.delete(stored("f", 1).key);
  assert.equal(small.size, 3);
});

Deno.test("LiveCache: an object is evicted however it is deleted from the storage", async () => {
  const storage = new MemoryStorage();
  const liveCache = new LiveCache();
  const { key, value } = stored("a", 1);
  const host = { storage, liveCache, clock: systemClock, registry: new Registry() } as unknown as ResourceHost;
  const workers = new Workers({
    host,
    logger: silentLogger,
    serveCrds: false,
    collectGarbage: true,
    kindsChanged() {},
  });
  await workers.ready();
  const created = await storage.create(key, value);
  liveCache.read(served(), created);
  assert.equal(liveCache.size, 1);
  await storage.delete(key, created.revision);
  await eventually(() => liveCache.size === 0);
  await workers.close();
  await storage.close();
});
