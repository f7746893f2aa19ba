/** A proxy in front of `git http-backend` that adds TLS, request interception and fault injection. @module */
import { request as send } from "node:http";
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";

/** Intercepts a request. Returns true if it has handled the request, which is then not forwarded. */
export type Interceptor = (request: IncomingMessage, response: ServerResponse) => boolean;

export interface ProxyOptions {
  before?: Interceptor;
  /** Stops sending after this many response bytes and leaves the connection open. */
  stallAfter?: number;
  /** Closes the connection after this many response bytes. */
  cutAfter?: number;
  /** Transforms each chunk of a response, given its byte offset. */
  change?: (chunk: Uint8Array, at: number) => Uint8Array;
  tls?: { key: string; cert: string; ca?: string; requestCert?: boolean; rejectUnauthorized?: boolean };
}

/** A running proxy. */
export interface Proxy {
  url: string;
  port: number;
  /** Total response bytes received from the backend. */
  readonly bytes: number;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts a proxy on a free loopback port. */
export async function startProxy(target: string, options: ProxyOptions = {}): Promise<Proxy> {
  let passed = 0;
  const listener: RequestListener = (request, response) => {
    if (options.before?.(request, response)) return;
    const upstream = send(
      target + request.url,
      { method: request.method ?? "GET", headers: request.headers },
      (upstreamResponse) => {
        response.writeHead(upstreamResponse.statusCode ?? 500, upstreamResponse.headers);
        let bytes = 0;
        upstreamResponse.on("data", (chunk: Uint8Array) => {
          const sent = options.change?.(chunk, bytes) ?? chunk;
          bytes += chunk.length;
          passed += chunk.length;
          if (options.cutAfter !== undefined && bytes > options.cutAfter) response.destroy();
          else if (options.stallAfter === undefined || bytes <= options.stallAfter) response.write(sent);
        });
        upstreamResponse.on("end", () => {
          if (options.stallAfter === undefined || bytes <= options.stallAfter) response.end();
        });
      },
    );
    upstream.on("error", () => response.destroy());
    request.pipe(upstream);
  };
  const server = options.tls ? createTlsServer(options.tls, listener) : createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `${options.tls ? "https" : "http"}://127.0.0.1:${port}`,
    port,
    get bytes() {
      return passed;
    },
    [Symbol.asyncDispose]: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
