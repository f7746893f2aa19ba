import assert from "node:assert/strict";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { sleep } from "../../base/runtime/mod.ts";
import { TransportError } from "../client/mod.ts";
import { captureLogger, createTinyServer, type TinyServer } from "../../../tests/support/base/mod.ts";
import { type Lease, LEASES, runLeaderElection } from "./mod.ts";

interface Candidate {
  leading: boolean;
  terms: number;
  stop(): void;
  done: Promise<void>;
  /** Lets the `lead` callback of a `slowEnd` candidate return after its signal has aborted. */
  finish: () => void;
}

function startCandidate(server: TinyServer, clock: FakeClock, identity: string, slowEnd = false): Candidate {
  const abort = new AbortController();
  const self: Candidate = { leading: false, terms: 0, stop: () => abort.abort(), done: Promise.resolve(), finish() {} };
  self.done = runLeaderElection({
    client: server.client,
    clock,
    logger: captureLogger(),
    namespace: "convoy",
    name: "convoy-observer",
    identity,
    signal: abort.signal,
    random: () => 0,
    async lead(signal) {
      self.leading = true;
      self.terms++;
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      if (slowEnd) await new Promise<void>((resolve) => self.finish = resolve);
      self.leading = false;
    },
  });
  return self;
}

const getLease = (server: TinyServer) => server.objects.get("leases/convoy/convoy-observer") as Lease;

async function startElection() {
  const clock = new FakeClock();
  const server = createTinyServer();
  const a = startCandidate(server, clock, "a");
  await clock.advance(0);
  const b = startCandidate(server, clock, "b");
  await clock.advance(0);
  assert.deepEqual([a.leading, b.leading], [true, false]);
  return {
    clock,
    server,
    a,
    b,
    async end() {
      server.hang = undefined;
      a.stop();
      b.stop();
      for (let i = 0; i < 10; i++) await clock.advance(1000);
      await Promise.all([a.done, b.done]);
      assert.equal(clock.pending, 0, "timers were leaked");
    },
  };
}

Deno.test("runLeaderElection() keeps the same leader while it renews the Lease", async () => {
  const { clock, server, a, b, end } = await startElection();
  await clock.advance(120_000);
  assert.deepEqual([a.leading, b.leading], [true, false]);
  assert.equal(a.terms, 1);
  const { spec } = getLease(server);
  assert.equal(spec?.holderIdentity, "a");
  assert.equal(spec?.leaseDurationSeconds, 15);
  assert.equal(spec?.leaseTransitions, 0);
  assert.equal(spec?.acquireTime, "2026-01-01T00:00:00.000000Z");
  assert.match(spec?.renewTime ?? "", /^2026-01-01T00:0(1:58|2:00)\.000000Z$/);
  await end();
});

Deno.test("runLeaderElection() releases the Lease at shutdown so that another candidate can acquire it", async () => {
  const { clock, server, a, b, end } = await startElection();
  a.stop();
  await a.done;
  assert.equal(getLease(server).spec?.holderIdentity, "");
  await clock.advance(2_500);
  assert.equal(b.leading, true);
  assert.equal(getLease(server).spec?.leaseTransitions, 1);
  await end();
});

Deno.test("runLeaderElection() replaces a crashed leader only after its Lease expires", async () => {
  const clock = new FakeClock();
  const server = createTinyServer();
  server.objects.set("leases/convoy/convoy-observer", {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { namespace: "convoy", name: "convoy-observer", resourceVersion: "0" },
    // The crashed leader's clock was a day ahead. Expiry must depend on the local clock only.
    spec: { holderIdentity: "dead", leaseDurationSeconds: 15, renewTime: "2026-01-02T00:00:00.000000Z" },
  } as Lease);
  const b = startCandidate(server, clock, "b");
  await clock.advance(14_000);
  assert.equal(b.leading, false);
  await clock.advance(3_000);
  assert.equal(b.leading, true);
  b.stop();
  await b.done;
});

Deno.test("runLeaderElection() steps down before the Lease expires when renewals fail", async () => {
  const { clock, server, a, b, end } = await startElection();
  await clock.advance(2_000);
  server.down = new TransportError("down");
  await clock.advance(9_000);
  assert.equal(a.leading, true);
  await clock.advance(3_000);
  assert.equal(a.leading, false, "still leading after the renew deadline");
  assert.equal(b.leading, false);
  server.down = undefined;
  await clock.advance(20_000);
  assert.equal(Number(a.leading) + Number(b.leading), 1);
  await end();
});

Deno.test("runLeaderElection() treats a hanging renewal as a failure", async () => {
  const { clock, server, a, end } = await startElection();
  server.hang = new Promise(() => {});
  await clock.advance(12_000);
  assert.equal(a.leading, false);
  await end();
});

Deno.test("runLeaderElection() steps down at the next renewal when another process has taken the Lease", async () => {
  const { clock, server, a, end } = await startElection();
  const lease = getLease(server);
  lease.spec = { ...lease.spec, holderIdentity: "thief" };
  lease.metadata.resourceVersion = "999";
  await clock.advance(2_000);
  assert.equal(a.leading, false);
  await end();
});

Deno.test("runLeaderElection() elects exactly one of several candidates that start concurrently", async () => {
  const clock = new FakeClock();
  const server = createTinyServer();
  const all = ["a", "b", "c"].map((identity) => startCandidate(server, clock, identity));
  await clock.advance(10_000);
  assert.equal(all.filter((c) => c.leading).length, 1);
  for (const c of all) c.stop();
  for (let i = 0; i < 5; i++) await clock.advance(1000);
  await Promise.all(all.map((c) => c.done));
});

Deno.test("runLeaderElection() renews the Lease during shutdown until the leader's work has finished", async () => {
  const clock = new FakeClock();
  const server = createTinyServer();
  const a = startCandidate(server, clock, "a", true);
  await clock.advance(0);
  a.stop();
  await clock.advance(6_000);
  assert.equal(getLease(server).spec?.holderIdentity, "a");
  assert.match(getLease(server).spec?.renewTime ?? "", /00:00:0[46]/);
  a.finish();
  await a.done;
  assert.equal(getLease(server).spec?.holderIdentity, "");
  assert.equal(clock.pending, 0);
});

Deno.test("overlapping role sets run each role once, and never next to a holder of the entire Lease", async () => {
  const clock = new FakeClock();
  const server = createTinyServer();
  const running = new Set<string>();
  const compete = (identity: string, roles: string[]) => {
    const abort = new AbortController();
    const client = { ...server.client };
    const done = runLeaderElection({
      client,
      clock,
      identity,
      roles,
      logger: captureLogger(),
      namespace: "convoy",
      name: "convoy-observer",
      signal: abort.signal,
      random: () => 0,
      async lead(signal, role) {
        running.add(`${role}@${identity}`);
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        running.delete(`${role}@${identity}`);
      },
    });
    return { abort, done, disconnect: () => client.get = () => Promise.reject(new TransportError("down")) };
  };
  const expectAfter = async (ms: number, expected: string[]) => {
    await clock.advance(ms);
    assert.deepEqual([...running].sort(), expected);
  };
  const a = compete("a", ["x", "y"]);
  await clock.advance(0);
  const b = compete("b", ["y", "z"]);
  await expectAfter(30_000, ["x@a", "y@a", "z@b"]);
  server.objects.clear();
  await expectAfter(4_000, ["x@a", "y@a", "z@b"]);
  a.disconnect();
  await expectAfter(11_000, ["z@b"]);
  await expectAfter(7_000, ["y@b", "z@b"]);
  assert.equal(getLease(server).spec?.holderIdentity, "b");
  // Version 0.1.0 replaces the spec and keeps the annotations.
  for (let renewal = 0; renewal < 10; renewal++) {
    await server.client.update(LEASES, {
      ...getLease(server),
      spec: { holderIdentity: "old", renewTime: String(renewal) },
    });
    await expectAfter(2_000, []);
  }
  getLease(server).spec = { holderIdentity: "" };
  await expectAfter(2_000, ["y@b", "z@b"]);
  for (const { abort } of [a, b]) abort.abort();
  await Promise.all([a.done, b.done]);
});

Deno.test("runLeaderElection() neither takes a role early nor late when the wall clock jumps", async () => {
  for (const jumpMs of [3_600_000, -3_600_000]) {
    const clock = new FakeClock();
    const server = createTinyServer();
    // The leader's clock stands still, so it never renews.
    const leader = startCandidate(server, new FakeClock(), "a");
    await clock.advance(0);
    const standby = startCandidate(server, clock, "b");
    await clock.advance(0);
    clock.shiftWallClock(jumpMs);
    await clock.advance(14_000);
    assert.equal(standby.leading, false);
    await clock.advance(2_000);
    assert.equal(standby.leading, true);
    leader.stop();
    standby.stop();
    await Promise.all([leader.done, standby.done]);
  }
});

Deno.test("runLeaderElection() stays the leader if each request takes less than half of the deadline", async () => {
  const clock = new FakeClock();
  const server = createTinyServer();
  const { get, update } = server.client;
  const slowly = <F extends (...args: never[]) => unknown>(send: F) =>
    (async (...args) => (await sleep(clock, 4_500), send(...args))) as F;
  const a = startCandidate(
    { ...server, client: { ...server.client, get: slowly(get), update: slowly(update) } },
    clock,
    "a",
  );
  await clock.advance(60_000);
  assert.deepEqual([a.leading, a.terms], [true, 1]);
  a.stop();
  await clock.advance(20_000);
  await a.done;
});

Deno.test("runLeaderElection() creates its Lease again if it was deleted", async () => {
  const { clock, server, a, end } = await startElection();
  server.objects.delete("leases/convoy/convoy-observer");
  await clock.advance(30_000);
  assert.deepEqual([a.leading, a.terms, getLease(server).spec?.holderIdentity], [true, 1, "a"]);
  await end();
});
