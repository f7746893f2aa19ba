/** Tracks the sockets and HTTP/2 sessions of a listener, so that it can shut down within a bounded time. @module */
import type { Http2SecureServer, ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import type { PeerCertificate } from "./authenticate.ts";
import { type Incoming, isCongested } from "./exchange.ts";
import { createIssuerCheck } from "./issuer.ts";

/** Time within which an HTTP/2 client must send its preface and settings. */
const PREFACE_TIMEOUT_MS = 10_000;
/** The HTTP/2 connection window in bytes. It is large so that one unread body does not block other streams. */
const CONNECTION_WINDOW = 16 * 2 ** 20;
/** Maximum number of unsent bytes per HTTP/2 connection. It allows one full chunk on each of 1,000 streams. */
const MAX_UNSENT = 128 * 2 ** 20;
/** Maximum number of bytes that an HTTP/2 client may send while its connection is congested. */
const MAX_CONGESTED_INPUT = 4 * 2 ** 20;

export class Connections {
  readonly #sockets = new Set<Socket>();
  readonly #sessions = new Set<ServerHttp2Session>();
  /** Functions that cancel the timeout of each HTTP/1.1 connection that is waiting for its next request. */
  readonly #idleTimers = new Map<Socket, () => void>();
  /** Callbacks of `close()` that run whenever a request or a session ends. */
  readonly #waiters = new Set<() => void>();
  #activeRequests = 0;

  /** @param headerTimeoutMs Time within which an HTTP/1.1 client must send the headers of its next request. */
  constructor(
    readonly server: Http2SecureServer,
    readonly logger: Logger,
    readonly clock: Clock,
    readonly headerTimeoutMs: number,
  ) {
    server.on("connection", (socket: Socket) => this.#trackSocket(socket));
    server.on("secureConnection", (socket: TLSSocket) => {
      this.#trackSocket(socket);
      socket.on("close", () => this.#stopIdleTimer(socket));
      if (socket.alpnProtocol === "h2") limitUnsentData(socket);
      else this.#startIdleTimer(socket);
    });
    server.on("session", (session: ServerHttp2Session) => this.#trackSession(session));
    server.on("sessionError", (error: Error) => this.#logError("http2", error));
    server.on("tlsClientError", (error: Error, socket?: Socket) => {
      this.#logError("tls", error);
      socket?.destroy();
    });
    server.on("clientError", (error: Error & { code?: string }, socket?: Socket) => {
      this.#logError("http1", error);
      if (socket?.writable) socket.end(formatParseError(error.code));
      else socket?.destroy();
    });
    server.on("unknownProtocol", (socket: Socket) => socket.destroy());
  }

  /** Counts a request as active until the returned function is called. */
  trackRequest(request: Incoming): () => void {
    this.#activeRequests++;
    const socket = "stream" in request ? undefined : request.socket;
    if (socket) this.#stopIdleTimer(socket);
    return () => {
      if (socket) this.#startIdleTimer(socket);
      this.#activeRequests--;
      for (const check of this.#waiters) check();
    };
  }

  /** Disconnects clients whose certificate was rejected. Only a new handshake can verify it against a new CA. */
  closeUntrusted(): void {
    for (const socket of this.#sockets) {
      if ("authorized" in socket && typeof readCertificate(socket as TLSSocket) === "string") socket.destroy();
    }
  }

  /** Stops accepting connections, waits up to `graceMs` for running requests, then destroys all connections. */
  async close(graceMs: number): Promise<void> {
    const closed = new Promise<void>((resolve) => this.server.close(() => resolve()));
    for (const session of this.#sessions) session.close();
    await this.#waitUntil(() => this.#activeRequests === 0, graceMs);
    // The last responses may still be buffered. A session closes itself after it has sent them.
    await this.#waitUntil(() => this.#sessions.size === 0, Math.min(graceMs, 500));
    // Without an error, clients would mistake an interrupted response for a complete one.
    for (const session of this.#sessions) session.destroy(new Error("The server is shutting down"));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #logError(protocol: string, error: Error): void {
    this.logger.debug("Closing a client connection after a protocol error", { what: protocol, error: error?.message });
  }

  #trackSocket(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on("error", (error: Error) => this.logger.debug("Client connection failed", { error: error.message }));
    socket.on("close", () => this.#sockets.delete(socket));
  }

  #trackSession(session: ServerHttp2Session): void {
    this.#sessions.add(session);
    const cancelTimeout = this.clock.after(PREFACE_TIMEOUT_MS, () => session.destroy());
    session.once("remoteSettings", cancelTimeout);
    session.once("close", () => {
      cancelTimeout();
      this.#sessions.delete(session);
      for (const check of this.#waiters) check();
    });
    if (!session.destroyed) session.setLocalWindowSize(CONNECTION_WINDOW);
  }

  #startIdleTimer(socket: Socket): void {
    if (socket.destroyed) return;
    this.#stopIdleTimer(socket);
    this.#idleTimers.set(socket, this.clock.after(this.headerTimeoutMs, () => socket.destroy()));
  }

  #stopIdleTimer(socket: Socket): void {
    this.#idleTimers.get(socket)?.();
    this.#idleTimers.delete(socket);
  }

  async #waitUntil(condition: () => boolean, timeoutMs: number): Promise<void> {
    if (condition()) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = () => condition() && resolve();
    const cancelTimeout = this.clock.after(timeoutMs, resolve);
    this.#waiters.add(check);
    await promise;
    this.#waiters.delete(check);
    cancelTimeout();
  }
}

/**
 * Disconnects an HTTP/2 client that keeps sending requests or pings without reading the responses. Pausing the socket
 * would not bound memory, because Deno keeps reading from a paused TLS socket.
 */
function limitUnsentData(socket: Socket): void {
  let receivedWhileCongested = 0;
  // Every stream of the connection may wait for "drain".
  socket.setMaxListeners(0);
  socket.on("drain", () => receivedWhileCongested = 0);
  socket.on("data", (chunk) => {
    if (!isCongested(socket)) return;
    receivedWhileCongested += chunk.length;
    if (receivedWhileCongested > MAX_CONGESTED_INPUT || socket.writableLength > MAX_UNSENT) socket.destroy();
  });
}

/** Returns the raw response to an HTTP/1.1 request that cannot be parsed. */
function formatParseError(code: string | undefined): string {
  const line = code === "HPE_HEADER_OVERFLOW" ? "431 Request Header Fields Too Large" : "400 Bad Request";
  return `HTTP/1.1 ${line}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`;
}

interface Peer {
  address?: string | undefined;
  /** The verified client certificate, or the reason why the presented certificate is not trusted. */
  certificate?: PeerCertificate | string | undefined;
}

/** Peers are cached per connection, because reading a certificate costs more than handling a small request. */
const peers = new WeakMap<Socket, Peer>();

export function getPeer(request: Incoming): Peer {
  // On HTTP/2, `request.socket` is a different proxy object for each stream.
  const socket = "stream" in request ? request.stream.session?.socket : request.socket;
  if (!socket) return {};
  return peers.getOrInsertComputed(socket, () => ({
    address: socket.remoteAddress?.replace(/^::ffff:/, ""),
    certificate: readCertificate(socket as TLSSocket),
  }));
}

function readCertificate(socket: TLSSocket): Peer["certificate"] {
  const certificate = socket.encrypted ? socket.getPeerCertificate() : undefined;
  if (!certificate?.raw) return undefined;
  if (!socket.authorized) return String(socket.authorizationError ?? "the certificate is not trusted");
  const { CN, O } = certificate.subject as { CN?: string | string[]; O?: string | string[] };
  return {
    commonName: typeof CN === "string" ? CN : "",
    organizations: O === undefined ? [] : Array.isArray(O) ? O : [O],
    notAfter: Date.parse(certificate.valid_to),
    isIssuedBy: createIssuerCheck(() => socket.getPeerCertificate(true)),
  };
}
