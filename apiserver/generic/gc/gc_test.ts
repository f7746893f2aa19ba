import assert from "node:assert/strict";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { MemoryStorage } from "../../storage/memory.ts";
import { GarbageCollector, type GcHost } from "./gc.ts";
import { KeyQueue } from "./key_queue.ts";
import { type TestResponse, WIDGET, widget, WIDGETS, withServer } from "../../../tests/support/generic/server.ts";
import { startCpuLimit } from "../../../tests/support/base/cpu_limit.ts";

const meta = (a: TestResponse) => a.body.metadata as JsonObject;
const names = (a: TestResponse) => (a.body.items as JsonObject[]).map((i) => (i.metadata as JsonObject).name);

function owner(a: TestResponse, extra: JsonObject = {}): JsonObject {
  return { apiVersion: "demo.example/v1", kind: "Widget", name: meta(a).name!, uid: meta(a).uid!, ...extra };
}

const owned = (name: string, ...owners: JsonObject[]) => widget(name, {}, { ownerReferences: owners });

Deno.test("gc: deletes dependents transitively after their last owner is deleted", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    const b = await server.create(WIDGETS, widget("b"));
    const child = await server.create(WIDGETS, owned("child", owner(a), owner(b)));
    await server.create(WIDGETS, owned("grandchild", owner(child)));
    await server.send("DELETE", `${WIDGETS}/a`);
    await server.api.settled();
    const remaining = await server.get(`${WIDGETS}/child`);
    assert.deepEqual((meta(remaining).ownerReferences as JsonObject[]).map((o) => o.name), ["b"]);
    await server.send("DELETE", `${WIDGETS}/b`);
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), []);
  });
});

Deno.test("gc: treats an owner with a different UID as deleted and ignores owners of unknown kinds", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    await server.create(WIDGETS, owned("stale", owner(a, { uid: "11111111-1111-1111-1111-111111111111" })));
    await server.create(
      WIDGETS,
      owned("foreign", { apiVersion: "other.example/v1", kind: "Other", name: "x", uid: "u" }),
    );
    await server.create(WIDGETS, owned("fine", owner(a)));
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), ["a", "fine", "foreign"]);
  });
});

Deno.test("gc: foreground deletion waits for the dependents that block it", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    await server.create(WIDGETS, {
      ...owned("blocking", owner(a, { blockOwnerDeletion: true })),
      metadata: {
        name: "blocking",
        finalizers: ["demo.example/f"],
        ownerReferences: [owner(a, { blockOwnerDeletion: true })],
      },
    });
    await server.create(WIDGETS, owned("other", owner(a)));
    await server.send("DELETE", `${WIDGETS}/a?propagationPolicy=Foreground`);
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), ["a", "blocking"]);
    assert.deepEqual(meta(await server.get(`${WIDGETS}/a`)).finalizers, ["foregroundDeletion"]);
    await server.merge(`${WIDGETS}/blocking`, { metadata: { finalizers: null } });
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), []);
  });
});

Deno.test("gc: orphan propagation preserves dependents and removes their owner reference", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    await server.create(WIDGETS, owned("child", owner(a)));
    await server.send("DELETE", `${WIDGETS}/a?propagationPolicy=Orphan`);
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), ["child"]);
    assert.equal(meta(await server.get(`${WIDGETS}/child`)).ownerReferences, undefined);
  });
});

Deno.test("gc: collects dependents whose owner was deleted while the server was down", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    await server.create(WIDGETS, owned("child", owner(a)));
    await server.api.close();
    const stored = await server.storage.get("/demo.example/widgets/n/a");
    await server.storage.delete(stored!.key, stored!.revision);
    const { createApiHandler } = await import("../handler.ts");
    const second = createApiHandler({ kinds: [WIDGET], storage: server.storage, clock: server.clock });
    await second.settled();
    assert.equal(await server.storage.get("/demo.example/widgets/n/child"), undefined);
    await second.close();
  });
});

Deno.test("gc: an idle server does not read from storage", async () => {
  await withServer(async (server) => {
    const a = await server.create(WIDGETS, widget("a"));
    for (let i = 0; i < 50; i++) await server.create(WIDGETS, owned(`c${i}`, owner(a)));
    await server.api.settled();
    let reads = 0;
    const { get, list } = server.storage;
    server.storage.get = (key) => (reads++, get.call(server.storage, key));
    server.storage.list = (prefix, o) => (reads++, list.call(server.storage, prefix, o));
    await server.clock.advance(3_600_000);
    await server.api.settled();
    assert.equal(reads, 0);
    // Updating one dependent must not read any other object.
    await server.merge(`${WIDGETS}/c1`, { spec: { size: 2 } });
    await server.api.settled();
    assert.ok(reads <= 1, String(reads));
  });
});

Deno.test("gc: reindexes an object with 200,000 owners in linear time", () => {
  const gc = new GarbageCollector({} as GcHost, new KeyQueue(new FakeClock(), () => {}));
  const owned = (prefix: string) => ({
    metadata: {
      ownerReferences: Array.from(
        { length: 200_000 },
        (_, i) => ({ apiVersion: "v1", kind: "K", name: "o", uid: `${prefix}${i}` }),
      ),
    },
  });
  const checkCpuLimit = startCpuLimit();
  for (const prefix of ["a", "b", "a"]) gc.onStored("/k", owned(prefix), false);
  assert.equal(gc.size, 1);
  // This takes about a second. A quadratic algorithm would take minutes.
  checkCpuLimit();
});

Deno.test("gc: an owner in the store's cache needs no read, and its deletion still reaches the dependent", async () => {
  await withServer(async (server) => {
    const key = "/demo.example/widgets/n/a";
    const a = await server.create(WIDGETS, widget("a"));
    const get = server.storage.get.bind(server.storage);
    const cached = await get(key);
    let reads = 0;
    Object.assign(server.storage, {
      getCached: (requested: string) => requested === key ? cached : undefined,
      get: (requested: string) => (reads += +(requested === key), get(requested)),
    });
    await server.create(WIDGETS, owned("child", owner(a)));
    await server.api.settled();
    assert.equal(reads, 0);
    await server.create(WIDGETS, owned("stale", owner(a, { uid: "11111111-1111-1111-1111-111111111111" })));
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), ["a", "child"]);
    await server.send("DELETE", `${WIDGETS}/a`);
    await server.api.settled();
    assert.deepEqual(names(await server.get(WIDGETS)), []);
  });
});

for (const propagationPolicy of ["Orphan", "Foreground"]) {
  Deno.test(`gc: resumes a deletion with ${propagationPolicy} only after it has found all dependents`, async () => {
    const storage = new MemoryStorage();
    await withServer(async (server) => {
      const a = await server.create(WIDGETS, widget("a"));
      const ownerReferences = [owner(a, { blockOwnerDeletion: true })];
      await server.create(WIDGETS, widget("z", {}, { ownerReferences, finalizers: ["demo.example/hold"] }));
      await server.send("DELETE", `${WIDGETS}/a?propagationPolicy=${propagationPolicy}`);
      for (const { key, value } of (await server.storage.list("/")).items) await storage.create(key, value);
    }, { workers: false });
    const list = storage.list.bind(storage);
    storage.list = (prefix, options) => list(prefix, prefix === "/" ? { ...options, limit: 1 } : options);
    await withServer(async (server) => {
      await server.api.settled();
      const isOrphaned = propagationPolicy === "Orphan";
      assert.deepEqual(names(await server.get(WIDGETS)), isOrphaned ? ["z"] : ["a", "z"]);
      const { deletionTimestamp, ownerReferences } = meta(await server.get(`${WIDGETS}/z`));
      assert.deepEqual([!deletionTimestamp, !ownerReferences], [isOrphaned, isOrphaned]);
    }, { storage });
  });
}
