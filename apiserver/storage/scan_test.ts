import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { StorageUnreadable } from "./contract.ts";
import { WatchCache } from "./cache/mod.ts";
import { MemoryStorage } from "./memory.ts";
import { scan } from "./scan.ts";

const key = (i: number) => `/g/r/n/${String(i).padStart(4, "0")}`;

Deno.test("scan returns all readable values at one revision and reports each unreadable value once", async () => {
  const storage = new MemoryStorage();
  for (let i = 0; i < 1_200; i++) await storage.create(key(i), String(i));
  const bad = new Set([0, 1, 499, 500, 777, 1_199].map(key));
  const list = storage.list.bind(storage);
  let laterKey = 5_000;
  storage.list = async (prefix, options) => {
    const page = await list(prefix, options);
    for (const item of page.items) if (bad.has(item.key)) throw new StorageUnreadable(item.key, "no key");
    // Simulate a concurrent write between two pages.
    await storage.create(key(laterKey++), "later");
    return page;
  };
  const seen: string[] = [];
  const reported: string[] = [];
  const revision = await scan(
    storage,
    "/g/",
    (item) => void seen.push(item.key),
    (error) => void reported.push(error.key),
  );
  assert.equal(revision, 1_201);
  assert.deepEqual(reported, [...bad]);
  assert.deepEqual(seen, Array.from({ length: 1_200 }, (_, i) => key(i)).filter((k) => !bad.has(k)));
  await storage.close();
});

Deno.test("WatchCache returns a page even if the value after it is unreadable", () => {
  const cache = new WatchCache();
  const unreadable = new StorageUnreadable("/b", "no key");
  cache.load([{ key: "/a", value: "1", revision: 1 }, { key: "/b", value: "", unreadable, revision: 2 }], 2);
  assert.deepEqual(cache.list("/", { limit: 1 })?.items.map((i) => i.key), ["/a"]);
  assert.throws(() => cache.list("/", { limit: 2 }), StorageUnreadable);
  assert.throws(() => cache.list("/", { after: "/a" }), StorageUnreadable);
  cache.apply(3, [{ key: "/c", value: "3" }]);
  assert.throws(() => cache.list("/", { revision: 2 }), StorageUnreadable);
});

Deno.test("a scan of cached values lets other work run between its pages", async () => {
  const storage = new MemoryStorage();
  for (let i = 0; i < 600; i++) await storage.create(key(i), String(i));
  let seen = 0;
  const seenByProbe = setImmediate().then(() => seen);
  await scan(storage, "/g/", () => seen++, assert.ifError);
  assert.deepEqual([await seenByProbe, seen], [500, 600]);
});
