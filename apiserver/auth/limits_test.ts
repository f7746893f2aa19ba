import assert from "node:assert/strict";
import { StatusError } from "../../shared/kube/client/mod.ts";
import { createMetrics } from "../../shared/base/runtime/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { createRequestLimiter, type LimitOptions } from "./limits.ts";

function setUp(options: LimitOptions) {
  const clock = new FakeClock();
  const metrics = createMetrics({ process: false });
  const limiter = createRequestLimiter(options, metrics, clock);
  const enter = (
    name: string,
    path = "/api/v1/secrets",
    signal = new AbortController().signal,
    groups: string[] = [],
  ) => limiter.acquire({ name, groups }, "GET", path, signal);
  return { clock, metrics, enter };
}

const isTooManyRequests = (error: unknown) =>
  error instanceof StatusError && error.code === 429 && error.reason === "TooManyRequests" &&
  error.status.details?.retryAfterSeconds === 1 && error.message === "Too many requests, please try again later.";

Deno.test("createRequestLimiter: serves users round-robin so that one cannot starve another", async () => {
  const { enter } = setUp({ inFlight: 2, inFlightPerUser: 2, queuePerUser: 10 });
  const order: string[] = [];
  const first = [await enter("greedy"), await enter("greedy")];
  const waiting = ["greedy", "greedy", "greedy", "other", "other"].map(async (name) => {
    const leave = await enter(name);
    order.push(name);
    leave();
  });
  for (const leave of first) leave();
  await Promise.all(waiting);
  assert.deepEqual(order.slice(0, 4).sort(), ["greedy", "greedy", "other", "other"]);
});

Deno.test("createRequestLimiter: returns 429 with Retry-After when a user's queue is full or the wait times out", async () => {
  const { enter, clock, metrics } = setUp({ inFlight: 10, inFlightPerUser: 1, queuePerUser: 1, waitMs: 1_000 });
  const leave = await enter("a");
  const queued = enter("a");
  await assert.rejects(enter("a"), isTooManyRequests);
  (await enter("b"))();
  const late = assert.rejects(queued, isTooManyRequests);
  await clock.advance(1_000);
  await late;
  leave();
  leave();
  (await enter("a"))();
  assert.equal(clock.pending, 0);
  const text = await metrics.text();
  assert.match(text, /convoy_apiserver_rejected_requests_total\{kind="request",why="queue"\} 1/);
  assert.match(text, /convoy_apiserver_rejected_requests_total\{kind="request",why="wait"\} 1/);
  assert.match(text, /requests_in_flight\{state="running"\} 0/);
});

Deno.test("createRequestLimiter: limits watches separately and exempts health checks and system:masters", async () => {
  const { enter } = setUp({ inFlight: 1, inFlightPerUser: 1, queuePerUser: 0, watches: 2, watchesPerUser: 1 });
  const leave = await enter("a");
  await assert.rejects(enter("a"), isTooManyRequests);
  const watch = "/api/v1/secrets?watch=1";
  const ended = await enter("a", watch);
  await assert.rejects(enter("a", watch), isTooManyRequests);
  await enter("b", watch);
  await assert.rejects(enter("c", watch), isTooManyRequests);
  ended();
  await enter("c", watch);
  await enter("a", "/readyz");
  await enter("root", undefined, undefined, ["system:masters"]);
  leave();
});

Deno.test("createRequestLimiter: removes an aborted request from the queue", async () => {
  const { enter, clock } = setUp({ inFlight: 1 });
  const leave = await enter("a");
  const abort = new AbortController();
  const queued = assert.rejects(enter("b", undefined, abort.signal));
  abort.abort();
  await queued;
  assert.equal(clock.pending, 0);
  leave();
  (await enter("c"))();
});

Deno.test("createRequestLimiter: a Lease renewal does not wait for the user's other requests", async () => {
  const { enter } = setUp({ inFlightPerUser: 1, queuePerUser: 0 });
  const lease = "/apis/coordination.k8s.io/v1/namespaces/convoy-system/leases/convoy-observer";
  await enter("a");
  await enter("a", lease);
  await assert.rejects(enter("a", lease), isTooManyRequests);
});

Deno.test("createRequestLimiter: limits open logs per user and in total, apart from other requests", async () => {
  const { enter } = setUp({ inFlight: 1, logs: 3, logsPerUser: 2 });
  const log = "/apis/convoy.kumodo.io/v1alpha1/namespaces/shop/releases/web/log?follow=true";
  const leave = await enter("a", log);
  await enter("a", log);
  await assert.rejects(enter("a", log), { code: 429, message: /user "a" has reached the limit of 2 open logs/ });
  await enter("b", log);
  await assert.rejects(enter("admin", log, undefined, ["system:masters"]), { code: 429, message: /--max-logs$/ });
  await enter("a");
  leave();
  await enter("a", log);
});
