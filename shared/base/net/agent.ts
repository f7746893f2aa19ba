/** Pools HTTP/1.1 connections to one origin. @module */
import { Buffer } from "node:buffer";
import http from "node:http";
import type { Duplex } from "node:stream";
import { socketAddress } from "./address.ts";
import { type ConnectOptions, isForwarded, openSocket } from "./connect.ts";

/** The default of 16 KiB is too small for the cookies and security policies that some gateways add. */
const MAX_HEADER_BYTES = 2 ** 20;

export class ConnectionAgent extends http.Agent {
  readonly #origin: URL;
  readonly #settings: ConnectOptions;
  readonly #closed = new AbortController();

  constructor(origin: URL, settings: ConnectOptions) {
    super({ keepAlive: true });
    this.#origin = origin;
    this.#settings = settings;
  }

  /** Starts a request. `path` includes the query. The caller must handle its events and end it. */
  request(method: string, path: string, headers: http.OutgoingHttpHeaders): http.ClientRequest {
    const origin = this.#origin;
    const { proxy } = this.#settings;
    headers = { ...headers, host: origin.host };
    if (proxy && isForwarded(origin, proxy)) {
      path = origin.origin + path;
      Object.assign(headers, buildProxyHeaders(proxy));
    }
    return http.request({
      ...socketAddress(origin),
      method,
      path,
      headers,
      agent: this,
      maxHeaderSize: MAX_HEADER_BYTES,
    });
  }

  override createConnection(_options: unknown, callback?: (error: Error | null, socket: Duplex) => void): Duplex {
    openSocket(this.#origin, this.#settings, this.#closed.signal).then(
      (socket) => callback!(null, socket),
      (error) => callback!(error, undefined as never),
    );
    // Without a return value, the agent waits for the callback.
    return undefined as never;
  }

  /** Closes all connections, including those that are being opened. */
  override destroy(): void {
    this.#closed.abort(new Error("the connection was closed by Convoy"));
    super.destroy();
  }
}

/** The agent for a library that calls `request` of `node:http` or `node:https` itself. */
export class LibraryAgent extends ConnectionAgent {
  constructor(private readonly url: URL, private readonly settings: ConnectOptions) {
    super(url, settings);
    Object.assign(this, { protocol: url.protocol, defaultPort: url.protocol === "https:" ? 443 : 80 });
  }

  /** The runtime calls this for each request, before it writes the headers. */
  addRequest(request: http.ClientRequest, options: http.RequestOptions): void {
    const { proxy } = this.settings;
    if (proxy && isForwarded(this.url, proxy)) {
      request.path = this.url.origin + request.path;
      for (const [name, value] of Object.entries(buildProxyHeaders(proxy))) request.setHeader(name, value);
    }
    // The type declarations omit the inherited method.
    (http.Agent.prototype as LibraryAgent).addRequest.call(this, request, options);
  }
}

function buildProxyHeaders({ username, password }: URL): Record<string, string> {
  if (!username && !password) return {};
  const login = decodeURIComponent(`${username}:${password}`);
  return { "proxy-authorization": `Basic ${Buffer.from(login).toString("base64")}` };
}
