import assert from "node:assert/strict";
import http2 from "node:http2";
import https from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { captureLogger, createTestCa, createTinyServer } from "../../../tests/support/base/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { createKubeClient, httpTransport, orAbort, type Transport, type TransportRequest } from "../client/mod.ts";
import { createEventRecorder, fencedTransport, FENCING_HEADER, parseFencingToken, runLeaderElection } from "./mod.ts";

const LOST = { name: "LeadershipLostError" };

/** Elects a leader, and returns functions to run code as part of its role and to pause its process. */
async function startLeader() {
  const timers = new FakeClock();
  const server = createTinyServer();
  const stop = new AbortController();
  let pausedMs = 0;
  const clock: Clock = {
    now: () => timers.now() + pausedMs,
    monotonic: () => timers.monotonic() + pausedMs,
    after: (ms, callback) => timers.after(ms, callback),
  };
  const started = Promise.withResolvers<AbortSignal>();
  const task = Promise.withResolvers<() => Promise<void>>();
  const done = runLeaderElection({
    client: server.client,
    clock,
    logger: captureLogger(),
    namespace: "system",
    name: "convoy-observer",
    roles: ["drift"],
    identity: "a",
    signal: stop.signal,
    async lead(signal) {
      started.resolve(signal);
      await (await task.promise)();
    },
  });
  return {
    timers,
    server,
    signal: await started.promise,
    stop: () => stop.abort(),
    /** Lets time pass without running timers. */
    pause: (ms: number) => void (pausedMs += ms),
    /** Runs the body of the role, and then ends the election. */
    async lead(body: () => Promise<void>): Promise<void> {
      await new Promise((resolve, reject) => task.resolve(() => body().then(resolve, reject)));
      stop.abort();
      await done;
    },
  };
}

function recordRequests(): Transport & { sent: TransportRequest[] } {
  const sent: TransportRequest[] = [];
  const response = { status: 200, headers: {}, text: async () => '{"kind":"Event"}', async *lines() {} };
  return { sent, request: async (request) => (sent.push(request), response), close() {} };
}

const write = (transport: Transport) => transport.request({ method: "DELETE", path: "/" });

Deno.test("writes of a role name its term to Convoy's API only", async () => {
  const leader = await startLeader();
  const wire = recordRequests();
  const api = fencedTransport(wire, { sendsToken: true });
  await leader.lead(async () => {
    await write(api);
    await write(fencedTransport(wire));
    await api.request({ method: "GET", path: "/" });
  });
  await write(api);
  assert.deepEqual(wire.sent.map(({ headers }) => parseFencingToken(String(headers?.[FENCING_HEADER]))), [
    { lease: "system/convoy-observer", role: "drift", identity: "a", deadline: leader.timers.now() + 10_000 },
    ...Array(3).fill(undefined),
  ]);
});

Deno.test("after a pause, the first write ends the term before any timer runs, and shared work continues", async () => {
  const leader = await startLeader();
  const wire = recordRequests();
  const transport = fencedTransport(wire);
  const client = createKubeClient(transport);
  const identity = { component: "test", instance: "a" };
  const events = createEventRecorder({ client, clock: leader.timers, logger: captureLogger(), ...identity });
  await leader.lead(async () => {
    leader.pause(9_999);
    await write(transport);
    leader.pause(1);
    await assert.rejects(write(transport), LOST);
    assert.equal(leader.signal.reason.name, LOST.name);
    await transport.request({ method: "GET", path: "/" });
    events.event({ apiVersion: "v1", kind: "Pod", metadata: { name: "a" } }, "Normal", "Test", "text");
    await leader.timers.advance(0);
    assert.deepEqual(wire.sent.map(({ method }) => method), ["DELETE", "GET", "POST"]);
  });
  await events.stop();
});

Deno.test("a role may write while it shuts down, but only as long as its term lasts", async () => {
  const leader = await startLeader();
  const wire = recordRequests();
  const transport = fencedTransport(wire);
  await leader.lead(async () => {
    leader.stop();
    await leader.timers.advance(20_000);
    await write(transport);
    const hanging = fencedTransport({
      request: ({ signal }) => orAbort(new Promise<never>(() => {}), signal),
      close() {},
    });
    const canceled = assert.rejects(write(hanging), LOST);
    leader.server.down = new Error("unreachable");
    await leader.timers.advance(10_000);
    await canceled;
    await assert.rejects(write(transport), LOST);
  });
});

Deno.test("work that a role leaves behind cannot write", async () => {
  const leader = await startLeader();
  const released = Promise.withResolvers<void>();
  let late: Promise<unknown> | undefined;
  await leader.lead(async () => void (late = released.promise.then(() => write(fencedTransport(recordRequests())))));
  released.resolve();
  await assert.rejects(late!, LOST);
});

for (const protocol of ["HTTP/2", "HTTP/1.1"]) {
  Deno.test(`a write that waits for its ${protocol} connection during a pause is not sent`, async () => {
    const authority = await createTestCa();
    const certificate = await authority.server("127.0.0.1");
    const leader = await startLeader();
    const received: string[] = [];
    const sockets: Socket[] = [];
    const respond = (request: { method?: string | undefined }, response: { end(): void }): void => {
      received.push(request.method!);
      response.end();
    };
    const isHttp2 = protocol === "HTTP/2";
    const server = isHttp2 ? http2.createSecureServer(certificate, respond) : https.createServer(certificate, respond);
    // The first HTTP/1.1 connection only negotiates the protocol.
    server.on("connection", (socket: Socket) => sockets.push(socket) === (isHttp2 ? 1 : 2) && leader.pause(10_000));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const transport = fencedTransport(httpTransport({ server: url, tls: { ca: authority.ca } }));
    try {
      await leader.lead(() => assert.rejects(write(transport), LOST));
      await (await transport.request({ method: "GET", path: "/" })).text();
      assert.deepEqual(received, ["GET"]);
    } finally {
      transport.close();
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    }
  });
}

Deno.test("a term ends after the machine slept, and after a pause in which the clock was set back", async () => {
  // A sleeping machine advances only its wall clock.
  for (const [pausedMs, jumpMs] of [[0, 10_000], [10_000, -3_600_000]] as const) {
    const leader = await startLeader();
    const wire = recordRequests();
    await leader.lead(async () => {
      leader.pause(pausedMs);
      leader.timers.shiftWallClock(jumpMs);
      await assert.rejects(write(fencedTransport(wire)), LOST);
    });
    assert.deepEqual(wire.sent, []);
  }
});
