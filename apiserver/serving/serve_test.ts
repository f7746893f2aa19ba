import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { failure } from "../../shared/kube/client/mod.ts";
import type { ServerRequest, ServerResponse } from "../generic/mod.ts";
import { json, requestHttp1, requestHttp2, startListener, withListener } from "../../tests/support/serving/listener.ts";
import { eventually } from "../../tests/support/base/eventually.ts";

/** Returns a watch handler that sends `chunks` and then waits until it is aborted. */
function watch(chunks: Iterable<string>, onEnd = () => {}): (request: ServerRequest) => ServerResponse {
  return ({ signal }) => ({
    status: 200,
    headers: { "content-type": "application/json" },
    body: (async function* () {
      try {
        yield* chunks;
        await new Promise<void>((resolve) => {
          if (signal!.aborted) resolve();
          signal!.addEventListener("abort", () => resolve(), { once: true });
        });
      } finally {
        onEnd();
      }
    })(),
  });
}

Deno.test("serveHttps: method, path, headers, body and user reach the handler on HTTP/2 and HTTP/1.1", () =>
  withListener(startListener(() => json({ ok: true }, 201)), async (r) => {
    const session = r.h2();
    const viaHttp2 = await requestHttp2(
      session,
      { ":method": "POST", ":path": "/api/x?y=1", "content-type": "application/json" },
      "{}",
    );
    const viaHttp1 = await requestHttp1(
      r,
      { method: "POST", path: "/api/x?y=1", headers: { "Content-Type": "application/json" } },
      "{}",
    );
    for (const response of [viaHttp1, viaHttp2]) {
      assert.equal(response.status, 201);
      assert.equal(response.body.toString(), `{"ok":true}`);
      assert.equal(response.headers["content-length"], "11");
    }
    for (const { method, path, headers, body, user } of r.requests) {
      assert.deepEqual([method, path, headers["content-type"]], ["POST", "/api/x?y=1", "application/json"]);
      assert.equal(new TextDecoder().decode(body as Uint8Array), "{}");
      assert.deepEqual(user, { name: "alice", uid: "1", groups: ["dev", "ops", "system:authenticated"] });
      assert.equal(headers["authorization"], undefined, "credentials must not reach the handler");
    }
    const head = await requestHttp2(session, { ":method": "HEAD", ":path": "/x" });
    assert.deepEqual([head.status, head.body.length], [201, 0]);
  }));

Deno.test("serveHttps accepts a 500 KB label selector on HTTP/1.1, like kube-apiserver", () =>
  withListener(startListener(() => json({ ok: true })), async (r) => {
    const path = `/x?labelSelector=a+in+(${"b,".repeat(250_000)}b)`;
    assert.equal((await requestHttp1(r, { path })).status, 200);
    assert.equal(r.requests[0]!.path.length, path.length);
  }));

Deno.test("serveHttps compresses large responses for clients that accept gzip", () =>
  withListener(startListener(() => json({ text: "x".repeat(300_000) })), async (r) => {
    const session = r.h2();
    const gzipped = await requestHttp2(session, { ":path": "/x", "accept-encoding": "br, gzip" });
    assert.equal(gzipped.headers["content-encoding"], "gzip");
    assert.ok(gzipped.body.length < 10_000);
    assert.equal(JSON.parse(gunzipSync(gzipped.body).toString()).text.length, 300_000);
    for (const accept of ["identity", "gzip;q=0", ""]) {
      const plain = await requestHttp2(session, { ":path": "/x", "accept-encoding": accept });
      assert.equal(plain.headers["content-encoding"], undefined);
      assert.equal(plain.body.length, 300_011);
    }
  }));

Deno.test("serveHttps does not split characters when it sends a large response in chunks", () => {
  // At every chunk boundary, one of the two texts has a surrogate pair.
  const texts = ["x", ""].map((odd) => odd + "\u{1F600}".repeat(150_000) + "ä");
  return withListener(startListener(({ path }) => json({ text: texts[Number(path.at(-1))]! })), async (r) => {
    const session = r.h2();
    for (const [i, text] of texts.entries()) {
      const expected = JSON.stringify({ text });
      const plain = await requestHttp2(session, { ":path": `/${i}` });
      assert.equal(plain.headers["content-length"], String(Buffer.byteLength(expected)));
      const gzipped = await requestHttp2(session, { ":path": `/${i}`, "accept-encoding": "gzip" });
      const viaHttp1 = await requestHttp1(r, { path: `/${i}`, headers: { "accept-encoding": "gzip" } });
      const bodies = [plain.body, gunzipSync(gzipped.body), gunzipSync(viaHttp1.body)];
      for (const body of bodies) assert.ok(body.toString() === expected);
      const head = await requestHttp2(session, { ":method": "HEAD", ":path": `/${i}` });
      assert.deepEqual([head.headers["content-length"], head.body.length], [plain.headers["content-length"], 0]);
    }
  });
});

Deno.test("serveHttps aborts a large response when the client stops reading", async () => {
  const clock = new FakeClock();
  // Random text does not compress enough to fit in one flow control window.
  const text = Array.from({ length: 60_000 }, () => Math.random().toString(36).slice(2)).join("");
  for (const encoding of ["gzip", "identity"]) {
    await withListener(startListener(() => json({ text }), { clock }), async (r) => {
      const session = r.h2();
      const stream = session.request({
        ":path": "/",
        authorization: "Bearer alice-token",
        "accept-encoding": encoding,
      });
      const closed = new Promise<void>((resolve) => stream.on("close", resolve));
      stream.on("error", () => {});
      await new Promise((resolve) => stream.on("response", resolve));
      await eventually(() => clock.pending > 0);
      await clock.advance(60_000);
      stream.resume();
      await closed;
      assert.notEqual(stream.rstCode, 0);
    });
  }
});

Deno.test("serveHttps accepts a body of exactly 3 MiB and returns 413 for a larger one", () =>
  withListener(startListener((request) => json({ size: (request.body as Uint8Array).length })), async (r) => {
    const limit = 3 * 1024 * 1024;
    const exact = await requestHttp2(r.h2(), { ":method": "POST", ":path": "/x" }, new Uint8Array(limit));
    assert.equal(JSON.parse(exact.body.toString()).size, limit);
    const expected = {
      kind: "Status",
      apiVersion: "v1",
      metadata: {},
      status: "Failure",
      message: "Request entity too large: limit is 3145728",
      reason: "RequestEntityTooLarge",
      code: 413,
    };
    const viaHttp2 = await requestHttp2(r.h2(), { ":method": "POST", ":path": "/x" }, new Uint8Array(limit + 1));
    assert.deepEqual([viaHttp2.status, JSON.parse(viaHttp2.body.toString())], [413, expected]);
    // The server waits 5 s for the declared body, which never arrives.
    const { after } = r.clock;
    r.clock.after = (ms, callback) => {
      if (ms === 5_000) void r.clock.advance(ms);
      return after.call(r.clock, ms, callback);
    };
    const declared = await requestHttp1(r, {
      method: "POST",
      path: "/x",
      headers: { "content-length": String(limit + 1) },
    });
    assert.deepEqual([declared.status, JSON.parse(declared.body.toString())], [413, expected]);
    assert.equal(declared.headers["connection"], "close");
    assert.equal(r.requests.length, 1);
  }));

Deno.test("serveHttps returns 408 when the body times out and 504 when the handler times out", async () => {
  const clock = new FakeClock();
  let aborted = false;
  let reached = () => {};
  const slow = ({ signal }: ServerRequest) =>
    new Promise<ServerResponse>(() => {
      signal!.addEventListener("abort", () => aborted = true);
      reached();
    });
  await withListener(startListener(slow, { clock }), async (r) => {
    const session = r.h2();
    // After the settings are acknowledged, the preface timer is no longer pending.
    await new Promise((resolve) => session.once("localSettings", resolve));
    const stream = session.request({ ":method": "POST", ":path": "/x", authorization: "Bearer alice-token" }, {
      endStream: false,
    });
    stream.on("error", () => {});
    stream.write("{");
    const status = new Promise((resolve) => stream.on("response", (h) => resolve(h[":status"])));
    await eventually(() => clock.pending > 0);
    await clock.advance(30_000);
    assert.equal(await status, 408);
    const handling = new Promise<void>((resolve) => reached = resolve);
    const late = requestHttp2(session, { ":path": "/y" });
    await handling;
    await clock.advance(60_000);
    const response = await late;
    assert.equal(response.status, 504);
    assert.match(response.body.toString(), /"reason":"Timeout"/);
    assert.equal(aborted, true);
    session.destroy();
  });
});

Deno.test("serveHttps closes an HTTP/1.1 connection when the request headers time out", async () => {
  const clock = new FakeClock();
  await withListener(startListener(() => json({ ok: true }), { clock }), async (r) => {
    const connection = await Deno.connectTls({
      hostname: "localhost",
      port: r.server.port,
      caCerts: [r.certificates.caPem],
    });
    const send = (text: string) => connection.write(new TextEncoder().encode(text));
    const buffer = new Uint8Array(4096);
    await send("GET /x HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer alice-token\r\n\r\n");
    assert.match(new TextDecoder().decode(buffer.subarray(0, await connection.read(buffer) ?? 0)), /^HTTP\/1.1 200/);
    await send("GET /x HTTP/1.1\r\nHost:");
    await eventually(() => clock.pending === 1);
    await clock.advance(30_000);
    let n = 0;
    while (n !== null) n = (await connection.read(buffer).catch(() => null)) as number;
    connection.close();
    assert.equal(r.requests.length, 1);
  });
});

Deno.test("serveHttps converts handler errors to a Status and hides unexpected error messages", () =>
  withListener(
    startListener(({ path }) => {
      if (path === "/status") throw failure(429, "TooManyRequests", "slow down", { retryAfterSeconds: 3 });
      throw new Error("secret detail");
    }),
    async (r) => {
      const broken = await requestHttp2(r.h2(), { ":path": "/x" });
      assert.equal(broken.status, 500);
      assert.equal(JSON.parse(broken.body.toString()).reason, "InternalError");
      assert.doesNotMatch(broken.body.toString(), /secret/);
      const throttled = await requestHttp2(r.h2(), { ":path": "/status" });
      assert.deepEqual([throttled.status, throttled.headers["retry-after"]], [429, "3"]);
    },
  ));

Deno.test("serveHttps streams a watch and aborts its producer when the client disconnects", async () => {
  for (const version of [1, 2]) {
    let ended = () => {};
    const end = new Promise<void>((resolve) => ended = resolve);
    await withListener(startListener(watch(["one\n", "two\n"], () => ended())), async (r) => {
      if (version === 2) {
        const session = r.h2();
        const stream = session.request({ ":path": "/w", authorization: "Bearer alice-token" });
        stream.on("error", () => {});
        let text = "";
        await new Promise<void>((resolve) =>
          stream.on("data", (chunk) => (text += chunk) === "one\ntwo\n" && resolve())
        );
        stream.close(8);
      } else {
        const connection = await Deno.connectTls({
          hostname: "localhost",
          port: r.server.port,
          caCerts: [r.certificates.caPem],
        });
        await connection.write(
          new TextEncoder().encode("GET /w HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer alice-token\r\n\r\n"),
        );
        let text = "";
        const buffer = new Uint8Array(4096);
        while (!text.includes("two")) {
          text += new TextDecoder().decode(buffer.subarray(0, await connection.read(buffer) ?? 0));
        }
        connection.close();
      }
      await end;
      assert.equal(r.requests[0]!.signal!.aborted, true);
    });
  }
});

Deno.test("serveHttps applies backpressure to an unread stream and aborts it without affecting other clients", async () => {
  const clock = new FakeClock();
  let sent = 0;
  const endless = function* () {
    for (;;) {
      sent++;
      yield "x".repeat(10_000);
    }
  };
  let ended = () => {};
  const end = new Promise<void>((resolve) => ended = resolve);
  const handle = (request: ServerRequest) =>
    request.path === "/w" ? watch(endless(), () => ended())(request) : json({ ok: true });
  await withListener(startListener(handle, { clock }), async (r) => {
    const slow = r.h2();
    const stream = slow.request({ ":path": "/w", authorization: "Bearer alice-token" });
    stream.on("error", () => {});
    // The stream is never read, so the flow control windows fill up.
    await new Promise((resolve) => stream.on("response", resolve));
    // The only pending timer is the stall timeout.
    await eventually(() => clock.pending > 0);
    assert.ok(sent < 2_000, `the producer generated ${sent} chunks despite backpressure`);
    assert.equal((await requestHttp2(r.h2(), { ":path": "/x" })).status, 200);
    await clock.advance(60_000);
    await end;
    slow.destroy();
  });
});

Deno.test("serveHttps close() ends watches and completes running requests", async () => {
  let release = () => {};
  let onStarted = () => {};
  const running = new Promise<void>((resolve) => onStarted = resolve);
  const gate = new Promise<void>((resolve) => release = resolve);
  const r = await startListener(async (request) => {
    if (request.path === "/w") return watch(["one\n"])(request);
    onStarted();
    await gate;
    return json({ done: true });
  });
  const session = r.h2();
  const stream = session.request({ ":path": "/w", authorization: "Bearer alice-token" });
  let text = "";
  const streamEnd = new Promise<void>((resolve) => stream.on("end", resolve));
  await new Promise<void>((resolve) => stream.on("data", (chunk) => (text += chunk) && resolve()));
  const write = requestHttp2(r.h2(), { ":path": "/x" });
  await running;
  const closed = r.server.close(5_000);
  await streamEnd;
  assert.equal(text, "one\n");
  release();
  assert.equal((await write).body.toString(), `{"done":true}`);
  await closed;
  await r.close();
});
