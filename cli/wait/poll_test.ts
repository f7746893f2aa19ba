import assert from "node:assert/strict";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { poll } from "./poll.ts";

Deno.test("a wait times out on its own clock, and leaves no timer after any result", async () => {
  const clock = new FakeClock();
  const options = { clock, timeoutMs: 3_000, timeoutMessage: "Not synced" };
  assert.equal(await poll(async () => ({ done: 1 }), options), 1);
  await assert.rejects(poll(async () => ({ failed: "rejected" }), options), /rejected/);
  assert.equal(clock.pending, 0);

  let checks = 0;
  const waiting = poll(async () => ({ pending: `check ${++checks}` }), options);
  await Promise.all([assert.rejects(waiting, /Not synced within 3 s: check 12$/), clock.advance(3_000)]);
  assert.equal(clock.pending, 0);
});

Deno.test("a wait checks less often while nothing changes, and again just before its time limit", async () => {
  const clock = new FakeClock();
  const end = clock.monotonic() + 59_750;
  let checks = 0;
  const waiting = poll(async () => {
    checks++;
    return clock.monotonic() < end ? { pending: "soaking" } : { done: undefined };
  }, { clock, timeoutMs: 60_000, timeoutMessage: "Not synced" });
  await Promise.all([waiting, clock.advance(60_000)]);
  assert(checks >= 60 && checks < 70, `${checks} checks`);
});
