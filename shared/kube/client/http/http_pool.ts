/** Pools HTTP/2 connections to one server and negotiates the protocol with ALPN. @module */
import http2 from "node:http2";
import type { TLSSocket } from "node:tls";
import { type ConnectOptions, openSocket } from "../../../base/net/mod.ts";
import { orAbort } from "../abort.ts";
import { LostConnectionError, markNotProcessed } from "./http_errors.ts";
import { Http2Connection, type PoolTiming } from "./http2_connection.ts";
import { guardHttp2Sessions } from "../../../base/runtime/mod.ts";

/** HTTP/2's default windows let a server send only 64 KiB per round trip, for all watches and responses together. */
const STREAM_WINDOW = 2 ** 20;
const CONNECTION_WINDOW = 4 * 2 ** 20;
const SESSION_MEMORY_MB = 64;
/** The identity of the connections that are not shared. Any other identity contains a newline. */
const ISOLATED = "isolated";

/** A PEM-encoded client certificate and its key. */
export interface ClientIdentity {
  cert?: string;
  key?: string;
}

export class ConnectionPool {
  readonly #base: URL;
  readonly #options: ConnectOptions;
  readonly #timing: PoolTiming;
  #connections: { identity: string; connection: Http2Connection }[] = [];
  #opening = new Map<string, Promise<unknown>>();
  #protocol: "h2" | "http/1.1" | undefined;
  #closed = false;

  constructor(base: URL, options: ConnectOptions, timing: PoolTiming) {
    this.#base = base;
    this.#options = options;
    this.#timing = timing;
  }

  /**
   * Returns a connection with a reserved stream slot, or "http/1.1" if the server does not support HTTP/2. Connections
   * are opened one at a time, and only when all existing ones are full.
   * @param isIsolated opens a connection that serves one request and then closes
   */
  async acquire(
    identity: ClientIdentity,
    signal?: AbortSignal,
    isIsolated = false,
  ): Promise<Http2Connection | "http/1.1"> {
    const id = `${identity.cert ?? ""}\n${identity.key ?? ""}`;
    for (;;) {
      if (this.#closed) throw new LostConnectionError("the connection was closed by Convoy");
      if (this.#protocol === "http/1.1") return "http/1.1";
      if (isIsolated) {
        const connection = await this.#openIsolated(identity, signal);
        if (connection) return connection;
        continue;
      }
      for (const { identity, connection } of this.#connections) {
        if (identity === id && connection.reserve()) return connection;
      }
      // After a certificate is renewed, drain the connections that use the old one.
      for (const c of this.#connections) if (c.identity !== id && c.identity !== ISOLATED) c.connection.drain();
      const opening = this.#opening.getOrInsertComputed(
        id,
        () => this.#open(identity, id).finally(() => this.#opening.delete(id)),
      );
      await orAbort(opening, signal);
    }
  }

  /** Makes the next request negotiate the protocol again. */
  forgetProtocol(): void {
    this.#protocol = undefined;
  }

  close(): void {
    this.#closed = true;
    for (const { connection } of this.#connections) {
      connection.destroy(new LostConnectionError("the connection was closed by Convoy"));
    }
    this.#connections = [];
  }

  async #openIsolated(identity: ClientIdentity, signal: AbortSignal | undefined): Promise<Http2Connection | undefined> {
    const opening = this.#open(identity, ISOLATED);
    const connection = await orAbort(opening, signal).catch((error) => {
      opening.then((unused) => unused?.drain(), () => {});
      throw error;
    });
    if (connection && !connection.reserve()) throw new LostConnectionError("the server closed the connection");
    connection?.drain();
    return connection;
  }

  /** Returns undefined if the server does not support HTTP/2 or the pool was closed. */
  async #open({ cert, key }: ClientIdentity, id: string): Promise<Http2Connection | undefined> {
    const protocols = ["h2", "http/1.1"];
    const socket = await openSocket(this.#base, { ...this.#options, cert, key, protocols }) as TLSSocket;
    if (socket.alpnProtocol !== "h2") {
      socket.destroy();
      this.#protocol = "http/1.1";
      return;
    }
    this.#protocol = "h2";
    guardHttp2Sessions();
    const session = http2.connect(this.#base.origin, {
      createConnection: () => socket,
      settings: { initialWindowSize: STREAM_WINDOW },
      maxSessionMemory: SESSION_MEMORY_MB,
    });
    const connection = new Http2Connection(session, this.#base.host, this.#timing, () => {
      this.#connections = this.#connections.filter((c) => c.connection !== connection);
    });
    if (this.#closed) return void connection.destroy(new LostConnectionError("the connection was closed by Convoy"));
    await connection.ready;
    // Fail here, or `acquire` would reconnect forever to a server that closes each new connection.
    if (session.closed || session.destroyed) {
      throw markNotProcessed(new LostConnectionError("the server closed the connection"));
    }
    session.setLocalWindowSize(CONNECTION_WINDOW);
    this.#connections.push({ identity: id, connection });
    return connection;
  }
}
