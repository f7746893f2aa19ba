import assert from "node:assert/strict";
import { createMetrics, Semaphore, sleep } from "../../base/runtime/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { failure, type Informer, type InformerHandler, type KubeObject, type Resource } from "../client/mod.ts";
import { captureLogger } from "../../../tests/support/base/mod.ts";
import {
  type Action,
  type ControllerOptions,
  type Enqueue,
  runController,
  SYNC_ANNOTATION,
  TransientError,
} from "./mod.ts";
import { LeadershipLostError } from "./leader_election.ts";

const RELEASES: Resource = { group: "g", version: "v1", plural: "releases", kind: "Release", namespaced: true };

/** Creates an informer whose events the test triggers. */
function fakeInformer() {
  const handlers = new Set<InformerHandler<KubeObject>>();
  const synced = Promise.withResolvers<void>();
  const objects = new Map<string, KubeObject>();
  const informer: Informer<KubeObject> = {
    resource: RELEASES,
    get: (key) => objects.get(key),
    list: () => objects.values(),
    size: 0,
    addIndex() {},
    byIndex: () => [],
    addHandler(handler) {
      handlers.add(handler);
      return () => void handlers.delete(handler);
    },
    synced: true,
    whenSynced: () => synced.promise,
  };
  return {
    informer,
    sync: () => synced.resolve(),
    handlers,
    add: (object: KubeObject) => handlers.forEach((h) => h.onAdd?.(object)),
    update: (old: KubeObject, object: KubeObject) => handlers.forEach((h) => h.onUpdate?.(old, object)),
    remove: (object: KubeObject) => handlers.forEach((h) => h.onDelete?.(object)),
  };
}

function release(name: string, resourceVersion = "1", generation = 1, sync?: string): KubeObject {
  return {
    apiVersion: "g/v1",
    kind: "Release",
    metadata: {
      name,
      namespace: "n",
      resourceVersion,
      generation,
      ...(sync ? { annotations: { [SYNC_ANNOTATION]: sync } } : {}),
    },
  };
}

function start(
  reconcile: ControllerOptions<KubeObject>["reconcile"],
  options: Partial<ControllerOptions<KubeObject>> = {},
) {
  const clock = new FakeClock();
  const logger = captureLogger();
  const metrics = createMetrics({ process: false });
  const abort = new AbortController();
  const source = fakeInformer();
  source.sync();
  const calls: string[] = [];
  const done = runController<KubeObject>({
    name: "test",
    informer: source.informer,
    clock,
    logger,
    metrics,
    signal: abort.signal,
    backoff: { minMs: 1000, maxMs: 8000, random: () => 0 },
    ...options,
    reconcile(key, ctx) {
      calls.push(key);
      return reconcile(key, ctx);
    },
  });
  return {
    ...source,
    clock,
    logger,
    metrics,
    calls,
    done,
    async stop() {
      abort.abort();
      await done;
      assert.equal(clock.pending, 0, "timers were leaked");
    },
    abort,
  };
}

const wait = (): Promise<Action> => Promise.resolve({ await: "change" });

Deno.test("runController() reconciles on add, delete, resync and a new generation, but not on a status write", async () => {
  const controller = start(wait);
  controller.add(release("a"));
  await controller.clock.advance(0);
  controller.update(release("a", "1"), release("a", "2"));
  await controller.clock.advance(0);
  assert.deepEqual(controller.calls, ["n/a"]);
  controller.update(release("a", "2"), release("a", "2"));
  await controller.clock.advance(0);
  controller.update(release("a", "2", 1), release("a", "3", 2));
  await controller.clock.advance(0);
  controller.update(release("a", "3", 2), release("a", "4", 2, "now"));
  await controller.clock.advance(0);
  assert.equal(controller.calls.length, 3);
  controller.remove(release("a", "4", 2));
  await controller.clock.advance(0);
  assert.equal(controller.calls.length, 4);
  await controller.stop();
});

Deno.test("runController() reconciles when the configured sync annotation changes", async () => {
  const controller = start(wait, { syncAnnotation: SYNC_ANNOTATION });
  controller.update(release("a", "3"), release("a", "4", 1, "now"));
  await controller.clock.advance(0);
  assert.deepEqual(controller.calls, ["n/a"]);
  await controller.stop();
});

Deno.test("runController() waits for its informers before the first reconcile", async () => {
  const other = fakeInformer();
  const controller = start(wait, { waitForInformers: [other.informer] });
  controller.add(release("a"));
  await controller.clock.advance(1000);
  assert.deepEqual(controller.calls, []);
  other.sync();
  await controller.clock.advance(0);
  assert.deepEqual(controller.calls, ["n/a"]);
  await controller.stop();
});

Deno.test("runController() requeues after the delay returned by the latest reconcile", async () => {
  const results: Action[] = [{ after: 5000 }, { after: 60_000 }, { await: "change" }];
  const controller = start(() => Promise.resolve(results.shift()!));
  controller.add(release("a"));
  await controller.clock.advance(1000);
  controller.add(release("a"));
  await controller.clock.advance(59_000);
  assert.equal(controller.calls.length, 2, "the first requeue should have been replaced");
  await controller.clock.advance(1000);
  assert.equal(controller.calls.length, 3);
  await controller.clock.advance(1e9);
  assert.equal(controller.calls.length, 3);
  await controller.stop();
});

Deno.test("runController() logs errors, retries with backoff and resets the backoff on success", async () => {
  let failing = 3;
  const failures: number[] = [];
  const controller = start((_key, ctx) => {
    failures.push(ctx.failures);
    return failing-- > 0 ? Promise.reject(new Error("boom")) : wait();
  });
  controller.add(release("a"));
  await controller.clock.advance(6999);
  assert.equal(controller.calls.length, 3);
  await controller.clock.advance(1);
  assert.deepEqual(failures, [0, 1, 2, 3]);
  assert.equal(controller.logger.lines.filter((l) => l.level === "error").length, 3);
  assert.deepEqual(controller.logger.lines.find((l) => l.level === "error")?.fields, {
    loop: "test",
    key: "n/a",
    retryMs: 1000,
    failures: 1,
  });
  failing = 1;
  controller.add(release("a"));
  await controller.clock.advance(0);
  assert.equal(failures.at(-1), 0);
  await controller.stop();
  const text = await controller.metrics.text();
  assert.match(text, /convoy_reconcile_total\{loop="test",result="error"\} 4/);
  assert.match(text, /convoy_reconcile_total\{loop="test",result="success"\} 1/);
});

Deno.test("runController() retries a resourceVersion conflict without logging it", async () => {
  let conflicts = 1;
  const controller = start(() => conflicts-- > 0 ? Promise.reject(failure(409, "Conflict", "modified")) : wait());
  controller.add(release("a"));
  await controller.clock.advance(1000);
  assert.equal(controller.calls.length, 2);
  assert.deepEqual(controller.logger.lines.filter((l) => l.level === "error"), []);
  await controller.stop();
});

Deno.test("runController() logs AlreadyExists and field manager conflicts although their code is 409", async () => {
  const causes = [{ reason: "FieldManagerConflict", message: 'conflict with "helm"', field: ".spec.replicas" }];
  for (const error of [failure(409, "AlreadyExists", "there"), failure(409, "Conflict", "managers", { causes })]) {
    const controller = start(() => Promise.reject(error));
    controller.add(release("a"));
    await controller.clock.advance(0);
    assert.equal(controller.logger.lines.filter((l) => l.level === "error").length, 1);
    await controller.stop();
  }
});

Deno.test("runController() handles a reconcile that throws synchronously", async () => {
  const controller = start(() => {
    throw new Error("sync");
  });
  controller.add(release("a"));
  await controller.clock.advance(0);
  assert.equal(controller.logger.lines.at(-1)?.message, "Reconcile failed");
  await controller.stop();
});

Deno.test("runController() aborts the signal of a reconcile that times out", async () => {
  let reason: unknown;
  const controller = start(
    (_key, { signal }) =>
      new Promise((_resolve, reject) => signal.addEventListener("abort", () => reject(reason = signal.reason))),
    {
      timeoutMs: 5000,
    },
  );
  controller.add(release("a"));
  await controller.clock.advance(5000);
  assert.match(String(reason), /longer than 5 s/);
  assert.match(await controller.metrics.text(), /result="timeout"\} 1/);
  await controller.stop();
});

Deno.test("runController() frees the worker of an abandoned reconcile but keeps its key locked", async () => {
  const hanging = Promise.withResolvers<Action>();
  const controller = start((key) => key === "n/a" ? hanging.promise : wait(), {
    workers: 1,
    timeoutMs: 1000,
    graceMs: 500,
  });
  controller.add(release("a"));
  await controller.clock.advance(0);
  controller.add(release("b"));
  await controller.clock.advance(1499);
  assert.deepEqual(controller.calls, ["n/a"]);
  await controller.clock.advance(1);
  assert.deepEqual(controller.calls, ["n/a", "n/b"]);
  controller.add(release("a"));
  await controller.clock.advance(60_000);
  assert.equal(controller.calls.length, 2, "the key was reconciled twice concurrently");
  hanging.resolve({ await: "change" });
  await controller.clock.advance(0);
  assert.deepEqual(controller.calls, ["n/a", "n/b", "n/a"]);
  await controller.stop();
});

Deno.test("runController() never exceeds an explicit worker limit, and one cluster cannot use all of it", async () => {
  const blocked = Promise.withResolvers<Action>();
  const controller = start(() => blocked.promise, {
    workers: 2,
    defaultWorkers: 64,
    partitionOf: (key) => key.slice(0, 3),
    partitionBudget: 2,
  });
  for (const name of ["a1", "a2", "b1", "c1"]) {
    controller.add(release(name));
    await controller.clock.advance(10_000);
  }
  assert.deepEqual(controller.calls, ["n/a1", "n/b1"]);
  blocked.resolve({ await: "change" });
  await controller.clock.advance(0);
  assert.equal(controller.calls.length, 4);
  await controller.stop();
});

Deno.test("runController() adds overflow workers by default when many clusters hang", async () => {
  const controller = start((key) => key.startsWith("n/dead") ? new Promise(() => {}) : wait(), {
    defaultWorkers: 3,
    partitionOf: (key) => key,
    partitionBudget: 2,
    timeoutMs: 1e9,
  });
  for (let i = 0; i < 50; i++) controller.add(release(`dead${i}`));
  controller.add(release("live"));
  await controller.clock.advance(60_000);
  assert(controller.calls.includes("n/live"));
  controller.abort.abort();
  await controller.clock.advance(6000);
  await controller.done;
});

Deno.test("runController() limits a hanging cluster to its partition budget", async () => {
  const controller = start((key) => key.startsWith("n/dead") ? new Promise(() => {}) : wait(), {
    workers: 3,
    partitionOf: (key) => key.startsWith("n/dead") ? "dead" : "live",
    partitionBudget: 2,
    timeoutMs: 1e9,
  });
  for (let i = 0; i < 50; i++) controller.add(release(`dead${i}`));
  for (let i = 0; i < 50; i++) controller.add(release(`live${i}`));
  for (let i = 0; i < 50; i++) await controller.clock.advance(0);
  assert.equal(controller.calls.filter((key) => key.startsWith("n/dead")).length, 2);
  assert.equal(controller.calls.filter((key) => key.startsWith("n/live")).length, 50);
  controller.abort.abort();
  await controller.clock.advance(6000);
  await controller.done;
});

/** Starts reconciles of 100 ms, partitioned by the first letter of the name. Those of a cluster in `hanging` block. */
function startClusters(options: Partial<ControllerOptions<KubeObject>> = {}) {
  const running: Record<string, number> = {};
  const peak: Record<string, number> = {};
  const hanging = new Set<string>();
  const resumed = Promise.withResolvers<void>();
  const controller = start(async (key) => {
    const cluster = key[2]!;
    peak[cluster] = Math.max(peak[cluster] ?? 0, running[cluster] = (running[cluster] ?? 0) + 1);
    await (hanging.has(cluster) ? resumed.promise : sleep(controller.clock, 100));
    running[cluster]!--;
    return { await: "change" };
  }, { workers: undefined, defaultWorkers: 64, partitionOf: (key) => key[2]!, ...options });
  return {
    peak,
    hanging,
    clock: controller.clock,
    add(cluster: string, count: number) {
      for (let i = 0; i < count; i++) controller.add(release(cluster + i));
    },
    started: (cluster: string) => controller.calls.filter((key) => key[2] === cluster).length,
    async stop() {
      controller.abort.abort();
      resumed.resolve();
      await controller.clock.advance(6000);
      await controller.done;
    },
  };
}

const BUDGETS: [string, Partial<ControllerOptions<KubeObject>>, number][] = [
  ["half of the workers by default", {}, 32],
  ["an explicit budget", { partitionBudget: 3 }, 3],
  ["two workers of a fixed pool", { workers: 64 }, 2],
  ["its own maximum", { maxPartitionBudget: () => 5 }, 5],
  ["two workers if its maximum is lower", { maxPartitionBudget: () => 0 }, 2],
];
for (const [name, options, peak] of BUDGETS) {
  Deno.test(`runController() gives a busy cluster ${name}`, async () => {
    const clusters = startClusters(options);
    clusters.add("a", 500);
    await clusters.clock.advance(1_000);
    assert.deepEqual(clusters.peak, { a: peak });
    await clusters.stop();
  });
}

Deno.test("runController() serves a cluster immediately while others hang, also in the middle of a rollout", async () => {
  const clusters = startClusters();
  for (const name of "abcd") clusters.add(name, 500);
  for (const name of "efg") clusters.hanging.add(name), clusters.add(name, 100);
  await clusters.clock.advance(1_000);
  assert.deepEqual([..."efg"].map(clusters.started), [2, 2, 2]);
  for (const name of "abcd") clusters.hanging.add(name);
  await clusters.clock.advance(200);
  clusters.add("z", 2_000);
  await clusters.clock.advance(0);
  assert.equal(clusters.started("z"), 2);
  await clusters.clock.advance(3_000);
  assert.equal(clusters.peak.z, 32);
  await clusters.stop();
});

Deno.test("runController() accepts keys from additional sources and removes the sources at shutdown", async () => {
  let enqueue: Enqueue | undefined;
  let removed = false;
  const controller = start(wait, {
    sources(e) {
      enqueue = e;
      return () => removed = true;
    },
  });
  enqueue!.add("n/x");
  enqueue!.addAfter("n/y", 1000);
  await controller.clock.advance(1000);
  assert.deepEqual(controller.calls, ["n/x", "n/y"]);
  await controller.stop();
  assert.equal(removed, true);
  assert.equal(controller.handlers.size, 0);
});

Deno.test("runController() waits for a running reconcile at shutdown, then cancels it, then abandons it", async () => {
  let aborted = false;
  const controller = start((_key, { signal }) => {
    signal.addEventListener("abort", () => aborted = true);
    return new Promise(() => {});
  });
  controller.add(release("a"));
  await controller.clock.advance(0);
  controller.add(release("b"));
  let ended = false;
  controller.done.then(() => ended = true);
  controller.abort.abort();
  await controller.clock.advance(2999);
  assert.equal(aborted, false);
  await controller.clock.advance(1);
  assert.equal(aborted, true);
  assert.equal(ended, false);
  await controller.clock.advance(3000);
  assert.equal(ended, true);
});

Deno.test("runController() returns when it is stopped before its informers have synced", async () => {
  const abort = new AbortController();
  const source = fakeInformer();
  source.informer.whenSynced = (signal) =>
    new Promise((_resolve, reject) => signal!.addEventListener("abort", () => reject(signal!.reason)));
  const done = runController<KubeObject>({
    name: "test",
    informer: source.informer,
    clock: new FakeClock(),
    logger: captureLogger(),
    signal: abort.signal,
    reconcile: wait,
  });
  abort.abort();
  await done;
});

Deno.test("runController() retries an API outage every 4 seconds and logs it once a minute", async () => {
  const controller = start(() => Promise.reject(new TransientError("unavailable")));
  controller.add(release("a"));
  await controller.clock.advance(0);
  await controller.clock.advance(59_000);
  assert.equal(controller.calls.length, 17);
  assert.equal(controller.logger.lines.filter((line) => line.level === "error").length, 1);
  await controller.stop();
});

Deno.test("runController() cancels reconciles without a grace period when leadership is lost", async () => {
  const controller = start((_, { signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject)));
  controller.add(release("a"));
  await controller.clock.advance(0);
  controller.abort.abort(new LeadershipLostError("lost"));
  await controller.stop();
});

function inNamespace(namespace: string, name: string): KubeObject {
  return { ...release(name), metadata: { ...release(name).metadata, namespace } };
}

for (const [loop, partitionOf] of Object.entries({ "one partition": undefined, "many": (key: string) => key })) {
  Deno.test(`runController() delays another namespace by one slow reconcile at most, with ${loop}`, async () => {
    const controller = start(async (key, { clock, signal }) => {
      await sleep(clock, key.startsWith("slow/") ? 60_000 : 10, signal);
      return { await: "change" };
    }, { workers: 4, ...partitionOf && { partitionOf } });
    const count = (namespace: string) => controller.calls.filter((key) => key.startsWith(namespace)).length;
    for (let i = 0; i < 60; i++) controller.add(inNamespace("slow", `s${i}`));
    await controller.clock.advance(60_000);
    assert.equal(count("slow"), 8, "a namespace alone uses all workers");
    // A rollout takes several reconciles, of which only the first may wait.
    for (const [i, ms] of [60_100, 100, 100].entries()) {
      controller.add(inNamespace("quick", "a"));
      await controller.clock.advance(ms);
      assert.equal(count("quick"), i + 1);
    }
    controller.abort.abort(new LeadershipLostError("lost"));
    await controller.stop();
  });
}

const POOLS = {
  fixed: { workers: 4 },
  saturated: { workers: undefined, defaultWorkers: 4, client: { isSaturated: () => true } },
};
for (const [pool, options] of Object.entries(POOLS)) {
  Deno.test(`runController() keeps a worker of a ${pool} pool free while one of several namespaces hangs`, async () => {
    const controller = start(async (key, { clock, signal }) => {
      await sleep(clock, key.startsWith("slow/") ? 200_000 : 10, signal);
      return { await: "change" };
    }, options);
    controller.add(inNamespace("quick", "a"));
    await controller.clock.advance(100);
    for (let i = 0; i < 60; i++) controller.add(inNamespace("slow", `s${i}`));
    await controller.clock.advance(100);
    controller.add(inNamespace("quick", "b"));
    await controller.clock.advance(100);
    assert.deepEqual(controller.calls, ["quick/a", "slow/s0", "slow/s1", "slow/s2", "quick/b"]);
    controller.abort.abort(new LeadershipLostError("lost"));
    await controller.stop();
  });
}

Deno.test("runController() with cancelOnDelete cancels the reconcile of a deleted object, and reports no error", async () => {
  const canceled: string[] = [];
  const controller = start(async (key, { clock, signal }) => {
    if (canceled.includes(key)) return { await: "change" };
    signal.addEventListener("abort", () => canceled.push(key));
    await sleep(clock, 60_000, signal);
    return { await: "change" };
  }, { cancelOnDelete: true });
  for (const name of "abc") controller.add(release(name));
  await controller.clock.advance(0);
  controller.remove(release("a"));
  const deleting = release("b", "2");
  deleting.metadata.deletionTimestamp = "2026-01-01T00:00:00Z";
  controller.update(release("b"), deleting);
  await controller.clock.advance(0);
  assert.deepEqual(canceled, ["n/a", "n/b"]);
  assert.deepEqual(controller.calls.slice(3), ["n/a", "n/b"]);
  await controller.clock.advance(60_000);
  assert.deepEqual(controller.logger.lines.filter((line) => line.level === "error"), []);
  await controller.stop();
});

Deno.test("runController() reports keys that wait behind slow reconciles, and never during their own reconcile", async () => {
  const events: string[] = [];
  const controller = start(async (key, { clock, signal }) => {
    events.push(`start ${key}`);
    await sleep(clock, key === "n/slow" ? 30_000 : 1_000, signal);
    return { await: "change" };
  }, {
    workers: 1,
    sources(enqueue) {
      enqueue.onStalled!(async (key) => {
        await sleep(controller.clock, 40_000);
        events.push(`reported ${key}`);
      });
      return () => {};
    },
  });
  for (let i = 0; i < 20; i++) controller.add(release(`quick${i}`));
  await controller.clock.advance(60_000);
  assert.equal(events.splice(0).length, 20, "a queue that moves is not stalled");
  for (const name of ["slow", "next"]) controller.add(release(name));
  await controller.clock.advance(60_000);
  assert.deepEqual(events, ["start n/slow", "reported n/next", "start n/next"]);
  await controller.stop();
});

Deno.test("namespaces take turns at every semaphore that their reconciles use", async () => {
  const slots = new Semaphore(1);
  const served: string[] = [];
  const controller = start(async (key, { clock }) => {
    await Promise.all([1, 2, 3].map(async () => {
      const release = await slots.acquire();
      served.push(key);
      await sleep(clock, 100).finally(release);
    }));
    return await wait();
  });
  controller.add(inNamespace("busy", "a"));
  await controller.clock.advance(10);
  controller.add(inNamespace("other", "b"));
  await controller.clock.advance(1_000);
  assert.deepEqual(served.slice(0, 3), ["busy/a", "other/b", "busy/a"]);
  await controller.stop();
});
