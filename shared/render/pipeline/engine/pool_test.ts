import assert from "node:assert/strict";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { EnginePool, EXTRA_WORKER_MS, IDLE_MS, MAX_KEPT_BYTES } from "./pool.ts";

/** A fake engine that returns each job, but never finishes an empty one. The first byte is its MiB. */
const PROGRAM = `import { parentPort } from "node:worker_threads";
parentPort.on("message", ({ binary, memory, job }) => {
  if (ArrayBuffer.isView(memory ?? job)) throw new Error("a typed array takes seconds to receive");
  if (binary) parentPort.postMessage({ module: new WebAssembly.Module(new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0])) });
  else if (job.byteLength > 0) parentPort.postMessage({ output: job, memoryBytes: new Uint8Array(job)[0] * 2 ** 20 });
});`;

const createFile = () => ({ buffer: new ArrayBuffer(0), byteOffset: 0, length: 0 });

function createPool(hasSpareCores = false, keepsWorker = false) {
  const clock = new FakeClock();
  const counts = { compiled: 0, started: 0 };
  const pool = new EnginePool({
    program: new URL(`data:text/javascript,${encodeURIComponent(PROGRAM)}`),
    binary() {
      counts.compiled++;
      return createFile();
    },
    memory() {
      counts.started++;
      return createFile();
    },
    workers: 2,
    maxReuseBytes: 2 * MAX_KEPT_BYTES,
    keepsWorker,
    outputBytes: 1,
    hasSpareCores,
    clock,
  });
  const run = (job: number[], signal?: AbortSignal) =>
    pool.run({ job: new Uint8Array(job), timeoutMs: 60_000, signal });
  return { pool, clock, counts, run, [Symbol.dispose]: () => pool.close() };
}

Deno.test("a burst of small jobs uses one worker, which ends when it is idle and restarts without compiling", async () => {
  using context = createPool();
  const { pool, clock, counts, run } = context;
  const jobs = Array.from({ length: 20 }, (_, i) => i);
  assert.deepEqual((await Promise.all(jobs.map((i) => run([i])))).map(([i]) => i), jobs);
  await clock.advance(IDLE_MS - 1);
  await run([1]);
  await clock.advance(IDLE_MS - 1);
  assert.equal(pool.size, 1);
  await clock.advance(1);
  assert.equal(pool.size, 0);
  await run([1]);
  assert.deepEqual([pool.size, counts.compiled], [1, 1]);
  pool.close();
  assert.equal(clock.pending, 0);
});

Deno.test("a worker that is started in advance needs no turn of the event loop, and gets the first job", async () => {
  using context = createPool();
  const { pool, counts, run } = context;
  void pool.startIdleWorker();
  assert.equal(pool.size, 1);
  await run([1]);
  assert.deepEqual([pool.size, counts], [1, { compiled: 1, started: 1 }]);
});

Deno.test("a pool that keeps a worker starts none for a job after five idle minutes", async () => {
  using context = createPool(false, true);
  const { pool, clock, counts, run } = context;
  // A worker that is too large to keep, or to reuse, is replaced in the meantime.
  for (const [mebibytes, started] of [[30, 1], [100, 2], [200, 3]] as const) {
    await run([mebibytes]);
    await clock.advance(300_000);
    assert.equal(counts.started, started);
    await run([30]);
    assert.deepEqual([pool.size, counts.started], [1, started]);
  }
  await run([200]);
  pool.close();
  assert.deepEqual([pool.size, clock.pending], [0, 0]);
});

Deno.test("a job behind a long one gets its own worker, and only that one ends when it is idle", async () => {
  using context = createPool();
  const { pool, clock, run } = context;
  const stop = new AbortController();
  await run([1]);
  const long = run([], stop.signal);
  const short = run([2]);
  await clock.advance(EXTRA_WORKER_MS);
  assert.deepEqual([[...await short], pool.size], [[2], 2]);
  await clock.advance(IDLE_MS);
  assert.equal(pool.size, 1);

  const waiting = run([3]);
  await clock.advance(0);
  stop.abort(new Error("stopped"));
  await assert.rejects(long, /stopped/);
  assert.deepEqual([...await waiting], [3], "a discarded worker is replaced without a delay");
});

Deno.test("a queue starts another worker only if there is a core for it", async () => {
  for (const hasSpareCores of [false, true]) {
    using context = createPool(hasSpareCores);
    const { pool, clock, run } = context;
    await run([1]);
    await Promise.all(Array.from({ length: 10 }, () => run([1]).then(() => clock.advance(EXTRA_WORKER_MS * 0.4))));
    assert.equal(pool.size, hasSpareCores ? 2 : 1);
  }
});

Deno.test("the first large job replaces the worker that was tuned for small jobs", async () => {
  using context = createPool();
  const { pool, run } = context;
  const large = Array(20_000).fill(1);
  const sizes = [];
  for (const job of [[1], large, [1], large]) sizes.push(await run(job).then(() => pool.size));
  assert.deepEqual(sizes, [1, 0, 1, 1]);
});

Deno.test("closing the pool fails a job that waits for a busy worker", async () => {
  using context = createPool();
  const { pool, clock, run } = context;
  await run([1]);
  const results = Promise.allSettled([run([]), run([2])]);
  await clock.advance(0);
  pool.close();
  assert.deepEqual((await results).map((r) => r.status === "rejected" && r.reason.kind), ["Closed", "Closed"]);
  assert.deepEqual([pool.size, clock.pending], [0, 0]);
});

Deno.test("a job does not time out while its worker gets no CPU", async () => {
  using context = createPool();
  const { pool, clock, run } = context;
  await run([1]);
  const ended = assert.rejects(run([]), { kind: "Closed" });
  for (let minutes = 0; minutes < 10; minutes++) await clock.advance(60_000);
  assert.deepEqual([pool.size, clock.pending], [1, 1], "the job still runs, and its limit is still checked");
  pool.close();
  await ended;
});
