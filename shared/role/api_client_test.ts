import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { RELEASES, requireConvoyApi, SECRETS } from "../api/mod.ts";
import { systemClock } from "../base/runtime/mod.ts";
import { failure, StatusError, type Transport, TransportError } from "../kube/client/mod.ts";
import { LEASES, TransientError } from "../kube/controller/mod.ts";
import { eventually } from "../../tests/support/base/mod.ts";
import { PROXY_RESPONSES, PROXY_UNAUTHORIZED } from "../../tests/support/cluster/proxy_responses.ts";
import { createApiClient } from "./mod.ts";

Deno.test("an outage of Convoy's API cannot be mistaken for an error of a target cluster", async () => {
  const list = (error: Error) =>
    createApiClient({ request: () => Promise.reject(error), close() {} }, {}).list(RELEASES);
  await assert.rejects(list(new TransportError("reset")), TransientError);
  await assert.rejects(list(failure(503, "ServiceUnavailable", "no endpoints")), TransientError);
  await assert.rejects(list(failure(403, "Forbidden", "denied")), StatusError);
});

Deno.test("a proxy in front of Convoy's API causes an outage, and never a missing object", async () => {
  const key = { namespace: "a", name: "b" };
  for (const { status, headers, body } of [...Object.values(PROXY_RESPONSES), PROXY_UNAUTHORIZED]) {
    const response = { status, headers, text: () => Promise.resolve(body), async *lines() {} };
    const client = createApiClient(requireConvoyApi({ request: () => Promise.resolve(response), close() {} }), {});
    for (const resource of [RELEASES, SECRETS, LEASES]) {
      await assert.rejects(client.get(resource, key), TransientError);
      await assert.rejects(client.list(resource), TransientError);
      await assert.rejects(client.delete(resource, key), TransientError);
      await assert.rejects(client.patch(resource, key, { type: "merge", body: {} }), TransientError);
    }
  }
});

Deno.test("requests beyond maxInFlight wait in the client, except those for Leases", async () => {
  const paths: string[] = [];
  const response = Promise.withResolvers<never>();
  const transport: Transport = { request: ({ path }) => (paths.push(path), response.promise), close() {} };
  const client = createApiClient(transport, { maxInFlight: 1 });
  const key = { namespace: "a", name: "b" };
  const requests = Promise.allSettled([RELEASES, RELEASES, LEASES].map((resource) => client.get(resource, key)));
  await eventually(() => paths.length === 2);
  assert.ok(client.isSaturated!() && paths.some((path) => path.includes("/leases/")));
  response.reject(failure(403, "Forbidden", "denied"));
  await requests;
  assert.deepEqual([paths.length, client.isSaturated!()], [3, false]);
});

Deno.test("slow requests for Leases lower the limit on other requests, and fast ones restore it", async () => {
  let now = 0;
  let latency = 0;
  let running = 0;
  let most = 0;
  const transport: Transport = {
    async request() {
      now += latency;
      most = Math.max(most, ++running);
      await setImmediate();
      running--;
      throw failure(404, "NotFound", "not found");
    },
    close() {},
  };
  const client = createApiClient(transport, { maxInFlight: 16, clock: { ...systemClock, monotonic: () => now } });
  const key = { namespace: "a", name: "b" };
  const limitAfter = async (leaseRequests: number, ms: number) => {
    latency = ms;
    for (let i = 0; i < leaseRequests; i++) await assert.rejects(client.get(LEASES, key));
    most = 0;
    await Promise.allSettled(Array.from({ length: 40 }, () => client.get(RELEASES, key)));
    return most;
  };
  assert.equal(await limitAfter(5, 200), 16);
  assert.equal(await limitAfter(1, 900), 8);
  assert.equal(await limitAfter(9, 900), 2);
  assert.equal(await limitAfter(3, 10), 5);
  assert.equal(await limitAfter(30, 10), 16);
});
