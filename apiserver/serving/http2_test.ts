/** Tests flow control, limits and protocol errors of the listener with raw HTTP/2 frames. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import tls from "node:tls";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import {
  CONTINUATION,
  DATA,
  END_HEADERS,
  END_STREAM,
  fields,
  type Frame,
  frame,
  GOAWAY,
  HEADERS,
  parseFrames,
  PING,
  PREFACE,
  RST_STREAM,
  SETTINGS,
  settings,
  u32,
  WINDOW_UPDATE,
} from "../../tests/support/serving/frames.ts";
import { json, requestHttp2, startListener, type TestListener } from "../../tests/support/serving/listener.ts";
import { eventually } from "../../tests/support/base/mod.ts";
import type { ServerResponse } from "../generic/mod.ts";

const NO_ERROR = 0;
const PROTOCOL_ERROR = 1;
const FLOW_CONTROL_ERROR = 3;
const FRAME_SIZE_ERROR = 6;
const REFUSED_STREAM = 7;
const CANCEL = 8;
const COMPRESSION_ERROR = 9;
const INITIAL_WINDOW_SIZE = 4;

/** A TLS connection that sends raw bytes and collects the frames that the server returns. */
class RawClient {
  frames: Frame[] = [];
  closed = false;
  readonly socket: tls.TLSSocket;
  #onChange = () => {};

  constructor({ server, certificates }: TestListener, preface: Uint8Array[] = [PREFACE, settings()]) {
    const chunks: Buffer[] = [];
    this.socket = tls.connect({ host: "127.0.0.1", port: server.port, ca: certificates.caPem, ALPNProtocols: ["h2"] });
    this.socket.on("error", () => {}).on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      this.frames = [...parseFrames(Buffer.concat(chunks))];
      this.#onChange();
    }).on("close", () => {
      this.closed = true;
      this.#onChange();
    });
    this.send(...preface);
  }

  send(...frames: Uint8Array[]): void {
    this.socket.write(Buffer.concat(frames));
  }

  async waitFor(condition: () => unknown): Promise<void> {
    while (!condition()) {
      assert.ok(!this.closed, `the connection closed while waiting for ${condition}`);
      await new Promise<void>((resolve, reject) => {
        const timer = setTimeout(() => reject(new Error(`Timed out waiting for ${condition}`)), 300_000);
        this.#onChange = () => resolve(clearTimeout(timer));
      });
    }
  }

  async receive(type: number, stream: number): Promise<Buffer> {
    const find = () => this.frames.find((f) => f.type === type && f.stream === stream);
    await this.waitFor(find);
    return find()!.payload;
  }

  body(stream: number): string {
    return this.frames.filter((f) => f.type === DATA && f.stream === stream).map((f) => f.payload).join("");
  }
}

/** Opens a connection that grants 1 GiB windows and never reads. A paused node:tls socket would keep reading. */
async function connectWithoutReading({ server, certificates }: TestListener) {
  const connection = await Deno.connectTls({
    hostname: "127.0.0.1",
    port: server.port,
    caCerts: [certificates.caPem],
    alpnProtocols: ["h2"],
  });
  const send = async (frames: Uint8Array[]) => {
    const bytes = Buffer.concat(frames);
    for (let sent = 0; sent < bytes.length;) sent += await connection.write(bytes.subarray(sent));
  };
  await send([PREFACE, settings([INITIAL_WINDOW_SIZE, 2 ** 30]), frame(WINDOW_UPDATE, 0, 0, u32(2 ** 30))]);
  return { send, [Symbol.dispose]: () => connection.close() };
}

/** Encodes the headers of an authenticated request. A POST leaves the stream open for a body. */
function request(stream: number, method = "GET", ...extra: [string, string][]): Uint8Array {
  const head = { ":method": method, ":scheme": "https", ":authority": "a", ":path": `/${stream}` };
  const block = fields([...Object.entries(head), ["authorization", "Bearer alice-token"], ...extra]);
  return frame(HEADERS, END_HEADERS | (method === "POST" ? 0 : END_STREAM), stream, block);
}

const ok = () => json("ok");
const neverRespond = () => new Promise<never>(() => {});
const repeat = (length: number, build: (i: number) => Uint8Array[]) =>
  Array.from({ length }, (_, i) => build(i)).flat();

Deno.test("HTTP/2: responses respect the stream and connection windows", async () => {
  const body = "abcdefghij".repeat(10_000);
  await using r = await startListener(() => ({ status: 200, headers: {}, body }));
  const client = new RawClient(r, [PREFACE, settings([INITIAL_WINDOW_SIZE, 10])]);
  const steps: [sent: Uint8Array, totalReceived: number][] = [
    [request(1), 10],
    [frame(WINDOW_UPDATE, 0, 1, u32(5)), 15],
    [settings([INITIAL_WINDOW_SIZE, 20]), 25],
    [frame(WINDOW_UPDATE, 0, 1, u32(1_000_000)), 65_535],
    [frame(WINDOW_UPDATE, 0, 0, u32(1_000_000)), body.length],
  ];
  for (const [sent, totalReceived] of steps) {
    client.send(sent);
    await client.waitFor(() => client.body(1).length === totalReceived);
  }
  assert.equal(client.body(1), body);
});

Deno.test("HTTP/2: a client cannot send more than one window of a body that is not being read", async () => {
  await using r = await startListener(ok, { limiter: { acquire: neverRespond } });
  const client = new RawClient(r);
  await client.receive(SETTINGS, 0);
  client.send(
    frame(SETTINGS, 1, 0),
    request(1, "POST"),
    ...repeat(100, () => [frame(DATA, 0, 1, Buffer.alloc(16_000))]),
  );
  await client.waitFor(() => client.closed || client.frames.some((f) => f.type === RST_STREAM));
});

const MALFORMED_HEADERS: [string, string][] = [
  ["Upper", "x"],
  ["connection", "close"],
  ["transfer-encoding", "chunked"],
  ["te", "gzip"],
  [":status", "200"],
  [":path", "/twice"],
  ["content-length", "5"],
  ["content-length", "x"],
];
for (const header of MALFORMED_HEADERS) {
  Deno.test(`HTTP/2: a request with the header ${JSON.stringify(header)} is rejected before the handler`, async () => {
    await using r = await startListener(ok);
    const client = new RawClient(r);
    client.send(request(1, "GET", header));
    assert.equal((await client.receive(GOAWAY, 0)).readUInt32BE(4), PROTOCOL_ERROR);
    assert.deepEqual(r.requests, []);
  });
}

Deno.test("HTTP/2: headers with illegal characters are not passed to the handler", async () => {
  await using r = await startListener(ok);
  const client = new RawClient(r);
  client.send(request(1, "GET", ["a b", "x"], ["x", "a\nb"]));
  await client.receive(DATA, 1);
  assert.deepEqual(r.requests[0]!.headers, {});
});

Deno.test("HTTP/2: a client that grants a large window but never reads its socket does not fill memory", async () => {
  let hasStopped = false;
  let sentMiB = 0;
  async function* body() {
    try {
      for (; sentMiB < 200; sentMiB++) yield "x".repeat(2 ** 20);
    } finally {
      hasStopped = true;
    }
  }
  await using r = await startListener(() => ({ status: 200, headers: {}, body: body() }), { limits: { stallMs: 200 } });
  using client = await connectWithoutReading(r);
  await client.send([request(1)]);
  await eventually(() => sentMiB > 0);
  await eventually(() => r.clock.advance(5).then(() => hasStopped));
  assert.ok(sentMiB < 64, `the server buffered ${sentMiB} MiB`);
});

Deno.test("HTTP/2: a body that is reset or has the wrong length does not reach the handler", async () => {
  for (
    const last of [
      frame(RST_STREAM, 0, 1, u32(NO_ERROR)),
      frame(RST_STREAM, 0, 1, u32(CANCEL)),
      frame(DATA, END_STREAM, 1),
      frame(DATA, END_STREAM, 1, Buffer.from("more")),
    ]
  ) {
    const entered = Promise.withResolvers<void>();
    const released = Promise.withResolvers<void>();
    const enter = () => (entered.resolve(), Promise.resolve(released.resolve));
    await using r = await startListener(ok, { limiter: { acquire: enter } });
    const client = new RawClient(r);
    client.send(request(1, "POST", ["content-length", "3"]), frame(DATA, 0, 1, Buffer.from("{}")));
    await entered.promise;
    client.send(last);
    await released.promise;
    assert.deepEqual(r.requests, []);
  }
});

const VIOLATIONS: Record<string, [frames: Uint8Array[], code?: number]> = {
  "DATA on stream 0": [[frame(DATA, 0, 0, u32(1))], PROTOCOL_ERROR],
  "DATA on an idle stream": [[frame(DATA, 0, 9, u32(1))], PROTOCOL_ERROR],
  "an even stream ID": [[request(2)], PROTOCOL_ERROR],
  "CONTINUATION without HEADERS": [[frame(CONTINUATION, 0, 1)], PROTOCOL_ERROR],
  "PING inside a header block": [[frame(HEADERS, 0, 1), frame(PING, 0, 0, Buffer.alloc(8))], PROTOCOL_ERROR],
  "invalid HPACK": [[frame(HEADERS, END_HEADERS, 1, Buffer.of(0x80))], COMPRESSION_ERROR],
  "a short PING": [[frame(PING, 0, 0, u32(1))], FRAME_SIZE_ERROR],
  "an oversized frame": [[frame(DATA, 0, 1, Buffer.alloc(16_385))], FRAME_SIZE_ERROR],
  "a window overflow": [[frame(WINDOW_UPDATE, 0, 0, u32(0x7fffffff))], FLOW_CONTROL_ERROR],
  "a CONTINUATION flood": [repeat(100, (i) => [frame(i ? CONTINUATION : HEADERS, 0, 1)])],
  "a reset flood": [repeat(8_000, (i) => [request(2 * i + 1), frame(RST_STREAM, 0, 2 * i + 1, u32(CANCEL))])],
  "an empty DATA flood": [[request(1, "POST"), ...repeat(4_000, () => [frame(DATA, 0, 1)])]],
};
for (const [name, [frames, code]] of Object.entries(VIOLATIONS)) {
  Deno.test(`HTTP/2: ${name} closes the connection`, async () => {
    await using r = await startListener(ok);
    const client = new RawClient(r);
    client.send(...frames);
    if (code !== undefined) assert.equal((await client.receive(GOAWAY, 0)).readUInt32BE(4), code);
    await client.waitFor(() => client.closed);
  });
}

Deno.test("HTTP/2: an invalid preface closes the connection", async () => {
  await using r = await startListener(ok);
  for (const preface of [[Buffer.from("GET / HTTP/1.1\r\n\r\n")], [PREFACE, frame(PING, 0, 0, Buffer.alloc(8))]]) {
    const client = new RawClient(r, preface);
    await client.waitFor(() => client.closed);
  }
});

Deno.test("HTTP/2: only connections without a complete preface are closed after 10 seconds", async () => {
  const clock = new FakeClock();
  await using r = await startListener(ok, { clock });
  const session = r.h2();
  const client = new RawClient(r, [PREFACE]);
  await requestHttp2(session, { ":path": "/x" });
  await client.receive(SETTINGS, 0);
  await clock.advance(10_000);
  await client.waitFor(() => client.closed);
  assert.equal((await requestHttp2(session, { ":path": "/x" })).status, 200);
});

Deno.test("HTTP/2: streams above the concurrency limit are reset with REFUSED_STREAM", async () => {
  await using r = await startListener(ok, { limits: { streams: 2 } });
  const client = new RawClient(r);
  client.send(request(1, "POST"), request(3, "POST"), request(5, "POST"));
  assert.equal((await client.receive(RST_STREAM, 5)).readUInt32BE(), REFUSED_STREAM);
});

Deno.test("HTTP/2: long headers and hundreds of headers are accepted", async () => {
  await using r = await startListener(ok);
  const many = Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`x-${i}`, "y"]));
  const headers = { ":path": `/${"x".repeat(60_000)}`, big: "x".repeat(60_000), ...many };
  assert.equal((await requestHttp2(r.h2({ maxSendHeaderBlockLength: 2 ** 20 }), headers)).status, 200);
});

Deno.test("HTTP/2: close() sends GOAWAY, completes running requests and ignores new ones", async () => {
  const entered = Promise.withResolvers<void>();
  const response = Promise.withResolvers<ServerResponse>();
  const r = await startListener(() => (entered.resolve(), response.promise));
  const client = new RawClient(r);
  client.send(request(1));
  await entered.promise;
  const closed = r.server.close(60_000);
  assert.equal((await client.receive(GOAWAY, 0)).readUInt32BE(4), NO_ERROR);
  client.send(request(3));
  response.resolve(json("last"));
  await client.waitFor(() => client.closed);
  await closed;
  assert.deepEqual([client.body(1), r.requests.length], ['"last"', 1]);
});

Deno.test("HTTP/2: one connection serves 100-continue, HEAD and 200 concurrent large requests", async () => {
  await using r = await startListener(({ body }) => ({
    status: 201,
    headers: {},
    body: body ?? ReadableStream.from(["x"]),
  }));
  const session = r.h2({ maxSessionMemory: 1_000 }).setMaxListeners(0);
  const posted = await requestHttp2(session, { ":method": "POST", expect: "100-continue" }, "x".repeat(700_000));
  assert.deepEqual([posted.status, posted.body.length], [201, 700_000]);
  assert.match(posted.headers["date"]!, / GMT$/);
  const head = await requestHttp2(session, { ":method": "HEAD" });
  assert.deepEqual([head.status, head.body.length], [201, 0]);
  await Promise.all(Array.from({ length: 200 }, async (_, i) => {
    const body = String(i).repeat(40_000);
    assert.ok(
      (await requestHttp2(session, { ":method": "POST" }, body)).body.toString() === body,
      `response ${i} differs`,
    );
  }));
});

for (const flood of ["requests", "pings"]) {
  Deno.test(`HTTP/2: a client that keeps sending ${flood} without reading is disconnected`, async () => {
    const body = new Uint8Array(120_000);
    await using r = await startListener(() => ({ status: 200, headers: {}, body }));
    using client = await connectWithoutReading(r);
    const other = r.h2().setMaxListeners(0);
    const pings = repeat(10_000, () => [frame(PING, 0, 0, Buffer.alloc(8))]);
    await assert.rejects(async () => {
      for (let batch = 0; batch < 40; batch++) {
        await client.send(
          flood === "pings" && batch > 1 ? pings : repeat(100, (i) => [request(200 * batch + 2 * i + 1)]),
        );
        // The round trip on another connection gives the server time to read the batch.
        await requestHttp2(other, { ":method": "HEAD" });
      }
    }, /reset|broken pipe/i);
  });
}

Deno.test("HTTP/2: the stream of a rejected request is reset if its body does not end", async () => {
  await using r = await startListener(ok);
  const stream = r.h2({ maxSessionMemory: 100 }).request({ ":method": "POST" }).on("error", () => {}).resume();
  stream.write(new Uint8Array(17 * 2 ** 20));
  await eventually(() => stream.closed, { on: "the server to reset the stream" });
});

Deno.test("HTTP/2: an Impersonate-User header with surrounding whitespace is not ignored", async () => {
  await using r = await startListener(ok);
  const client = new RawClient(r);
  client.send(request(1, "GET", ["impersonate-user", "bob "]));
  assert.match(String(await client.receive(DATA, 1)), /cannot impersonate/);
});
