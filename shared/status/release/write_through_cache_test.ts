import assert from "node:assert/strict";
import type { InformerHandler, KubeObject } from "../../kube/client/mod.ts";
import { WriteThroughCache } from "./mod.ts";

const atVersion = (resourceVersion: string, uid = "u1"): KubeObject => ({
  apiVersion: "v1",
  kind: "Thing",
  metadata: { name: "a", namespace: "n", uid, resourceVersion },
});

Deno.test("WriteThroughCache returns the written object until the informer catches up", () => {
  const cache = new WriteThroughCache();
  cache.record(atVersion("10"));
  assert.equal(cache.newest(atVersion("9")).metadata.resourceVersion, "10");
  assert.equal(cache.newest(atVersion("11")).metadata.resourceVersion, "11");
});

Deno.test("WriteThroughCache does not evict an object when it is passed its own result", () => {
  const cache = new WriteThroughCache();
  cache.record(atVersion("10"));
  // A loop that writes twice in one reconcile passes in the result of its first write.
  const written = cache.newest(atVersion("9"));
  assert.equal(cache.newest(written).metadata.resourceVersion, "10");
  assert.equal(cache.newest(atVersion("9")).metadata.resourceVersion, "10");
});

Deno.test("WriteThroughCache returns an object that the informer does not have yet", () => {
  const cache = new WriteThroughCache();
  assert.equal(cache.latest("Thing", "n/a", undefined), undefined);
  cache.record(atVersion("10"));
  assert.equal(cache.latest("Thing", "n/a", undefined)?.metadata.resourceVersion, "10");
  assert.equal(cache.latest("Other", "n/a", undefined), undefined);
});

Deno.test("WriteThroughCache prefers the informer's object if resource versions are not numeric", () => {
  const cache = new WriteThroughCache();
  cache.record(atVersion("zz"));
  assert.equal(cache.newest(atVersion("aa")).metadata.resourceVersion, "aa");
});

Deno.test("WriteThroughCache evicts an object when the informer receives or deletes it", () => {
  const cache = new WriteThroughCache();
  let handler: InformerHandler<KubeObject> = {};
  let cached = atVersion("8");
  const informer = {
    resource: { kind: "Thing" },
    get: () => cached,
    addHandler: (h: typeof handler) => ((handler = h), () => {}),
  };
  cache.follow(informer as never);
  cache.record(atVersion("10"));
  handler.onUpdate?.(atVersion("8"), atVersion("9"));
  assert.equal(cache.size, 1);
  handler.onUpdate?.(atVersion("9"), atVersion("10"));
  assert.equal(cache.size, 0);
  cache.record(atVersion("11"));
  handler.onDelete?.(atVersion("12"));
  assert.equal(cache.size, 0);
  // The watch event arrives before the response to the write.
  cached = atVersion("13");
  cache.record(atVersion("13"));
  assert.equal(cache.size, 0);
});

Deno.test("WriteThroughCache holds a bounded number of objects", () => {
  const cache = new WriteThroughCache();
  for (let i = 0; i < 3000; i++) {
    cache.record({ ...atVersion("1"), metadata: { ...atVersion("1").metadata, name: `n${i}` } });
  }
  assert.ok(cache.size <= 1024);
});
