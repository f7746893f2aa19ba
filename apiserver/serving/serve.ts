/** Serves an API handler over TLS with HTTP/1.1 and HTTP/2, and authenticates each request. @module */
import { createSecureServer } from "node:http2";
import { failure, StatusError } from "../../shared/kube/client/mod.ts";
import {
  type Clock,
  guardHttp2Sessions,
  type Logger,
  silentLogger,
  startListening,
  systemClock,
} from "../../shared/base/runtime/mod.ts";
import {
  type Authorizer,
  badRequest,
  isTrue,
  type ServerResponse,
  StreamInterrupted,
  type UserInfo,
} from "../generic/mod.ts";
import { ANONYMOUS } from "./authenticate.ts";
import { Connections, getPeer } from "./connections.ts";
import {
  ClientDisconnected,
  decodeHeader,
  discardRequestBody,
  type Incoming,
  MAX_BODY,
  type Outgoing,
  readHeaders,
  readRequestBody,
  toStatusResponse,
  writeBuffered,
  writeStream,
} from "./exchange.ts";
import { acceptJson, toJson, toProtobuf } from "./transcode.ts";
import { impersonate } from "./impersonate.ts";
import type { KeyPair } from "./issue.ts";
import type { HttpsLimits, HttpsOptions, RejectedRequest } from "./options.ts";

export interface HttpsServer {
  hostname: string;
  port: number;
  /** The base URL, in the form `https://HOST:PORT`. */
  url: string;
  /** Replaces the serving certificate and optionally the client CA. Trusted connections are not affected. */
  renew(server: KeyPair, clientCaPem?: string): void;
  /** Ends watches, waits up to `graceMs` for other requests, then closes the connections but not the handler. */
  close(graceMs?: number): Promise<void>;
}

const DEFAULT_LIMITS: HttpsLimits = {
  body: MAX_BODY,
  handshakeMs: 10_000,
  bodyMs: 30_000,
  handlerMs: 60_000,
  stallMs: 60_000,
  streams: 1_000,
};

/** Limits how much of an unread request body is discarded, and for how long. */
const DISCARD_LIMITS = { bytes: 16 * 1024 * 1024, ms: 5_000 };

/**
 * Maximum total size of the request headers, as in kube-apiserver. On HTTP/2, nghttp2 also limits each compressed field
 * to 64 KiB.
 */
const MAX_HEADER_BYTES = 2 ** 20;

export function isHealthOrVersion(path: string): boolean {
  return path === "/version" || /^\/(healthz|livez|readyz)(\/|$)/.test(path);
}

/** Starts the listener. @throws Error if the address cannot be bound. */
export async function serveHttps(options: HttpsOptions): Promise<HttpsServer> {
  const hostname = options.hostname ?? "127.0.0.1";
  const pipeline = new RequestPipeline(options);
  let clientCa = options.clientCaPem;
  guardHttp2Sessions();
  const server = createSecureServer(
    {
      allowHTTP1: true,
      key: options.server.keyPem,
      cert: options.server.certPem,
      ca: [options.clientCaPem],
      requestCert: true,
      // An untrusted client certificate results in a 401 response instead of a failed handshake.
      rejectUnauthorized: false,
      handshakeTimeout: pipeline.limits.handshakeMs,
      ...protocolLimits(pipeline.limits.streams),
    },
    (request, response) =>
      void pipeline.handle(request, request.httpVersionMajor < 2 ? response as unknown as Outgoing : response.stream),
  );
  const connections = pipeline.connections = new Connections(
    server,
    pipeline.logger,
    pipeline.clock,
    pipeline.limits.bodyMs,
  );
  const { port } = await startListening(server, hostname, options.port ?? 0);
  server.on("error", (error) => pipeline.logger.error("The API server's listening socket failed", error));
  const host = hostname.includes(":") ? `[${hostname}]` : hostname;
  return {
    hostname,
    port,
    url: `https://${host}:${port}`,
    renew({ certPem, keyPem }, ca) {
      if (ca !== undefined && ca !== clientCa) connections.closeUntrusted();
      if (ca !== undefined) clientCa = ca;
      server.setSecureContext({ cert: certPem, key: keyPem, ca: [clientCa] });
    },
    async close(graceMs = 5_000) {
      pipeline.stop();
      await connections.close(graceMs);
    },
  };
}

/** Returns the runtime's protocol limits, raised where the defaults would reject a busy Kubernetes client. */
function protocolLimits(maxConcurrentStreams: number) {
  return {
    http1Options: { maxHeaderSize: MAX_HEADER_BYTES },
    settings: { maxConcurrentStreams, maxHeaderListSize: MAX_HEADER_BYTES, initialWindowSize: 256 * 1024 },
    // An impersonating client sends one header per group.
    maxHeaderListPairs: 2_000,
    // Strict validation silently drops a padded Impersonate-User header, so the request would run as the impersonator.
    strictFieldWhitespaceValidation: false,
    // The unit is megabytes. The value leaves room for one buffered chunk on each of 1,000 streams.
    maxSessionMemory: 256,
    // Clients stop a watch by resetting its stream, so many resets in a short time are normal.
    streamResetBurst: 3_000,
    streamResetRate: 300,
  };
}

/** Authenticates and admits each request, passes it to the handler and writes the response. */
export class RequestPipeline {
  readonly limits: HttpsLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly #streams = new Set<AbortController>();
  #stopping = false;
  connections: Connections | undefined;

  constructor(readonly options: Omit<HttpsOptions, "server" | "clientCaPem">) {
    this.limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.clock = options.clock ?? systemClock;
    this.logger = options.logger ?? silentLogger;
  }

  /** Ends all watches and makes new requests fail with 503. */
  stop(): void {
    this.#stopping = true;
    for (const stream of this.#streams) stream.abort();
  }

  /** Serves one request. It never throws, because every failure becomes an error response or aborts the response. */
  async handle(request: Incoming, response: Outgoing): Promise<void> {
    const end = this.connections?.trackRequest(request);
    const abort = new AbortController();
    const slot = { release: () => {} };
    const onClose = () => abort.abort();
    response.on("close", onClose);
    response.on("error", onClose);
    request.on("error", onClose);
    try {
      const accept = acceptJson(request.headers["accept"]?.toString(), request.url ?? "");
      const json = await this.#dispatch(request, abort, slot, accept);
      const result = accept === undefined ? json : toProtobuf(json);
      if (response.destroyed) return;
      const { body } = result;
      if (typeof body === "string" || body instanceof Uint8Array) {
        // The handler has finished, so there is nothing left to abort.
        response.off("close", onClose);
        const acceptEncoding = request.headers["accept-encoding"]?.toString();
        if (result.status === 413 || result.status === 408 || this.#stopping) this.#closeAfterResponse(response);
        await this.#discardUnreadBody(request, response);
        await writeBuffered(response, { ...result, body }, {
          acceptEncoding,
          head: request.method === "HEAD",
          stallMs: this.limits.stallMs,
          clock: this.clock,
        });
      } else {
        await this.#streamResponse(response, { ...result, body }, abort);
      }
    } catch (error) {
      const isExpected = error instanceof ClientDisconnected || error instanceof StreamInterrupted;
      if (!isExpected) this.logger.error("Cannot write an HTTP response", error);
      abort.abort();
      response.destroy(error instanceof Error ? error : new Error(String(error)));
    } finally {
      response.off("close", onClose);
      slot.release();
      end?.();
    }
  }

  async #streamResponse(
    response: Outgoing,
    result: Omit<ServerResponse, "body"> & { body: AsyncIterable<string | Uint8Array> },
    abort: AbortController,
  ): Promise<void> {
    const { finite } = result;
    const stop = new AbortController();
    const onAbort = () => stop.abort();
    abort.signal.addEventListener("abort", onAbort, { once: true });
    // Shutdown does not stop a finite stream, because the truncated response would look complete. It gets the same
    // grace period as other requests.
    if (!finite) this.#streams.add(stop);
    if ((this.#stopping && !finite) || abort.signal.aborted) stop.abort();
    try {
      await writeStream(response, result, { stop: stop.signal, stallMs: this.limits.stallMs, clock: this.clock });
    } finally {
      this.#streams.delete(stop);
      // Unblock the producer of the stream, which may be waiting for its next event.
      abort.abort();
    }
  }

  /** Closes an HTTP/1.1 connection after the response, which is the only way to reject the rest of a request. */
  #closeAfterResponse(response: Outgoing): void {
    if ("setHeader" in response) response.setHeader("connection", "close");
  }

  /**
   * Discards an unread request body, which would otherwise block other requests on the connection. On HTTP/1.1, an
   * oversized or chunked body closes the connection. The client first gets some time to finish sending, because it
   * could otherwise miss the response. On HTTP/2, an endless body resets only its stream.
   */
  async #discardUnreadBody(request: Incoming, response: Outgoing): Promise<void> {
    if (request.complete) return;
    if ("stream" in request) {
      if (request.stream.endAfterHeaders) return;
      let remaining = DISCARD_LIMITS.bytes;
      request.on("data", (chunk) => (remaining -= chunk.length) < 0 && request.stream.close()).resume();
      return;
    }
    const { "content-length": length, "transfer-encoding": encoding } = request.headers;
    request.resume();
    if (encoding === undefined && Number(length ?? 0) <= this.limits.body) return;
    this.#closeAfterResponse(response);
    await discardRequestBody(request, { ...DISCARD_LIMITS, clock: this.clock });
  }

  async #dispatch(
    request: Incoming,
    abort: AbortController,
    slot: { release(): void },
    accept: string | undefined,
  ): Promise<ServerResponse> {
    let pending: RejectedRequest | undefined;
    try {
      if (this.#stopping) throw failure(503, "ServiceUnavailable", "The server is shutting down");
      const path = decodeHeader(request, request.url ?? "");
      if (!path.startsWith("/")) throw badRequest("The request target must be a path");
      const headers = readHeaders(request);
      if (accept !== undefined) headers["accept"] = accept;
      const method = request.method ?? "GET";
      const sourceIp = getPeer(request).address;
      pending = { method, path, headers, ...(sourceIp ? { sourceIp } : {}) };
      const { user, impersonator } = await this.#authenticate(request, headers, path, pending);
      pending.user = user;
      if (impersonator) pending.impersonator = impersonator;
      const timeoutMs = this.#getTimeout(path);
      if (this.options.limiter) slot.release = await this.options.limiter.acquire(user, method, path, abort.signal);
      const limit = await this.options.bodyLimit?.(path) ?? this.limits.body;
      const body = await readRequestBody(request, { limit, ms: this.limits.bodyMs, clock: this.clock });
      const asJson = body && toJson(body, headers);
      for (const name of Object.keys(headers)) {
        if (name === "authorization" || name.startsWith("impersonate-")) delete headers[name];
      }
      pending = undefined;
      const reauthenticate = async () =>
        (await this.#authenticate(request, readHeaders(request), path, { method, path, headers })).user;
      return await this.#runWithTimeout(timeoutMs, abort, () =>
        this.options.handler.handle({
          method,
          path,
          headers,
          ...(body ? { body: asJson ?? body } : {}),
          user,
          signal: abort.signal,
          reauthenticate,
          ...(impersonator ? { impersonator } : {}),
          ...(sourceIp ? { sourceIp } : {}),
        }));
    } catch (error) {
      if (error instanceof ClientDisconnected) throw error;
      if (error instanceof StatusError) {
        if (pending) this.options.onRejected?.(pending, error.status);
        return toStatusResponse(error.status);
      }
      this.logger.error("Cannot handle a request", error, { method: request.method });
      return toStatusResponse(
        failure(500, "InternalError", "Internal error occurred: see the server log for details").status,
      );
    }
  }

  /**
   * Returns the handler timeout. As in kube-apiserver, `?timeout=` can shorten it, except for a watch.
   * @throws StatusError 400 if the parameter is invalid.
   */
  #getTimeout(path: string): number {
    const queryStart = path.indexOf("?");
    if (queryStart < 0 || !path.includes("timeout=", queryStart)) return this.limits.handlerMs;
    const query = new URLSearchParams(path.slice(queryStart + 1));
    const requested = query.get("timeout");
    if (!requested || isTrue(query.get("watch"))) return this.limits.handlerMs;
    const ms = parseGoDuration(requested);
    if (ms === undefined || ms < 0) {
      throw badRequest(
        `invalid timeout specified in the request URL - time: invalid duration ${JSON.stringify(requested)}`,
      );
    }
    return ms === 0 ? this.limits.handlerMs : Math.min(ms, this.limits.handlerMs);
  }

  async #authenticate(
    request: Incoming,
    headers: Record<string, string>,
    path: string,
    pending: RejectedRequest,
  ): Promise<{ user: UserInfo; impersonator?: UserInfo }> {
    const { certificate } = getPeer(request);
    const rawHeaders = request.rawHeaders.map((value) => decodeHeader(request, value));
    const user = await this.options.authenticator.authenticate({
      rawHeaders,
      headers,
      path,
      ...(typeof certificate === "string" ? { badCertificate: certificate } : certificate ? { certificate } : {}),
    });
    const queryStart = path.indexOf("?");
    const allowsAnonymous = this.options.allowsAnonymous ?? isHealthOrVersion;
    if (user === undefined && allowsAnonymous(queryStart < 0 ? path : path.slice(0, queryStart))) {
      return { user: ANONYMOUS };
    }
    if (user === undefined || user === "invalid") throw failure(401, "Unauthorized", "Unauthorized");
    pending.user = user;
    const impersonated = await impersonate(user, rawHeaders, this.options.authorizer ?? DENY_ALL);
    return impersonated === user ? { user } : { user: impersonated, impersonator: user };
  }

  /** Runs the handler. After `ms`, aborts it and rejects with a 504. */
  #runWithTimeout(ms: number, abort: AbortController, run: () => Promise<ServerResponse>): Promise<ServerResponse> {
    return new Promise((resolve, reject) => {
      const cancel = this.clock.after(ms, () => {
        reject(failure(504, "Timeout", "Timeout: request did not complete within the allotted timeout", {}));
        abort.abort();
      });
      run().then(resolve, reject).finally(cancel);
    });
  }
}

/** Converts a Go duration such as `1m30s` to milliseconds. Returns undefined if the text is invalid. */
function parseGoDuration(text: string): number | undefined {
  if (text === "0") return 0;
  if (!/^[+-]?((\d+(\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h))+$/.test(text)) return undefined;
  const units: Record<string, number> = { ns: 1e-6, us: 1e-3, "µs": 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
  let ms = 0;
  for (const [, n, unit] of text.matchAll(/(\d+\.?\d*|\.\d+)(ns|us|µs|ms|s|m|h)/g)) ms += Number(n) * units[unit!]!;
  return text.startsWith("-") ? -ms : ms;
}

const DENY_ALL: Authorizer = { authorize: () => Promise.resolve({ allowed: false }) };
