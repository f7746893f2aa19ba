import assert from "node:assert/strict";
import { type Clock, systemClock } from "../../base/runtime/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { runWorkerPool } from "./worker_pool.ts";

/** Starts two workers on an endless queue. The test finishes each key by resolving its entry in `work`. */
function startPool(clock: Clock, isSaturated = () => false) {
  const work: PromiseWithResolvers<void>[] = [];
  let open = true;
  const done = runWorkerPool({
    size: 2,
    overflow: true,
    isSaturated,
    clock,
    take: () => Promise.resolve(open ? String(work.length) : undefined),
    work() {
      const task = Promise.withResolvers<void>();
      work.push(task);
      return task.promise;
    },
  });
  return {
    work,
    async end() {
      open = false;
      for (const task of work) task.resolve();
      await done;
    },
  };
}

Deno.test("runWorkerPool() replaces a blocked worker, which exits after finishing its key", async () => {
  const clock = new FakeClock();
  const { work, end } = startPool(clock);
  await clock.advance(1_999);
  assert.equal(work.length, 2);
  await clock.advance(1);
  assert.equal(work.length, 4);
  // The first two workers were replaced, so they take no new keys when they finish.
  work[0]!.resolve();
  work[1]!.resolve();
  await clock.advance(0);
  assert.equal(work.length, 4);
  work[2]!.resolve();
  await clock.advance(0);
  assert.equal(work.length, 5);
  await end();
  assert.equal(clock.pending, 0);
});

Deno.test("runWorkerPool() adds no overflow workers while the process is CPU-bound", async () => {
  const clock = new FakeClock();
  // Late timers simulate a busy event loop.
  const busy: Clock = {
    now: () => clock.now(),
    monotonic: () => clock.monotonic(),
    after: (ms, f) => clock.after(ms + 100, f),
  };
  const { work, end } = startPool(busy);
  await clock.advance(60_000);
  assert.equal(work.length, 2);
  await end();
});

Deno.test("runWorkerPool() adds no overflow workers while all wait for the same server", async () => {
  const clock = new FakeClock();
  const { work, end } = startPool(clock, () => true);
  await clock.advance(60_000);
  assert.equal(work.length, 2);
  await end();
});

Deno.test("runWorkerPool() lets timers run during work that does no I/O", async () => {
  let hasFired = false;
  const giveUpAt = performance.now() + 60_000;
  systemClock.after(1, () => hasFired = true);
  const take = () => Promise.resolve(hasFired || performance.now() > giveUpAt ? undefined : "key");
  await runWorkerPool({ size: 4, overflow: false, clock: systemClock, take, work: () => Promise.resolve() });
  assert.ok(hasFired);
});
