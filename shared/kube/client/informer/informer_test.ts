import assert from "node:assert/strict";
import { createTestObject } from "../../../../tests/support/base/mod.ts";
import { failure, type KubeObject, TransportError } from "../mod.ts";
import {
  advanceUntil,
  bookmark,
  event,
  GONE,
  setup,
  setupSynced,
  TOO_LARGE,
} from "../../../../tests/support/client/informer.ts";

Deno.test("informer lists, watches from the list's version and delivers adds, updates and deletes", async () => {
  using s = await setupSynced();
  s.stream.send(
    event("MODIFIED", createTestObject("a", "101")),
    event("ADDED", createTestObject("c", "102")),
    event("DELETED", createTestObject("b", "103")),
  );
  await s.clock.advance(0);
  assert.deepEqual(s.events, ["~a@90>101", "+c@102", "-b"]);
  assert.deepEqual([...s.informer.list()].map((o) => o.metadata.name), ["a", "c"]);
  assert.equal(s.informer.get("ns/a")?.metadata.resourceVersion, "101");
});

Deno.test("informer shares the unchanged parts of an object with its previous version", async () => {
  using s = await setupSynced();
  type Parts = KubeObject & { spec: object; status: Record<string, unknown> };
  const deliver = async (version: string, status: string): Promise<Parts> => {
    const object = { ...createTestObject("a", version), spec: { ports: [{ port: 80 }] }, status: JSON.parse(status) };
    s.stream.send(event("MODIFIED", object));
    await s.clock.advance(0);
    const cached = s.informer.get("ns/a") as Parts;
    assert.equal(JSON.stringify(cached.status), status);
    return cached;
  };
  const status = '{"same":[1],"empty":[],"order":{"a":1,"b":2},"fewer":[1,2],"__proto__":{},"gone":{"a":null}}';
  const first = await deliver("101", status);
  const second = await deliver(
    "102",
    '{"same":[1],"empty":{},"order":{"b":2,"a":1},"fewer":[1],"__proto__":{"a":1},"gone":null}',
  );
  assert.equal(second.spec, first.spec);
  assert.equal(second.status["same"], first.status["same"]);
  assert.equal(JSON.stringify(first.status), status);
});

Deno.test("informer paginates a consistent list and falls back to a full list when the continue token expires", async () => {
  using s = setup({ pageSize: 1 });
  const first = await s.script.list();
  assert.equal(first.options.limit, 1);
  assert.equal(first.options.resourceVersion, undefined);
  first.respond("100", [createTestObject("a", "1")], "token");
  const second = await s.script.list();
  assert.equal(second.options.continue, "token");
  second.fail(GONE);
  const fullList = await s.script.list();
  assert.equal(fullList.options.limit, undefined);
  assert.equal(fullList.options.continue, undefined);
  fullList.respond("110", [createTestObject("a", "1"), createTestObject("b", "2")]);
  assert.equal((await s.script.watch()).options.resourceVersion, "110");
  assert.equal(s.informer.size, 2);
});

for (const form of ["as an HTTP status", "as an ERROR event in the stream"] as const) {
  Deno.test(`informer relists after a 410 ${form} and reports the deletions that it missed`, async () => {
    using s = await setupSynced();
    if (form === "as an HTTP status") {
      s.stream.break(new TransportError("broken"));
      const watch = s.script.watch();
      await advanceUntil(s, watch);
      (await watch).fail(GONE);
    } else {
      s.stream.send({ type: "ERROR", object: { ...GONE.status } as never });
    }
    const list = s.script.list();
    await advanceUntil(s, list);
    (await list).respond("500", [createTestObject("a", "400"), createTestObject("new", "450")]);
    assert.equal((await s.script.watch()).options.resourceVersion, "500");
    assert.deepEqual(s.events.filter((t) => !"!*".includes(t)), ["-b", "~a@90>400", "+new@450"]);
  });
}

Deno.test("informer backs off after repeated 410 responses", async () => {
  using s = await setupSynced();
  s.stream.send({ type: "ERROR", object: { ...GONE.status } as never });
  const started = s.clock.now();
  let rounds = 0;
  for (; rounds < 6; rounds++) {
    const list = s.script.list();
    await advanceUntil(s, list);
    (await list).respond("500", []);
    (await s.script.watch()).fail(GONE);
  }
  // The delays are 0.5, 1, 2, 4, 8 and 16 seconds.
  assert(s.clock.now() - started >= 30_000, `6 rounds in ${s.clock.now() - started} ms`);
});

Deno.test("informer backs off and then relists when watches close immediately without an event", async () => {
  using s = await setupSynced();
  s.stream.end();
  const started = s.clock.now();
  const times: number[] = [];
  for (let i = 0; i < 2; i++) {
    const watch = s.script.watch();
    await advanceUntil(s, watch);
    times.push(s.clock.now() - started);
    assert.equal((await watch).options.resourceVersion, "100");
    (await watch).open().end();
    await s.clock.advance(0);
  }
  assert.deepEqual(times, [500, 1500]);
  const list = s.script.list();
  await advanceUntil(s, list);
  assert.deepEqual(s.script.log, ["list", "watch 100", "watch 100", "watch 100", "list"]);
});

Deno.test("informer resumes from the last bookmark after a watch timeout, without relisting", async () => {
  using s = await setupSynced();
  s.stream.send(bookmark("900"));
  await s.clock.advance(300_000);
  s.stream.end();
  assert.equal((await s.script.watch()).options.resourceVersion, "900");
  assert.deepEqual(s.script.log, ["list", "watch 100", "watch 900"]);
  assert.deepEqual(s.events, []);
});

Deno.test("informer resumes from the same version after an idle watch without bookmarks times out", async () => {
  using s = await setupSynced();
  await s.clock.advance(300_000);
  s.stream.end();
  assert.equal((await s.script.watch()).options.resourceVersion, "100");
  assert.deepEqual(s.events, []);
});

for (const watchList of [false, true]) {
  const mechanism = watchList ? "new initial events" : "a new list";
  Deno.test(`informer recovers silently dropped events through ${mechanism} after relistMs`, async () => {
    using s = setup({ watchList, relistMs: 600_000 });
    const a = createTestObject("a", "90");
    const b = createTestObject("b", "95");
    const c = createTestObject("c", "300");
    const fullList = async (version: string, ...objects: KubeObject[]) => {
      if (!watchList) (await s.script.list()).respond(version, structuredClone(objects));
      const stream = (await s.script.watch()).open();
      if (watchList) stream.send(...structuredClone(objects).map((o) => event("ADDED", o)), bookmark(version, true));
      await s.clock.advance(300_000);
      stream.end();
    };
    await fullList("100", a, b);
    const cached = s.informer.get("ns/a");
    const next = await s.script.watch();
    assert.equal(next.options.resourceVersion, "100");
    const stream = next.open();
    s.events.length = 0;
    await s.clock.advance(300_000);
    stream.end();
    // The server sent no events for the deletion of b and the creation of c.
    await fullList("400", a, c);
    assert.deepEqual(s.events.filter((t) => t !== "*"), ["-b", "+c@300"]);
    assert.equal(s.informer.get("ns/a"), cached, "an unchanged object must be reused");
  });
}

Deno.test("informer discards a list that is older than the last observed version", async () => {
  using s = await setupSynced();
  s.stream.send(event("ADDED", createTestObject("c", "700")), { type: "ERROR", object: { ...GONE.status } as never });
  await s.clock.advance(0);
  const old = s.script.list();
  await advanceUntil(s, old);
  (await old).respond("650", [createTestObject("a", "90")]);
  await s.clock.advance(0);
  assert.equal(s.informer.size, 3, "the older list changed the cache");
  const list = s.script.list();
  await advanceUntil(s, list);
  (await list).respond("701", [createTestObject("a", "90"), createTestObject("c", "700")]);
  assert.equal((await s.script.watch()).options.resourceVersion, "701");
  assert.equal(s.informer.size, 2);
});

Deno.test("informer assumes a restore from backup and accepts the tenth stale list in a row", async () => {
  using s = await setupSynced();
  s.stream.send({ type: "ERROR", object: { ...GONE.status } as never });
  for (let i = 0; i < 10; i++) {
    assert.equal(s.informer.size, 2);
    const list = s.script.list();
    await advanceUntil(s, list);
    (await list).respond("50", [createTestObject("a", "40")]);
  }
  assert.equal((await s.script.watch()).options.resourceVersion, "50");
  assert.equal(s.informer.get("ns/a")?.metadata.resourceVersion, "40");
  assert.equal(s.informer.size, 1);
});

Deno.test("504 too large resource version falls back to a list without a version, with backoff and jitter", async () => {
  let random = 0;
  using s = await setupSynced({ random: () => random });
  s.stream.break(new TransportError("broken"));
  const watch = s.script.watch();
  await advanceUntil(s, watch);
  random = 0.5;
  (await watch).fail(TOO_LARGE);
  const started = s.clock.now();
  const list = s.script.list();
  await advanceUntil(s, list);
  assert.equal((await list).options.resourceVersion, undefined);
  assert.equal(s.clock.now() - started, 1250, "expected 1 s plus half of the maximum jitter");
  random = 0;
  (await list).fail(TOO_LARGE);
  const again = s.script.list();
  await advanceUntil(s, again);
  assert.equal(s.clock.now() - started, 3250);
});

Deno.test("informer resumes from the last event after a lost connection, without relisting", async () => {
  using s = await setupSynced();
  s.stream.send(event("MODIFIED", createTestObject("a", "130")));
  await s.clock.advance(0);
  s.stream.break(new TransportError("reset"));
  const watch = s.script.watch();
  await advanceUntil(s, watch);
  assert.equal((await watch).options.resourceVersion, "130");
  (await watch).open().send(
    event("MODIFIED", createTestObject("a", "130")),
    event("DELETED", createTestObject("b", "140")),
  );
  await s.clock.advance(0);
  // The repeated event is not delivered again.
  assert.deepEqual(s.events, ["~a@90>130", "!", "*", "-b"]);
});

Deno.test("informer relists after a watch stays open beyond its timeout", async () => {
  using s = await setupSynced();
  await s.clock.advance(329_000);
  assert.equal(s.stream.closed, false);
  await s.clock.advance(2_000);
  assert.equal(s.stream.closed, true);
  (await s.script.list()).respond("120", []);
  assert.equal((await s.script.watch()).options.resourceVersion, "120");
});

Deno.test("informer uses sendInitialEvents and applies the initial events atomically", async () => {
  using s = setup({ watchList: true });
  const call = await s.script.watch();
  assert.equal(call.options.sendInitialEvents, true);
  assert.equal(call.options.resourceVersionMatch, "NotOlderThan");
  assert.equal(call.options.allowWatchBookmarks, true);
  const stream = call.open();
  stream.send(event("ADDED", createTestObject("a", "1")), event("ADDED", createTestObject("b", "2")));
  await s.clock.advance(0);
  assert.equal(s.informer.synced, false);
  assert.deepEqual(s.events, []);
  stream.send(bookmark("10", true), event("DELETED", createTestObject("a", "11")));
  await s.clock.advance(0);
  assert.equal(s.informer.synced, true);
  assert.deepEqual(s.events, ["+a@1", "+b@2", "*", "-a"]);
  // After a 410, the informer requests initial events again and deletes the objects that are missing from them.
  stream.send({ type: "ERROR", object: { ...GONE.status } as never });
  const again = s.script.watch();
  await advanceUntil(s, again);
  (await again).open().send(bookmark("90", true));
  await s.clock.advance(0);
  assert.deepEqual(s.events.slice(4), ["!", "-b", "*"]);
  assert.deepEqual(s.script.log, ["watch initial", "watch initial"]);
});

Deno.test("informer falls back to a list when the server rejects sendInitialEvents", async () => {
  for (const code of [400, 422, 500]) {
    using s = setup({ watchList: true });
    (await s.script.watch()).fail(failure(code, "Invalid", "sendInitialEvents is forbidden for watch"));
    const list = s.script.list();
    await advanceUntil(s, list);
    (await list).respond("5", []);
    assert.equal((await s.script.watch()).options.resourceVersion, "5");
    assert.equal(s.informer.synced, true);
  }
});

Deno.test("informer falls back to a list when the server never completes the initial events", async () => {
  using s = setup({ watchList: true });
  (await s.script.watch()).open().send(event("ADDED", createTestObject("a", "1")));
  const list = s.script.list();
  await advanceUntil(s, list);
  (await list).respond("5", [createTestObject("a", "1")]);
  await s.script.watch();
  assert.equal(s.informer.size, 1);
});

Deno.test("informer resumes a silent watch from its last version without reporting a failure", async () => {
  using s = await setupSynced({ idleMs: 10_000 });
  await s.clock.advance(9_000);
  s.stream.send(bookmark("150"));
  await s.clock.advance(0);
  await s.clock.advance(9_000);
  assert.equal(s.script.waiting, 0);
  await s.clock.advance(1_000);
  assert.equal((await s.script.watch()).options.resourceVersion, "150");
  assert.deepEqual(s.events, []);
});

Deno.test("reselect() relists if the server lacks the version that the cache has seen", async () => {
  using s = await setupSynced();
  using added = setup();
  (await added.script.list()).respond("40", [createTestObject("c", "30")]);
  await added.clock.advance(0);
  s.informer.reselect(({ metadata }) => metadata.name === "a", added.informer);
  const resumed = await s.script.watch();
  assert.equal(resumed.options.resourceVersion, "40");
  resumed.open().send(bookmark("45"));
  const list = s.script.list();
  await advanceUntil(s, list);
  (await list).respond("45", [createTestObject("c", "30")]);
  (await s.script.watch()).open().send(event("ADDED", createTestObject("d", "46")));
  await s.clock.advance(0);
  assert.deepEqual(s.events.filter((t) => !"!*".includes(t)), ["-b", "+c@30", "-a", "+d@46"]);
});

Deno.test("reselect() delivers a missed deletion when the server then stays silent", async () => {
  using s = await setupSynced({ idleMs: 10_000 });
  using added = setup();
  (await added.script.list()).respond("200", []);
  await added.clock.advance(0);
  s.informer.reselect(() => true, added.informer);
  (await s.script.watch()).open().send(event("DELETED", createTestObject("b", "150")));
  await advanceUntil(s, s.script.watch());
  assert.deepEqual(s.events.filter((t) => !"!*".includes(t)), ["-b"]);
});
