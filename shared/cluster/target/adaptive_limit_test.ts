import assert from "node:assert/strict";
import type { Cluster } from "../../api/mod.ts";
import { createMetrics, sleep } from "../../base/runtime/mod.ts";
import type { TransportResponse } from "../../kube/client/mod.ts";
import { createFixture, MAPS } from "../../../tests/support/cluster/target.ts";

/** A body that has the form of an object, a list, a version and a discovery document. */
const ANY_RESULT = { kind: "APIGroupDiscoveryList", metadata: { name: "x" }, items: [], gitVersion: "v1" };

const GADGETS = { ...MAPS, group: "example.com", plural: "gadgets", kind: "Gadget" };

/** Connects to a simulated API server, whose latency and number of seats the test controls. */
async function setUp(spec: Partial<Cluster["spec"]> = {}, hasFairness = true) {
  const server = {
    latency: (_path: string): number => 100,
    rejects: (_path: string): boolean => false,
    retryAfter: "1" as string | undefined,
    rejection: "Too many requests, please try again later.",
    inFlight: 0,
    peak: 0,
    served: 0,
    rejectedAt: [] as number[],
  };
  const respond = (status: number, text: string, headers = {}): TransportResponse => ({
    status,
    headers: { ...headers, ...(hasFairness && { "x-kubernetes-pf-flowschema-uid": "1" }) },
    text: () => Promise.resolve(text),
    async *lines() {},
  });
  const metrics = createMetrics();
  const abort = new AbortController();
  const { signal } = abort;
  const errors: unknown[] = [];
  const env = createFixture({
    metrics,
    connect: () => ({
      async request({ path, signal }) {
        if (server.rejects(path)) {
          server.rejectedAt.push(env.clock.now());
          return respond(429, server.rejection, server.retryAfter ? { "retry-after": server.retryAfter } : {});
        }
        server.peak = Math.max(server.peak, ++server.inFlight);
        await sleep(env.clock, server.latency(path), signal).finally(() => server.inFlight--);
        server.served++;
        return respond(200, JSON.stringify(ANY_RESULT));
      },
      close() {},
    }),
  });
  const cluster = env.set("prod", spec);
  env.secret("prod", { kubeconfig: "k1" });
  const { client } = await env.targets.get("fleet", "prod");
  const get = (resource = MAPS) => client.get(resource, { namespace: "n", name: "x" }, { signal });
  /** Advances the clock, and returns the number of requests that were served meanwhile. */
  async function run(ms: number): Promise<number> {
    const before = server.served;
    for (let passed = 0; passed < ms; passed += 100) {
      await new Promise((resolve) => setImmediate(resolve));
      await env.clock.advance(100);
    }
    await new Promise((resolve) => setImmediate(resolve));
    return server.served - before;
  }
  return {
    env,
    cluster,
    server,
    client,
    signal,
    get,
    run,
    /** Starts callers that each send one request after another. */
    load(callers: number, send: () => Promise<unknown> = get) {
      const loop = async () => {
        while (!signal.aborted) await send();
      };
      for (let i = 0; i < callers; i++) loop().catch((error) => signal.aborted || errors.push(error));
    },
    limit: async () =>
      Number(/convoy_target_concurrency_limit{cluster="fleet\/prod"} (\d+)/.exec(await metrics.text())?.[1]),
    async [Symbol.asyncDispose]() {
      abort.abort();
      await run(100);
      assert.deepEqual(errors, []);
      assert(!env.changes.includes("fleet/prod false"), "the circuit breaker opened");
      await env.end();
    },
  };
}

for (const [hasFairness, max] of [[true, 128], [false, 32]] as const) {
  Deno.test(`the limit grows to ${max} ${hasFairness ? "with" : "without"} API Priority and Fairness`, async () => {
    await using t = await setUp({}, hasFairness);
    assert.equal(await t.limit(), 10);
    t.load(200);
    await t.run(1_000);
    assert.deepEqual([t.server.peak, await t.limit()], [max, max]);
  });
}

Deno.test("the limit does not grow while it is not reached, and its metric ends with the Cluster", async () => {
  await using t = await setUp();
  t.load(3);
  await t.run(2_000);
  assert.equal(await t.limit(), 10);
  await using other = await setUp();
  other.env.drop("prod");
  other.env.changes.length = 0;
  assert.equal(await other.limit(), NaN);
});

const FIXED = [[{ qps: 50, burst: 100 }, 50, 100], [{ qps: 20 }, 20, 100], [{ burst: 5 }, 50, 5]] as const;
for (const [spec, qps, burst] of FIXED) {
  Deno.test(`${JSON.stringify(spec)} allows ${qps} requests per second after a burst of ${burst}`, async () => {
    await using t = await setUp(spec);
    t.server.latency = () => 0;
    t.load(50);
    const served = await t.run(4_000);
    const allowed = burst + 4 * qps;
    assert(served <= allowed && served > 0.9 * allowed, `${served} requests were served`);
    assert(await t.limit() <= 10);
  });
}

for (const seats of [1, 6]) {
  Deno.test(`the limit settles at a server with ${seats} seats, and recovers when it has more`, async () => {
    await using t = await setUp();
    t.server.rejects = () => t.server.inFlight >= seats;
    t.load(40);
    await t.run(10_000);
    t.server.rejectedAt = [];
    const served = await t.run(20_000);
    const rejected = t.server.rejectedAt.length;
    assert(served > 0.5 * seats * 200 && rejected < 40, `${served} were served and ${rejected} rejected`);
    t.server.rejects = () => false;
    await t.run(8_000);
    assert(await t.limit() >= 30, `the limit is ${await t.limit()}`);
  });
}

Deno.test("the limit shrinks when latency rises with the load", async () => {
  await using t = await setUp();
  t.load(100);
  await t.run(1_000);
  assert(await t.limit() >= 90);
  // The server now works on five requests at a time, and queues the others.
  t.server.latency = () => Math.max(100, 20 * t.server.inFlight);
  await t.run(20_000);
  t.server.peak = 0;
  assert(await t.run(10_000) > 400);
  assert(t.server.peak <= 15, `${t.server.peak} requests were in flight`);
});

Deno.test("the limit ignores a slow kind, slow lists and a pause of the process", async () => {
  await using t = await setUp({}, false);
  t.load(40);
  await t.run(1_000);
  t.server.latency = () => 3_000;
  await t.run(100);
  let lists = 0;
  t.server.latency = (path) => path.includes("gadgets") ? 2_000 : path.endsWith("/x") ? 100 : 100 * ++lists;
  t.load(40, () => t.get(GADGETS));
  t.load(40, () => t.client.list(MAPS, { signal: t.signal }));
  for (let i = 0; i < 20; i++) {
    await t.run(1_000);
    assert.equal(await t.limit(), 32);
  }
});

Deno.test("the limit recovers from latency that does not depend on the load", async () => {
  await using t = await setUp({}, false);
  t.load(40);
  await t.run(1_000);
  t.server.latency = () => 300;
  await t.run(15_000);
  assert.equal(await t.limit(), 32);
});

Deno.test("a kind or a watch that always gets 429 does not starve other requests", async () => {
  await using t = await setUp({}, false);
  t.server.rejects = (path) => path.includes("gadgets") || path.includes("watch=true");
  t.load(5, () => t.client.watch(MAPS, { signal: t.signal }));
  t.load(40);
  await t.run(1_000);
  assert.equal(await t.limit(), 32);
  t.load(5, () => t.get(GADGETS));
  await t.run(8_000);
  assert.equal(await t.limit(), 32);
});

for (const [retryAfter, minMs] of [["12", 12_000], ["0", 1_000], [undefined, 1_000]] as const) {
  Deno.test(`a lasting 429 with Retry-After ${retryAfter} is an outage that does not open the breaker`, async () => {
    await using t = await setUp();
    Object.assign(t.server, { rejects: () => true, retryAfter });
    const expected = { reason: "ClusterUnreachable", message: /Cluster fleet\/prod rejects requests with 429/ };
    const failed = assert.rejects(t.get(), expected);
    await t.run(61_000);
    await failed;
    const { rejectedAt } = t.server;
    assert(rejectedAt.length > 3 && rejectedAt.slice(1).every((at, i) => at - rejectedAt[i]! >= minMs));
  });
}

Deno.test("the connectivity check retries after a 429", async () => {
  await using t = await setUp();
  t.server.rejects = () => t.server.rejectedAt.length < 2;
  const probed = t.env.targets.probe(t.cluster);
  await t.run(6_000);
  await probed;
});

Deno.test("a 429 from an admission webhook rejects only its object", async () => {
  await using t = await setUp();
  const message = 'admission webhook "quota.example.com" denied the request: too many gadgets';
  t.server.rejects = () => true;
  t.server.rejection = JSON.stringify({ kind: "Status", apiVersion: "v1", code: 429, message });
  await assert.rejects(t.get(), { code: 429, message });
  assert.equal(await t.limit(), 10);
});
