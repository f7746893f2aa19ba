/** The network transport. It prefers HTTP/2 and falls back to HTTP/1.1. @module */
import type { ConnectOptions } from "../../../base/net/mod.ts";
import { type Clock, systemClock } from "../../../base/runtime/mod.ts";
import { type Transport, TransportError, type TransportRequest, type TransportResponse } from "../contract.ts";
import { type ClientIdentity, ConnectionPool } from "./http_pool.ts";
import { Http1Agent } from "./http1.ts";
import { isLostConnection, wasNotProcessed } from "./http_errors.ts";
import { discardBody } from "./response.ts";

/** A client certificate, an Authorization header or both. A request with neither is anonymous. */
export interface Credential extends ClientIdentity {
  /** Value of the Authorization header. */
  authorization?: string;
}

/** Provides credentials. `get` is called before every request, so implementations should cache. */
export interface CredentialSource {
  get(signal?: AbortSignal): Promise<Credential>;
  /** Discards cached credentials after a 401. Returns true if the next `get` may return different ones. */
  invalidate(): boolean;
  /** Cancels any credential lookup that is in progress. */
  close?(): void;
}

export interface HttpTransportOptions {
  /** Base URL, `https:` or `http:`, with an optional path prefix. */
  server: string;
  /** How to reach the server and verify its certificate. */
  tls?: Pick<ConnectOptions, "ca" | "insecure" | "serverName" | "proxy" | "env">;
  credentials?: CredentialSource;
  /** Headers with lowercase names to send with every request, such as a kubeconfig's impersonation headers. */
  headers?: Record<string, string | string[]>;
  /** Timeout for opening a connection. @default 10_000 */
  connectTimeoutMs?: number;
  /** Interval between pings on an HTTP/2 connection. @default 30_000 */
  pingIntervalMs?: number;
  /** Time after which an unacknowledged ping closes the connection. @default 15_000 */
  pingTimeoutMs?: number;
  clock?: Clock;
}

/** Creates a transport that connects on the first request. @throws TypeError if `server` is invalid. */
export function httpTransport(options: HttpTransportOptions): Transport {
  const base = parseServer(options.server);
  const server = `${base.protocol}//${base.host}`;
  const prefix = base.pathname.replace(/\/+$/, "");
  const clock = options.clock ?? systemClock;
  const settings = { ...options.tls, connectTimeoutMs: options.connectTimeoutMs ?? 10_000, clock };
  const http1 = new Http1Agent(base, settings);
  const pool = new ConnectionPool(base, settings, {
    pingIntervalMs: options.pingIntervalMs ?? 30_000,
    pingTimeoutMs: options.pingTimeoutMs ?? 15_000,
    clock,
  });
  let closed = false;

  async function sendOnce(request: TransportRequest, path: string): Promise<TransportResponse> {
    const credential = await options.credentials?.get(request.signal) ?? {};
    request.signal?.throwIfAborted();
    const headers = {
      ...(request.headers?.["impersonate-user"] ? withoutImpersonation(options.headers) : options.headers),
      ...(credential.authorization ? { authorization: credential.authorization } : {}),
      ...request.headers,
    };
    const full = { ...request, path, headers };
    if (base.protocol === "http:") return await http1.request(full, {});
    const connection = await pool.acquire(credential, request.signal, request.isolated);
    if (connection !== "http/1.1") return await connection.request(full);
    try {
      return await http1.request(full, credential);
    } catch (error) {
      // The server may support HTTP/2 after a restart.
      if (isLostConnection(error)) pool.forgetProtocol();
      throw error;
    }
  }

  return {
    server,
    async request(request) {
      const path = prefix + request.path;
      for (let attempt = 0;; attempt++) {
        if (closed) throw new TransportError(`Cannot reach ${server}: the connection was closed by Convoy`);
        try {
          const response = await sendOnce(request, path);
          if (response.status !== 401 || attempt > 0 || !options.credentials?.invalidate()) return response;
          await discardBody(response);
        } catch (error) {
          if (request.signal?.aborted) throw request.signal.reason;
          // Retry once if the server did not process the request, or if a read lost its connection.
          const retryable = wasNotProcessed(error) || (request.method === "GET" && isLostConnection(error));
          if (attempt > 0 || closed || !retryable) throw transportError(server, error);
        }
      }
    },
    close() {
      closed = true;
      options.credentials?.close?.();
      pool.close();
      http1.close();
    },
  };
}

/** Removes the default impersonation headers, so that their groups do not apply to a user impersonated per request. */
function withoutImpersonation(headers: HttpTransportOptions["headers"] = {}): NonNullable<typeof headers> {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !name.startsWith("impersonate-")));
}

function parseServer(server: string): URL {
  if (!URL.canParse(server)) throw new TypeError("Cannot connect: the server address is not a URL");
  const url = new URL(server);
  if (url.protocol !== "https:" && url.protocol !== "http:") {
    throw new TypeError(`Cannot connect to ${url.host}: the address must start with https:// or http://`);
  }
  if (url.username || url.password) {
    throw new TypeError(`Cannot connect to ${url.host}: a user or password in the address is not allowed`);
  }
  return url;
}

function transportError(server: string, error: unknown): Error {
  if (error instanceof TransportError) return error;
  const cause = error instanceof Error ? error.message || error.name : String(error);
  return new TransportError(`Cannot reach ${server}: ${cause}`, { cause: error });
}
