import assert from "node:assert/strict";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { silentLogger } from "../../shared/base/runtime/mod.ts";
import { MemoryStorage } from "../storage/mod.ts";
import { expireEvents } from "./expire_events.ts";

const HOUR = 3_600_000;
const key = (name: string) => `/core/events/default/${name}`;
const event = (at: number) => JSON.stringify({ metadata: {}, lastTimestamp: new Date(at).toISOString() });

async function names(store: MemoryStorage): Promise<string[]> {
  return (await store.list("/core/events/")).items.map((item) => item.key.split("/").at(-1)!);
}

Deno.test("expireEvents() deletes an Event one hour after its last change and leaves other objects alone", async () => {
  const clock = new FakeClock();
  const storage = new MemoryStorage({ clock });
  const stop = await expireEvents({ storage, clock, logger: silentLogger });
  await storage.create("/core/secrets/default/s", "{}");
  await storage.create(key("once"), event(clock.now()));
  const again = await storage.create(key("again"), event(clock.now()));
  await clock.advance(HOUR / 2);
  await storage.update(key("again"), event(clock.now()), again.revision);
  await storage.create(key("late"), event(clock.now()));
  await clock.advance(HOUR / 2 - 1);
  assert.deepEqual(await names(storage), ["again", "late", "once"]);
  await clock.advance(1);
  assert.deepEqual(await names(storage), ["again", "late"]);
  await clock.advance(HOUR / 2);
  assert.deepEqual(await names(storage), []);
  assert.ok(await storage.get("/core/secrets/default/s"));
  assert.equal(clock.pending, 0, "no timer should run when there are no Events");
  await stop();
  await storage.close();
});

Deno.test("expireEvents() uses the timestamps of Events that existed before startup", async () => {
  const clock = new FakeClock();
  const storage = new MemoryStorage({ clock });
  await storage.create(key("old"), event(clock.now() - 2 * HOUR));
  await storage.create(key("young"), event(clock.now() - HOUR / 2));
  await storage.create(key("undated"), "{}");
  await storage.create(key("future"), event(clock.now() + 100 * HOUR));
  const stop = await expireEvents({ storage, clock, logger: silentLogger });
  await clock.advance(0);
  assert.deepEqual(await names(storage), ["future", "undated", "young"]);
  await clock.advance(HOUR / 2);
  assert.deepEqual(await names(storage), ["future", "undated"]);
  await clock.advance(HOUR);
  assert.deepEqual(await names(storage), []);
  await stop();
  await storage.close();
});

Deno.test("expireEvents() deletes the oldest Events in batches when there are too many", async () => {
  const clock = new FakeClock();
  const storage = new MemoryStorage({ clock });
  const stop = await expireEvents({ storage, clock, logger: silentLogger, max: 10 });
  for (let i = 0; i < 260; i++) await storage.create(key(String(i).padStart(3, "0")), event(clock.now()));
  await clock.advance(0);
  assert.equal((await names(storage)).length, 160, "one batch should delete 100 Events");
  await clock.advance(5_000);
  assert.deepEqual(await names(storage), Array.from({ length: 10 }, (_, i) => String(250 + i)));
  await stop();
  assert.equal(clock.pending, 0);
  await storage.close();
});

Deno.test("expireEvents() retries failed deletes and restarts a lost watch", async () => {
  const clock = new FakeClock();
  const storage = new MemoryStorage({ clock });
  let full = true;
  let lose = (_: Error) => {};
  const remove = storage.delete.bind(storage);
  const watch = storage.watch.bind(storage);
  storage.delete = (key, expected) => full ? Promise.reject(new Error("the disk is full")) : remove(key, expected);
  storage.watch = (prefix, from, onEvent, onLost) => {
    lose = onLost!;
    return watch(prefix, from, onEvent, onLost);
  };
  const stop = await expireEvents({ storage, clock, logger: silentLogger });
  await storage.create(key("a"), event(clock.now()));
  await clock.advance(HOUR);
  assert.deepEqual(await names(storage), ["a"]);
  full = false;
  await clock.advance(5_000);
  assert.deepEqual(await names(storage), []);
  storage.watch = () => Promise.reject(new Error("away"));
  lose(new Error("gone"));
  await clock.advance(1_000);
  storage.watch = watch;
  await storage.create(key("b"), event(clock.now()));
  await clock.advance(2_000);
  await clock.advance(HOUR);
  assert.deepEqual(await names(storage), []);
  await stop();
  assert.equal(clock.pending, 0);
  await storage.close();
});
