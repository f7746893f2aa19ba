import assert from "node:assert/strict";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { captureLogger, createScriptedClient, createTestObject } from "../../../../tests/support/base/mod.ts";
import type { KubeObject } from "../mod.ts";
import { createInformer } from "./informer.ts";
import { advanceUntil, event, GONE, MAPS, setup, setupSynced } from "../../../../tests/support/client/informer.ts";

Deno.test("informer reports an object that was recreated during a disconnect as deleted and added", async () => {
  using s = await setupSynced();
  s.stream.send({ type: "ERROR", object: { ...GONE.status } as never });
  const list = s.script.list();
  await advanceUntil(s, list);
  (await list).respond("200", [createTestObject("a", "150", { uid: "other" }), createTestObject("b", "95")]);
  await s.script.watch();
  assert.deepEqual(s.events, ["!", "-a", "+a@150"]);
});

Deno.test("informer updates indexes when objects change", async () => {
  using s = await setupSynced();
  s.informer.addIndex("team", (o) => o.metadata.labels?.team?.split(",") ?? []);
  s.stream.send(
    event("MODIFIED", createTestObject("a", "101", { labels: { team: "x,y" } })),
    event("MODIFIED", createTestObject("b", "102", { labels: { team: "x" } })),
  );
  await s.clock.advance(0);
  assert.deepEqual(s.informer.byIndex("team", "x").map((o) => o.metadata.name), ["a", "b"]);
  assert.deepEqual(s.informer.byIndex("team", "y").map((o) => o.metadata.name), ["a"]);
  s.stream.send(event("MODIFIED", createTestObject("a", "103")), event("DELETED", createTestObject("b", "104")));
  await s.clock.advance(0);
  assert.deepEqual(s.informer.byIndex("team", "x"), []);
  assert.throws(() => s.informer.byIndex("nope", "x"), /no such index/);
});

Deno.test("informer replays the cache to a late handler, tolerates handler errors and skips removed handlers", async () => {
  using s = await setupSynced();
  const late: string[] = [];
  const remove = s.informer.addHandler({
    onAdd: (o) => {
      late.push(o.metadata.name);
      throw new Error("bad handler");
    },
  });
  assert.deepEqual(late, ["a", "b"]);
  s.stream.send(event("ADDED", createTestObject("c", "101")));
  await s.clock.advance(0);
  assert.deepEqual(late, ["a", "b", "c"]);
  assert.deepEqual(s.events, ["+c@101"]);
  remove();
  s.stream.send(event("ADDED", createTestObject("d", "102")));
  await s.clock.advance(0);
  assert.equal(late.length, 3);
});

Deno.test("informer resyncs each object once per period and spreads the updates over the period", async () => {
  const script = createScriptedClient();
  const clock = new FakeClock();
  const abort = new AbortController();
  const informer = createInformer<KubeObject>({
    client: script.client,
    resource: MAPS,
    clock,
    logger: captureLogger(),
    signal: abort.signal,
    watchList: false,
    resyncMs: 100_000,
  });
  const at = new Map<string, number[]>();
  const start = clock.now();
  informer.addHandler({
    onUpdate(old, object) {
      assert.equal(old, object);
      at.set(object.metadata.name, [...at.get(object.metadata.name) ?? [], clock.now() - start]);
    },
  });
  informer.start();
  (await script.list()).respond("1", Array.from({ length: 1000 }, (_, i) => createTestObject(`o${i}`, "1")));
  (await script.watch()).open();
  await clock.advance(200_000);
  assert.equal(at.size, 1000);
  assert([...at.values()].every((times) => times.length === 2), "each object must be resynced once per period");
  const perStep = Map.groupBy([...at.values()].flat(), (time) => time);
  assert(Math.max(...[...perStep.values()].map((v) => v.length)) <= 6, "resyncs must not arrive in bursts");
  abort.abort();
  await informer.done;
  assert.equal(clock.pending, 0);
});

Deno.test("informer transforms and freezes cached objects", async () => {
  using s = await setupSynced({
    transform: (o) => ({ ...o, metadata: { ...o.metadata, labels: { seen: "yes" } } }),
  });
  const a = s.informer.get("ns/a")!;
  assert.equal(a.metadata.labels?.seen, "yes");
  assert.throws(() => a.metadata.labels!.seen = "no", TypeError);
});

Deno.test("informer whenSynced() rejects when the caller aborts or the informer stops", async () => {
  const s = setup();
  const abort = new AbortController();
  const waiting = s.informer.whenSynced(abort.signal);
  abort.abort(new Error("given up"));
  await assert.rejects(waiting, /given up/);
  const other = s.informer.whenSynced();
  s[Symbol.dispose]();
  await assert.rejects(other);
  await s.informer.done;
});
