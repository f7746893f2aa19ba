import assert from "node:assert/strict";
import http from "node:http";
import http2 from "node:http2";
import https from "node:https";
import net, { type AddressInfo } from "node:net";
import tls from "node:tls";
import { createTestCa, eventually } from "../../../../tests/support/base/mod.ts";
import { systemClock } from "../../../base/runtime/mod.ts";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { startProxy } from "../../../../tests/support/base/proxies.ts";
import {
  createKubeClient,
  type Credential,
  httpTransport,
  type HttpTransportOptions,
  StatusError,
  TransportError,
} from "../mod.ts";

const authority = await createTestCa();
const serverCert = await authority.server("127.0.0.1", "api.example");
const alice = await authority.client("alice", ["ops", "dev"]);

type Handler = (request: http.IncomingMessage, response: http.ServerResponse, body: string) => void;

interface TestServer extends AsyncDisposable {
  url: string;
  port: number;
  sessions: Set<http2.ServerHttp2Session>;
}

async function serve(
  kind: "h2" | "h1" | "http",
  handler: Handler,
  options: { maxStreams?: number; requiresCertificate?: boolean } = {},
): Promise<TestServer> {
  const sessions = new Set<http2.ServerHttp2Session>();
  const sockets = new Set<net.Socket>();
  const onRequest = (request: http.IncomingMessage, response: http.ServerResponse) => {
    let body = "";
    request.setEncoding("utf8");
    request.on("data", (chunk) => body += chunk);
    request.on("end", () => handler(request, response, body));
  };
  const tls = {
    ...serverCert,
    ca: authority.ca,
    requestCert: true,
    rejectUnauthorized: options.requiresCertificate ?? false,
  };
  const server = kind === "http"
    ? http.createServer(onRequest)
    : kind === "h1"
    ? https.createServer(tls, onRequest)
    : http2.createSecureServer({
      ...tls,
      allowHTTP1: true,
      settings: { maxConcurrentStreams: options.maxStreams ?? 250 },
    }, onRequest as never);
  server.on("connection", (socket: net.Socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
    socket.on("error", () => {});
  });
  server.on("session", (session: http2.ServerHttp2Session) => {
    sessions.add(session);
    session.on("close", () => sessions.delete(session));
    session.on("error", () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `${kind === "http" ? "http" : "https"}://127.0.0.1:${port}`,
    port,
    sessions,
    async [Symbol.asyncDispose]() {
      for (const session of sessions) session.destroy();
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

const echo: Handler = (request, response, body) => {
  const peer = (request.socket as unknown as { getPeerCertificate?: () => { subject?: { CN?: string } } })
    .getPeerCertificate?.();
  response.writeHead(200, { "content-type": "application/json" });
  response.end(JSON.stringify({
    version: request.httpVersion,
    method: request.method,
    url: request.url,
    user: peer?.subject?.CN,
    authorization: request.headers.authorization,
    groups: request.headers["impersonate-group"],
    body,
  }));
};

function connect(url: string, options: Partial<HttpTransportOptions> = {}) {
  return httpTransport({ server: url, tls: { ca: authority.ca }, clock: new FakeClock(), ...options });
}

const staticCredentials = (credential: Credential) => ({
  get: () => Promise.resolve(credential),
  invalidate: () => false,
});

for (const kind of ["h2", "h1", "http"] as const) {
  Deno.test(`httpTransport() over ${kind} treats a response without a body as complete`, async () => {
    await using server = await serve(kind, (_request, response) => void response.writeHead(200).end());
    const transport = connect(server.url);
    const response = await transport.request({ method: "GET", path: "/x" });
    assert.deepEqual([response.status, await response.text()], [200, ""]);
    transport.close();
  });

  Deno.test(`httpTransport() over ${kind} sends method, prefix, headers, body and identity`, async () => {
    await using server = await serve(kind, echo);
    const transport = connect(server.url + "/prefix/", {
      credentials: staticCredentials({ ...alice, authorization: "Bearer t" }),
    });
    const response = await transport.request({
      method: "PATCH",
      path: "/api/v1/x?y=%20z",
      headers: { "content-type": "application/json", "impersonate-group": ["a", "b"] },
      body: '{"ä":1}',
    });
    const got = JSON.parse(await response.text());
    transport.close();
    assert.deepEqual(got, {
      version: kind === "h2" ? "2.0" : "1.1",
      method: "PATCH",
      url: "/prefix/api/v1/x?y=%20z",
      ...(kind === "http" ? {} : { user: "alice" }),
      authorization: "Bearer t",
      groups: "a, b",
      body: '{"ä":1}',
    });
  });

  Deno.test(`httpTransport() over ${kind} streams lines until the server ends the response or the reader stops`, async () => {
    let closed = 0;
    let sendRest = () => {};
    await using server = await serve(kind, (request, response) => {
      response.on("close", () => closed++);
      response.writeHead(200);
      response.write('{"a":"ü"}\n{"b"');
      sendRest = () => {
        response.write(":2}\n");
        if (request.url === "/ends") response.end();
      };
    });
    const transport = connect(server.url);
    const lines: string[] = [];
    for await (const line of (await transport.request({ method: "GET", path: "/ends" })).lines()) {
      if (lines.push(line) === 1) sendRest();
    }
    assert.deepEqual(lines, ['{"a":"ü"}', '{"b":2}']);
    for await (const line of (await transport.request({ method: "GET", path: "/stays" })).lines()) {
      assert.equal(line, '{"a":"ü"}');
      break;
    }
    await eventually(() => closed === 2, { on: "the server to see both streams closed" });
    transport.close();
  });

  Deno.test(`httpTransport() over ${kind} throws when the connection is lost during a stream`, async () => {
    const server = await serve(kind, (_request, response) => {
      response.writeHead(200);
      response.write("one\n");
    });
    const transport = connect(server.url);
    const response = await transport.request({ method: "GET", path: "/" });
    await assert.rejects(async () => {
      for await (const line of response.lines()) {
        assert.equal(line, "one");
        await server[Symbol.asyncDispose]();
      }
    });
    transport.close();
  });

  Deno.test(`createKubeClient() over ${kind} distinguishes a truncated response from an abort`, async () => {
    const abort = new AbortController();
    const server = await serve(kind, (request, response) => {
      response.writeHead(200, { "content-type": "application/json", "content-length": "100" });
      response.write('{"half":', () => {
        if (request.method === "DELETE") abort.abort(new Error("enough"));
      });
    });
    const transport = connect(server.url);
    const client = createKubeClient({
      async request(request) {
        const response = await transport.request(request);
        if (request.method === "POST") void server[Symbol.asyncDispose]();
        return response;
      },
      close: () => transport.close(),
    });
    await assert.rejects(client.raw({ method: "DELETE", path: "/x", signal: abort.signal }), /enough/);
    await assert.rejects(
      client.raw({ method: "POST", path: "/x", body: {} }),
      (error) => error instanceof TransportError && /Cannot POST \/x: the response was truncated/.test(error.message),
    );
    client.close();
  });

  Deno.test(`httpTransport() over ${kind}: abort ends a request that hangs`, async () => {
    const abort = new AbortController();
    await using server = await serve(kind, () => abort.abort(new Error("enough")));
    const transport = connect(server.url);
    const request = transport.request({ method: "GET", path: "/", signal: abort.signal });
    await assert.rejects(request, /enough/);
    transport.close();
  });
}

Deno.test("httpTransport() opens a second connection only when the server's stream limit is reached", async () => {
  let closed = 0;
  await using server = await serve("h2", (_request, response) => {
    response.on("close", () => closed++);
    response.writeHead(200);
    response.write("x\n");
  }, { maxStreams: 3 });
  const transport = connect(server.url);
  const responses = await Promise.all(
    Array.from({ length: 3 }, () => transport.request({ method: "GET", path: "/" })),
  );
  assert.equal(server.sessions.size, 1);
  responses.push(await transport.request({ method: "GET", path: "/" }));
  assert.equal(server.sessions.size, 2);
  // A released stream slot is reused.
  for await (const _ of responses[0]!.lines()) break;
  await eventually(() => closed === 1, { on: "the stream to be closed" });
  responses.push(await transport.request({ method: "GET", path: "/" }));
  assert.equal(server.sessions.size, 2);
  transport.close();
});

for (const kind of ["h2", "h1"] as const) {
  // In TLS 1.3, the server's refusal arrives after the client has finished its handshake and started to write.
  Deno.test(`httpTransport() over ${kind} fails at once if the server refuses the client's certificate`, async () => {
    await using server = await serve(kind, echo, { requiresCertificate: true });
    const stranger = connect(server.url);
    await assert.rejects(stranger.request({ method: "GET", path: "/" }), TransportError);
    stranger.close();
    const known = connect(server.url, { credentials: staticCredentials(alice) });
    assert.equal(JSON.parse(await (await known.request({ method: "GET", path: "/" })).text()).user, "alice");
    known.close();
  });
}

Deno.test("httpTransport() gives up on a server that sends GOAWAY with its first frames", async () => {
  const frames = Uint8Array.fromHex("000000040000000000" + "000008070000000000" + "0000000000000000");
  let connections = 0;
  const server = tls.createServer({ ...serverCert, ALPNProtocols: ["h2"] }, (socket) => {
    if (++connections > 10) server.close();
    socket.on("error", () => {}).resume().end(frames);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const transport = connect(`https://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await assert.rejects(transport.request({ method: "POST", path: "/" }), TransportError);
  transport.close();
  server.close();
  assert.ok(connections <= 2, `${connections} connections`);
});

Deno.test("httpTransport() reconnects after a server restart", async () => {
  const first = await serve("h2", echo);
  const transport = connect(first.url);
  await (await transport.request({ method: "GET", path: "/1" })).text();
  await first[Symbol.asyncDispose]();
  await assert.rejects(transport.request({ method: "GET", path: "/2" }), TransportError);
  // Restart the server on the same port.
  const server = http2.createSecureServer({ ...serverCert, allowHTTP1: true }, echo as never);
  await new Promise<void>((resolve) => server.listen(first.port, "127.0.0.1", resolve));
  assert.equal((await transport.request({ method: "GET", path: "/3" })).status, 200);
  transport.close();
  await new Promise((resolve) => server.close(resolve));
});

Deno.test("httpTransport() detects a dead peer with pings", async () => {
  await using server = await serve("h2", (_request, response) => {
    response.writeHead(200);
    response.write("one\n");
  });
  // The relay can drop all traffic while keeping the connection open.
  let silent = false;
  const sockets: net.Socket[] = [];
  const relay = net.createServer((from) => {
    const to = net.connect(server.port, "127.0.0.1");
    sockets.push(from, to);
    from.on("data", (d) => void (silent || to.write(d)));
    to.on("data", (d) => void (silent || from.write(d)));
    for (const s of [from, to]) s.on("error", () => {});
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  const { port } = relay.address() as AddressInfo;
  const clock = new FakeClock();
  const transport = connect(`https://127.0.0.1:${port}`, { clock, pingIntervalMs: 30, pingTimeoutMs: 60 });
  const response = await transport.request({ method: "GET", path: "/" });
  await assert.rejects(async () => {
    for await (const _ of response.lines()) {
      silent = true;
      await clock.advance(30 + 60);
    }
  }, /no response to a ping/);
  transport.close();
  for (const socket of sockets) socket.destroy();
  await new Promise((resolve) => relay.close(resolve));
});

Deno.test("httpTransport() does not count a pause of its own process against a ping", async () => {
  await using server = await serve("h2", (_request, response) => void response.end());
  const timers = new Set<() => void>();
  const clock = {
    ...systemClock,
    after: (_: number, run: () => void) => (timers.add(run), () => void timers.delete(run)),
  };
  const transport = connect(server.url, { clock });
  const send = async () => await (await transport.request({ method: "GET", path: "/" })).text();
  await send();
  const [session] = server.sessions;
  // Fire all timers twice without yielding, as after a pause of the process. The first round sends the ping, and the
  // second fires its timeout before the acknowledgement can be read.
  for (let round = 0; round < 2; round++) for (const run of [...timers]) timers.delete(run) && run();
  await send();
  assert.deepEqual([...server.sessions].map((open) => open === session), [true]);
  transport.close();
});

Deno.test("httpTransport() stays connected while pings are acknowledged", async () => {
  const pinged = Promise.withResolvers<void>();
  await using server = await serve("h2", (request, response) => {
    response.writeHead(200);
    if (request.url !== "/stream") return void response.end();
    response.write("one\n");
    pinged.promise.then(() => response.end("two\n"));
  });
  const clock = new FakeClock();
  const transport = connect(server.url, { clock, pingIntervalMs: 10, pingTimeoutMs: 100 });
  const stream = await transport.request({ method: "GET", path: "/stream" });
  const [session] = server.sessions;
  let pings = 0;
  session!.on("ping", () => pings++);
  for (let i = 0; i < 12; i++) {
    await clock.advance(10);
    // The acknowledgement arrives before the response to a later request.
    await (await transport.request({ method: "GET", path: "/" })).text();
  }
  pinged.resolve();
  assert.deepEqual(await Array.fromAsync(stream.lines()), ["one", "two"]);
  assert.equal(pings, 12);
  assert.deepEqual([...server.sessions].map((open) => open === session), [true]);
  transport.close();
});

Deno.test("httpTransport() verifies the CA and the server name unless insecure is set", async () => {
  await using server = await serve("h2", echo);
  const get = async (options: Partial<HttpTransportOptions>) => {
    const transport = connect(server.url, options);
    try {
      return (await transport.request({ method: "GET", path: "/" })).status;
    } finally {
      transport.close();
    }
  };
  assert.equal(await get({}), 200);
  assert.equal(await get({ tls: { ca: authority.ca, serverName: "api.example" } }), 200);
  await assert.rejects(get({ tls: { ca: authority.ca, serverName: "other.example" } }), TransportError);
  const otherCa = await createTestCa();
  await assert.rejects(get({ tls: { ca: otherCa.ca } }), TransportError);
  assert.equal(await get({ tls: { insecure: true } }), 200);
});

for (const scheme of ["http", "https", "socks5"] as const) {
  Deno.test(`httpTransport() connects through a ${scheme}:// proxy and still verifies the server`, async () => {
    await using proxy = await startProxy(scheme, { login: "me:s3cr3t pass", tls: serverCert });
    const get = async (url: string, proxyUrl: string, serverName = "api.example") => {
      const transport = connect(url, { tls: { ca: authority.ca, serverName, proxy: new URL(proxyUrl) } });
      try {
        return JSON.parse(await (await transport.request({ method: "GET", path: "/x" })).text()).version;
      } finally {
        transport.close();
      }
    };
    for (const kind of ["h2", "h1", "http"] as const) {
      await using server = await serve(kind, echo);
      assert.equal(await get(server.url, proxy.url), kind === "h2" ? "2.0" : "1.1");
      assert(proxy.targets.at(-1)!.includes(`127.0.0.1:${server.port}`));
      if (kind === "http") continue;
      await assert.rejects(get(server.url, proxy.url, "other.example"), TransportError);
      await assert.rejects(get(server.url, proxy.url.replace("me:", "you:")), (error: Error) => {
        assert.match(error.message, /the proxy 127\.0\.0\.1:\d+ cannot be used: .*(407|Authentication failed)/);
        return !error.message.includes("s3cr3t");
      });
    }
  });
}

Deno.test("httpTransport() skips a malformed CA certificate", async () => {
  await using server = await serve("h2", echo);
  const ca = `${authority.ca}\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n`;
  const transport = connect(server.url, { tls: { ca } });
  assert.equal((await transport.request({ method: "GET", path: "/" })).status, 200);
  transport.close();
});

Deno.test("httpTransport() refreshes the credentials and retries once after a 401", async () => {
  let calls = 0;
  await using server = await serve("h2", (request, response) => {
    calls++;
    response.writeHead(request.headers.authorization === "Bearer new" ? 200 : 401);
    response.end("{}");
  });
  let token = "old";
  const transport = connect(server.url, {
    credentials: {
      get: () => Promise.resolve({ authorization: `Bearer ${token}` }),
      invalidate() {
        token = "new";
        return true;
      },
    },
  });
  assert.equal((await transport.request({ method: "GET", path: "/" })).status, 200);
  assert.equal(calls, 2);
  transport.close();
});

Deno.test("httpTransport() errors include the server address but no credentials", async () => {
  const transport = httpTransport({
    server: "https://127.0.0.1:1",
    credentials: staticCredentials({ authorization: "Bearer s3cr3t" }),
  });
  await assert.rejects(transport.request({ method: "GET", path: "/x" }), (error: Error) => {
    assert(error instanceof TransportError);
    assert.match(error.message, /^Cannot reach https:\/\/127\.0\.0\.1:1: /);
    assert.doesNotMatch(error.message + String(error.cause), /s3cr3t/);
    return true;
  });
  transport.close();
  assert.throws(() => httpTransport({ server: "https://u:p4ss@host" }), (error: Error) => !/p4ss/.test(error.message));
});

Deno.test("createKubeClient() distinguishes an unavailable extension server from a proxy's 503", async () => {
  let headers: Record<string, string> = { "content-type": "text/plain", "audit-id": "ffd0a0e4" };
  await using server = await serve("h2", (_request, response) => {
    response.writeHead(503, headers);
    response.end("service unavailable\n");
  });
  const client = createKubeClient(connect(server.url));
  const causes = async () => {
    const error = await client.raw({ method: "GET", path: "/apis/x.example/v1/things" }).catch((e) => e);
    assert(error instanceof StatusError && error.code === 503);
    return error.status.details?.causes?.map((c) => c.reason);
  };
  assert.equal(await causes(), undefined);
  headers = { "content-type": "text/plain" };
  assert.deepEqual(await causes(), ["UnexpectedServerResponse"]);
  client.close();
});

Deno.test("createKubeClient() distinguishes a plain-text error page from a Status", async () => {
  await using server = await serve("h2", (_request, response) => {
    response.writeHead(404, { "content-type": "text/plain" });
    response.end("404 page not found\n");
  });
  const client = createKubeClient(connect(server.url));
  await assert.rejects(client.raw({ method: "GET", path: "/apis/x/v1" }), (error: unknown) => {
    assert(error instanceof TransportError);
    assert.match(error.message, /returned 404 without a Status/);
    return true;
  });
  client.close();
});
