/** Starts a TLS listener with a test handler and provides HTTP/1.1 and HTTP/2 clients for it. @module */
import { Buffer } from "node:buffer";
import http2 from "node:http2";
import https from "node:https";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import type { ApiHandler, ServerRequest, ServerResponse } from "../../../apiserver/generic/mod.ts";
import {
  certificateAuthenticator,
  type Certificates,
  generateCertificates,
  type HttpsOptions,
  type HttpsServer,
  parseTokens,
  serveHttps,
  tokenAuthenticator,
  unionAuthenticator,
} from "../../../apiserver/serving/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";

/** A response with its complete body. */
export interface TestResponse {
  status: number;
  headers: Record<string, string>;
  body: Buffer;
}

/** A running server. */
export interface TestListener extends AsyncDisposable {
  server: HttpsServer;
  clock: FakeClock;
  certificates: Certificates;
  /** The requests that reached the handler, in order. */
  requests: ServerRequest[];
  h2(clientOptions?: http2.SecureClientSessionOptions): http2.ClientHttp2Session;
  close(): Promise<void>;
}

let shared: Promise<Certificates> | undefined;

/** Starts a listener that accepts the tokens `alice-token` and `root-token`. Its timeouts run on a fake clock. */
export async function startListener(
  handle: (request: ServerRequest) => Promise<ServerResponse> | ServerResponse,
  { clock = new FakeClock(), ...options }: Partial<HttpsOptions> & { clock?: FakeClock } = {},
  certificates?: Certificates,
): Promise<TestListener> {
  const certs = certificates ?? await (shared ??= generateCertificates(["localhost", "127.0.0.1"], systemClock));
  const tokens = parseTokens(`alice-token,alice,1,"dev,ops"\nroot-token,root,2,system:masters`);
  const requests: ServerRequest[] = [];
  const handler: ApiHandler = {
    async handle(request) {
      requests.push(request);
      return handle(request);
    },
    close: () => Promise.resolve(),
  };
  const server = await serveHttps({
    handler,
    authenticator: unionAuthenticator([certificateAuthenticator(Date.now), tokenAuthenticator(() => tokens)]),
    server: certs.server,
    clientCaPem: certs.caPem,
    clock,
    ...options,
    limits: { handshakeMs: 300_000, ...options.limits },
  });
  const sessions = new Set<http2.ClientHttp2Session>();
  return {
    server,
    clock,
    certificates: certs,
    requests,
    h2(clientOptions = {}) {
      const session = http2.connect(server.url, { ca: certs.caPem, ...clientOptions });
      session.on("error", () => {});
      sessions.add(session);
      return session;
    },
    [Symbol.asyncDispose](this: TestListener) {
      return this.close();
    },
    async close() {
      for (const session of sessions) session.destroy();
      await Promise.all([server.close(0), clock.advance(0)]);
    },
  };
}

/** Sends a request on an HTTP/2 session. Rejects if the stream fails. */
export function requestHttp2(
  session: http2.ClientHttp2Session,
  headers: http2.OutgoingHttpHeaders,
  body?: string | Uint8Array,
): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ authorization: "Bearer alice-token", ...headers }, {
      endStream: body === undefined,
    });
    const chunks: Buffer[] = [];
    let head: http2.IncomingHttpHeaders = {};
    stream.on("response", (h) => head = h);
    stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    stream.on("error", reject);
    session.once("error", reject);
    stream.on("close", () => {
      const status = Number(head[":status"]);
      if (!status) return reject(new Error("The stream closed without a response"));
      resolve({ status, headers: head as Record<string, string>, body: Buffer.concat(chunks) });
    });
    if (body !== undefined) stream.end(body);
  });
}

/** Sends an HTTP/1.1 request on a new connection. */
export function requestHttp1(
  running: TestListener,
  clientOptions: https.RequestOptions,
  body?: string | Uint8Array,
): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const request = https.request({
      host: "localhost",
      port: running.server.port,
      ca: running.certificates.caPem,
      agent: false,
      ...clientOptions,
      headers: { authorization: "Bearer alice-token", ...clientOptions.headers as Record<string, string> },
    }, (message) => {
      const chunks: Buffer[] = [];
      message.on("data", (chunk: Buffer) => chunks.push(chunk));
      message.on("error", reject);
      message.on("end", () =>
        resolve({
          status: message.statusCode!,
          headers: message.headers as Record<string, string>,
          body: Buffer.concat(chunks),
        }));
    });
    request.on("error", reject);
    request.end(body);
  });
}

/** Builds a JSON response for a test handler. */
export function json(value: unknown, status = 200): ServerResponse {
  return { status, headers: { "content-type": "application/json" }, body: JSON.stringify(value) };
}

/** Runs a test against a listener and closes the listener afterward. */
export async function withListener(
  starting: Promise<TestListener>,
  run: (listener: TestListener) => Promise<void>,
): Promise<void> {
  await using listener = await starting;
  await run(listener);
}
