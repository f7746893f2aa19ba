import assert from "node:assert/strict";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { asFailure, SourceFailure } from "../../common/remote/mod.ts";
import { nextFetchDelay, withTimeLimit } from "./timing.ts";

Deno.test("nextFetchDelay() caps the backoff at the interval and adds jitter", () => {
  const middle = () => 0.5;
  assert.deepEqual([0, 1, 2, 3, 6, 99].map((n) => nextFetchDelay(3_600_000, n, middle)), [
    3_600_000,
    10_000,
    20_000,
    40_000,
    300_000,
    300_000,
  ]);
  assert.equal(nextFetchDelay(5000, 4, middle), 5000);
  assert.deepEqual([nextFetchDelay(60_000, 0, () => 0), nextFetchDelay(60_000, 0, () => 1)], [57_000, 63_000]);
});

/** Blocks until the signal is aborted. */
const hang = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason), { once: true }));

Deno.test("withTimeLimit() aborts slow operations, propagates other results and cancels its timer", async () => {
  const clock = new FakeClock();
  const never = new AbortController().signal;
  const late = assert.rejects(
    withTimeLimit(30_000, clock, never, hang),
    /longer than spec\.timeout \(30s\); increase the timeout/,
  );
  await clock.advance(30_000);
  await late;
  assert.equal(await withTimeLimit(1000, clock, never, () => Promise.resolve(1)), 1);
  await assert.rejects(withTimeLimit(1000, clock, never, () => Promise.reject(new Error("own"))), /^Error: own$/);
  const stop = new AbortController();
  const stopped = assert.rejects(withTimeLimit(1000, clock, stop.signal, hang), /^Error: stopped$/);
  stop.abort(new Error("stopped"));
  await stopped;
  assert.equal(clock.pending, 0);
});

Deno.test("asFailure() converts a full disk to a failure and leaves programming errors unchanged", () => {
  const full = asFailure(Object.assign(new Error("write"), { code: "ENOSPC" }));
  assert.ok(full instanceof SourceFailure);
  assert.match(full.message, /the disk of Convoy's data directory is full/);
  const wrapped = asFailure(new SourceFailure("InvalidArtifact", "truncated", { cause: full.cause })) as SourceFailure;
  assert.deepEqual([wrapped.reason, wrapped.message], ["FetchFailed", full.message]);
  const denied = asFailure(Object.assign(new Error("open"), { code: "EACCES" })) as SourceFailure;
  assert.match(denied.message, /data directory is not usable \(EACCES\)/);
  const bug = new TypeError("x is undefined");
  assert.equal(asFailure(bug), bug);
});
