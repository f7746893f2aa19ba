import assert from "node:assert/strict";
import { RELEASES } from "../../shared/api/mod.ts";
import { failure, kubeconfigTransport } from "../../shared/kube/client/mod.ts";
import {
  FENCING_HEADER,
  type FencingToken,
  formatFencingToken,
  type Lease,
  LEASES,
  runLeaderElection,
  TransientError,
} from "../../shared/kube/controller/mod.ts";
import { createApiClient } from "../../shared/role/mod.ts";
import { release, withServer } from "../../tests/support/apiserver/server.ts";
import { captureLogger } from "../../tests/support/base/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { withFencing } from "./fencing.ts";

function createFence() {
  const clock = new FakeClock();
  const reads: string[] = [];
  const host: { lease?: Lease | undefined; error?: Error | undefined } = {};
  const handler = withFencing({ handle: async () => ({ status: 200, headers: {}, body: "" }), async close() {} }, {
    systemNamespace: "system",
    clock,
    async readLease(name) {
      reads.push(name);
      return host.error ? Promise.reject(host.error) : host.lease;
    },
  });
  const send = async (headers: Record<string, string>, method = "PATCH") =>
    (await handler.handle({ method, path: "/", headers, user: { name: "loop", groups: [] } })).status;
  const write = (identity: string, token: Partial<FencingToken> = {}, method?: string) => {
    const defaults = { lease: "system/convoy-observer", role: "shard-0", identity, deadline: clock.now() + 8_000 };
    return send({ [FENCING_HEADER]: formatFencingToken({ ...defaults, ...token }) }, method);
  };
  const renew = (identity: string): void => {
    const annotations = { "leader.convoy.kumodo.io/shard-0": `${identity} ${new Date(clock.now()).toISOString()}` };
    const metadata = { name: "convoy-observer", annotations };
    host.lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec: { holderIdentity: identity } };
  };
  return { clock, reads, host, send, write, renew };
}

Deno.test("only the holder of a role may write for it", async () => {
  const { send, write, renew } = createFence();
  renew("new hölder");
  assert.deepEqual([await write("new hölder"), await write("old")], [200, 503]);
  assert.equal(await write("new hölder", { role: "shard-1" }), 503);
  assert.deepEqual([await send({}), await write("old", {}, "GET")], [200, 200]);
  for (const text of ["", "a b", "a b 1 %"]) assert.equal(await send({ [FENCING_HEADER]: text }), 400);
});

Deno.test("a write from an earlier term is rejected after its sender has regained the role", async () => {
  const { clock, write, renew } = createFence();
  const deadline = clock.now() + 10_000;
  await clock.advance(16_000);
  renew("a");
  assert.deepEqual([await write("a", { deadline }), await write("a")], [503, 200]);
});

Deno.test("steady writes cost one read a second, and none passes on an expired proof", async () => {
  const { clock, reads, host, write, renew } = createFence();
  for (let ms = 0; ms < 30_000; ms += 100) {
    if (ms % 2_000 === 0) renew("a");
    if (ms === 10_000) reads.length = 0;
    assert.equal(await write("a"), 200);
    await clock.advance(100);
  }
  assert.equal(reads.length, 20);
  host.error = new Error("unreachable");
  assert.equal(await write("a"), 200);
  await clock.advance(8_000);
  assert.equal(await write("a"), 503);
});

Deno.test("a renewal of unknown age proves nothing", async () => {
  for (const sawEarlierRenewal of [false, true]) {
    const { clock, write, renew } = createFence();
    renew("a");
    if (sawEarlierRenewal) await write("a");
    await clock.advance(2_000);
    renew("a");
    await clock.advance(14_900);
    assert.deepEqual([await write("a"), await write("a")], [200, 200]);
    await clock.advance(100);
    renew("b");
    assert.deepEqual([await write("a"), await write("b")], [503, 200]);
  }
});

Deno.test("writes pass if the Lease is missing, forbidden or not one of Convoy's", async () => {
  const { clock, reads, host, write, renew } = createFence();
  assert.equal(await write("a"), 200);
  await clock.advance(2_000);
  renew("b");
  host.error = failure(403, "Forbidden", "denied");
  assert.deepEqual([await write("a"), await write("a")], [200, 200]);
  await clock.advance(2_000);
  host.error = undefined;
  for (const lease of ["other/convoy-observer", "system/other"]) assert.equal(await write("a", { lease }), 200);
  assert.equal(await write("a"), 503);
  assert.deepEqual(reads, Array(3).fill("convoy-observer"));
});

Deno.test("a leader that was replaced without noticing gets a transient error from the API server", async () => {
  const clock = new FakeClock();
  await withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    const stop = new AbortController();
    const client = createApiClient(kubeconfigTransport(await server.adminKubeconfig(), { label: "test" }), {});
    const lease = { namespace: "convoy-system", name: "convoy-controller-manager" };
    let outcome: Promise<void> | undefined;
    async function lead(): Promise<void> {
      await client.create(RELEASES, release("early"));
      await admin.patch(LEASES, lease, { type: "merge", body: { spec: { holderIdentity: "b" } } });
      await assert.rejects(client.create(RELEASES, release("late")), TransientError);
    }
    const candidate = { client, clock, logger: captureLogger(), identity: "a", signal: stop.signal };
    await runLeaderElection({ ...lease, ...candidate, lead: () => outcome = lead().finally(() => stop.abort()) });
    client.close();
    await outcome;
    assert.deepEqual((await admin.list(RELEASES)).items.map(({ metadata }) => metadata.name), ["early"]);
  });
});
