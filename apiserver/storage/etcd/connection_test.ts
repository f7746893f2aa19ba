import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import http2 from "node:http2";
import net, { type AddressInfo } from "node:net";
import { create } from "@bufbuild/protobuf";
import { type Clock, systemClock } from "../../../shared/base/runtime/mod.ts";
import { EtcdConnection } from "./connection.ts";
import { TXN } from "./methods.ts";

type Handler = (stream: http2.ServerHttp2Stream) => void;

/** Only a guard against hangs. */
const TIMEOUT_MS = 300_000;

const dropConnection: Handler = (stream) => stream.session!.destroy();
const succeed: Handler = (stream) => {
  stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(Buffer.alloc(5));
};
const fail = (code: number, message: string): Handler => (stream) =>
  stream.respond({ ":status": 200, "grpc-status": code, "grpc-message": message }, { endStream: true });

/** Returns a gRPC server that uses one handler per request, in order. */
function createServer(...handlers: Handler[]): net.Server {
  return http2.createServer().on("stream", (stream: http2.ServerHttp2Stream) => {
    stream.on("error", () => {}).on("end", () => handlers.shift()!(stream)).resume();
  });
}

/** Sends a transaction to the server and returns whether the response to an earlier attempt was lost. */
async function sendWrite(
  server: net.Server,
  { atMostOnce = false, timeoutMs = TIMEOUT_MS, clock = systemClock } = {},
): Promise<boolean> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const connection = new EtcdConnection([url], {}, { clock, attemptTimeoutMs: TIMEOUT_MS });
  try {
    return (await connection.call(TXN, create(TXN.input), timeoutMs, { once: atMostOnce })).lost;
  } finally {
    connection.close();
    server.close();
  }
}

function test(name: string, run: () => Promise<void>): void {
  Deno.test(`EtcdConnection ${name}`, { sanitizeOps: false, sanitizeResources: false }, run);
}

test("retries an at-most-once write that etcd did not execute", async () => {
  assert.equal(await sendWrite(createServer(fail(14, "etcdserver: no leader"), succeed), { atMostOnce: true }), false);
});

test("does not retry an at-most-once write with an unknown outcome", async () => {
  for (const handler of [dropConnection, fail(14, "etcdserver: server stopped"), fail(4, "deadline exceeded")]) {
    await assert.rejects(sendWrite(createServer(handler, succeed), { atMostOnce: true }), { outcomeUnknown: true });
  }
});

test("reconnects after a dropped connection and reports the lost response", async () => {
  assert.equal(await sendWrite(createServer(dropConnection, succeed)), true);
});

test("reports an unknown outcome when etcd rejects the retry of a lost write", async () => {
  const reject = fail(8, "etcdserver: mvcc: database space exceeded");
  await assert.rejects(sendWrite(createServer(reject)), { code: 8 });
  await assert.rejects(sendWrite(createServer(dropConnection, reject)), { outcomeUnknown: true });
});

test("reports a write as not applied when the handshake fails or never completes", async () => {
  for (const action of ["destroy", "resume"] as const) {
    const server = net.createServer((socket) => socket.on("error", () => {})[action]());
    await assert.rejects(sendWrite(server, { timeoutMs: 200 }), { outcomeUnknown: false });
  }
});

test("reports the cause of the earlier attempt if the last one runs out of time", async () => {
  const server = createServer(fail(14, "etcdserver: no leader"), () => {});
  let now = 0;
  // The delay after the first attempt leaves 40 ms, which is less than the next delay.
  const clock: Clock = {
    now: () => now,
    monotonic: () => now,
    after(_ms, callback) {
      now += TIMEOUT_MS - 40;
      return systemClock.after(0, callback);
    },
  };
  await assert.rejects(sendWrite(server, { clock }), /no leader/);
  assert.equal(now, TIMEOUT_MS - 40, "the call makes exactly two attempts");
});
