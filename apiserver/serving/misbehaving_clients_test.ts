import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";
import {
  json,
  requestHttp1,
  requestHttp2,
  startListener,
  type TestListener,
} from "../../tests/support/serving/listener.ts";
import { eventually } from "../../tests/support/base/eventually.ts";

async function expectServerSurvives(
  running: Promise<TestListener>,
  run: (r: TestListener) => Promise<void>,
): Promise<void> {
  const r = await running;
  try {
    await run(r);
    const after = await requestHttp2(r.h2(), { ":path": "/after" });
    assert.equal(after.status, 200, "the server must still respond");
  } finally {
    await r.close();
  }
}

const ok = () => json({ ok: true });

/** Sends bytes on a TLS connection and reads until the server closes it. */
function exchange(r: TestListener, bytes: string | Uint8Array, alpn: string[] = ["http/1.1"]): Promise<string> {
  return new Promise((resolve) => {
    const socket = tls.connect({
      port: r.server.port,
      host: "localhost",
      ca: r.certificates.caPem,
      ALPNProtocols: alpn,
    });
    let text = "";
    socket.on("secureConnect", () => socket.write(bytes));
    socket.on("data", (chunk) => text += chunk.toString());
    socket.on("error", (error) => text += `<${error.message}>`);
    socket.on("close", () => resolve(text));
    socket.on("end", () => socket.end());
  });
}

/** Sends bytes without TLS, then closes. */
function sendWithoutTls(r: TestListener, bytes: string): Promise<void> {
  return new Promise((resolve) => {
    const socket = net.connect({ port: r.server.port, host: "127.0.0.1" }, () => socket.end(bytes));
    socket.on("error", () => {});
    socket.on("data", () => {});
    socket.on("close", () => resolve());
  });
}

Deno.test("serveHttps tolerates clients that do not use TLS or close immediately", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    for (const bytes of ["", "GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\xff\xff", "\x00".repeat(1000), "\x16\x03\x01"]) {
      await sendWithoutTls(r, bytes);
    }
    assert.equal(r.requests.length, 0);
  }));

Deno.test("serveHttps fails the handshake for an unsupported ALPN protocol", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    assert.match(await exchange(r, "hello", ["spdy/9"]), /NoApplicationProtocol|alert|ALPN|disconnected|ECONNRESET/i);
  }));

Deno.test("serveHttps closes only the connection that sends garbage over TLS", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const garbage = crypto.getRandomValues(new Uint8Array(5_000));
    await exchange(r, garbage);
    await exchange(r, "GET /x HTTP/9.9\r\n\r\n");
    await exchange(r, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + "\xff".repeat(500), ["h2"]);
    await exchange(r, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x04\x08\x00\x00\x00\x00\x00\x00\x00\x00\x00", ["h2"]);
    assert.equal(r.requests.length, 0);
  }));

Deno.test("serveHttps rejects oversized headers", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const huge = "x".repeat(2_000_000);
    const viaHttp1 = await exchange(
      r,
      `GET /x HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer alice-token\r\nBig: ${huge}\r\n\r\n`,
    );
    // The response can be lost if the server closes the connection while the client is still sending.
    assert.match(viaHttp1, /^(HTTP\/1.1 (431|400)|$)/);
    const session = r.h2();
    await assert.rejects(
      requestHttp2(session, { ":path": "/x", big: huge }).then((a) => {
        if (a.status === 200) throw new assert.AssertionError({ message: "the oversized header was accepted" });
        throw new Error(String(a.status));
      }),
      (e) => !(e instanceof assert.AssertionError),
    );
    assert.equal(r.requests.length, 0);
  }));

Deno.test("serveHttps does not pass a truncated body to the handler", async () => {
  let running = 0;
  const limiter = {
    async acquire() {
      running++;
      return () => void running--;
    },
  };
  await expectServerSurvives(startListener(ok, { limiter }), async (r) => {
    const socket = tls.connect({ port: r.server.port, host: "localhost", ca: r.certificates.caPem });
    socket.write("POST /x HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer alice-token\r\nContent-Length: 100\r\n\r\n{");
    await eventually(() => running === 1);
    socket.destroy();
    await eventually(() => running === 0);
    const stream = r.h2().request({ ":method": "POST", ":path": "/x", authorization: "Bearer alice-token" }, {
      endStream: false,
    });
    stream.on("error", () => {});
    stream.write("{");
    await eventually(() => running === 1);
    stream.close(8);
    await eventually(() => running === 0);
    assert.deepEqual(r.requests.map((q) => q.path), []);
  });
});

Deno.test("serveHttps releases the concurrency slot immediately when a client disconnects before its body is read", async () => {
  for (const protocol of ["HTTP/1.1", "HTTP/2"]) {
    const entered = Promise.withResolvers<void>();
    const released = Promise.withResolvers<void>();
    const rejected: number[] = [];
    const limiter = {
      async acquire(_user: unknown, method: string, _path: string, signal: AbortSignal) {
        if (method !== "POST") return () => {};
        const disconnected = new Promise((resolve) => signal.addEventListener("abort", resolve));
        entered.resolve();
        await disconnected;
        return released.resolve;
      },
    };
    const options = {
      limiter,
      onRejected: (_: unknown, { code }: { code: number }) => rejected.push(code),
    };
    await expectServerSurvives(startListener(ok, options), async (r) => {
      if (protocol === "HTTP/2") {
        const stream = r.h2().request({ ":method": "POST", ":path": "/x", authorization: "Bearer alice-token" }, {
          endStream: false,
        });
        stream.on("error", () => {});
        stream.write("{");
        await entered.promise;
        stream.close(8);
      } else {
        const socket = tls.connect({ port: r.server.port, host: "localhost", ca: r.certificates.caPem });
        socket.write("POST /x HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer alice-token\r\nContent-Length: 9\r\n\r\n{");
        await entered.promise;
        socket.destroy();
      }
      await released.promise;
      assert.deepEqual([rejected, r.requests], [[], []], protocol);
    });
  }
});

Deno.test("serveHttps responds to unusual request targets and methods", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const get = (target: string, more = "") =>
      exchange(
        r,
        `GET ${target} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer alice-token\r\nConnection: close\r\n${more}\r\n`,
      );
    assert.match(await get("*"), /^HTTP\/1.1 400/);
    assert.match(await get("http://evil/x"), /^HTTP\/1.1 400/);
    assert.match(await get("/%zz/../.."), /^HTTP\/1.1 200/);
    assert.match(await get("/x", "Content-Length: 3\r\nTransfer-Encoding: chunked\r\n"), /^HTTP\/1.1 400/);
    const odd = await requestHttp1(r, { method: "PROPFIND", path: "/x" });
    assert.equal(odd.status, 200);
  }));

Deno.test("serveHttps does not switch protocols on an Upgrade request", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const text = await exchange(
      r,
      "GET /x HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer alice-token\r\nConnection: Upgrade, close\r\nUpgrade: websocket\r\n\r\n",
    );
    assert.match(text, /^(HTTP\/1.1 (200|400|426|501)|$)/);
  }));

Deno.test("serveHttps keeps serving after 1,000 streams are opened and reset", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const session = r.h2();
    const closed: Promise<void>[] = [];
    for (let i = 0; i < 1_000; i++) {
      const stream = session.request({ ":path": "/x", authorization: "Bearer alice-token" });
      stream.on("error", () => {});
      closed.push(new Promise((resolve) => stream.on("close", () => resolve())));
      stream.close(8);
    }
    await Promise.all(closed);
  }));

Deno.test("serveHttps keeps serving after clients disconnect during large responses", () =>
  expectServerSurvives(startListener(() => json({ text: "x".repeat(5_000_000) })), async (r) => {
    for (let i = 0; i < 5; i++) {
      const session = r.h2();
      const stream = session.request({ ":path": "/x", authorization: "Bearer alice-token" });
      stream.on("error", () => {});
      await new Promise<void>((resolve) => stream.once("data", () => resolve()));
      session.destroy();
    }
  }));

Deno.test("serveHttps closes idle connections, open streams and partial requests after the grace period", async () => {
  let reached = () => {};
  const handling = new Promise<void>((resolve) => reached = resolve);
  const r = await startListener(() => {
    reached();
    return new Promise(() => {});
  });
  const session = r.h2();
  const hanging = session.request({ ":path": "/never", authorization: "Bearer alice-token" });
  hanging.on("error", () => {});
  await handling;
  const sockets = await Promise.all([1, 2].map((i) =>
    new Promise<tls.TLSSocket>((resolve) => {
      const socket = tls.connect({ port: r.server.port, host: "localhost", ca: r.certificates.caPem }, () => {
        if (i === 2) socket.write("POST /x HTTP/1.1\r\nHost: a\r\n");
        resolve(socket);
      });
      socket.on("error", () => {});
    })
  ));
  const raw = net.connect({ port: r.server.port, host: "127.0.0.1" });
  raw.on("error", () => {});
  await new Promise((resolve) => raw.on("connect", resolve));
  const disconnected = [...sockets, raw].map((socket) => new Promise((resolve) => socket.on("close", resolve)));
  const goaway = once(session, "goaway");
  const closed = r.server.close(200);
  await r.clock.advance(199);
  await goaway;
  assert.deepEqual([hanging.closed, r.requests[0]!.signal!.aborted], [false, false]);
  // The session gets as long again to send its buffered responses.
  await r.clock.advance(1 + 200);
  await Promise.all([closed, ...disconnected]);
  session.destroy();
});

Deno.test("serveHttps reuses an HTTP/1.1 connection after rejecting a request with a large unread body", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const size = 2_000_000;
    const text = await exchange(
      r,
      `POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: ${size}\r\n\r\n${"x".repeat(size)}` +
        "GET /x HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer alice-token\r\nConnection: close\r\n\r\n",
    );
    assert.deepEqual(text.match(/HTTP\/1.1 \d+/g), ["HTTP/1.1 401", "HTTP/1.1 200"]);
  }));

Deno.test("serveHttps responds and then closes the connection when it rejects a chunked or oversized body", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const chunks = `100000\r\n${"x".repeat(0x100000)}\r\n`.repeat(5) + "0\r\n\r\n";
    for (const token of ["", "Authorization: Bearer alice-token\r\n"]) {
      const text = await exchange(
        r,
        `POST /x HTTP/1.1\r\nHost: a\r\n${token}Transfer-Encoding: chunked\r\n\r\n${chunks}`,
      );
      assert.deepEqual(text.match(/HTTP\/1.1 \d+/g), [`HTTP/1.1 ${token ? 413 : 401}`]);
      assert.match(text, /connection: close/i);
    }
  }));

Deno.test("serveHttps does not let the bodies of rejected requests block an HTTP/2 connection", () =>
  expectServerSurvives(startListener(ok), async (r) => {
    const session = r.h2();
    const body = "x".repeat(200_000);
    const post = (token?: string) =>
      requestHttp2(session, { ":method": "POST", ":path": "/x", ...(token ? { authorization: token } : {}) }, body);
    for (let i = 0; i < 5; i++) assert.equal((await post("Bearer nobody")).status, 401);
    assert.equal((await post()).status, 200);
  }));
