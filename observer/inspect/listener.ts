/** Serves the requests of API servers in other processes, over HTTP/2 with mutual TLS. @module */
import { once } from "node:events";
import { createSecureServer, type IncomingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { guardHttp2Sessions, type Logger, parseListenAddress, startListening } from "../../shared/base/runtime/mod.ts";
import { failure, StatusError } from "../../shared/kube/client/mod.ts";
import { type InspectKeys, type Inspector, parseInspectPath } from "../../shared/role/mod.ts";

export interface Listener {
  port: number;
  /** Aborts all responses. */
  close(): Promise<void>;
}

/** @throws Error if the address or the keys cannot be used */
export async function startListener(
  listen: string,
  keys: InspectKeys,
  inspector: Inspector,
  logger: Logger,
): Promise<Listener> {
  guardHttp2Sessions();
  const server = createSecureServer({
    cert: keys["server.crt"],
    key: keys["server.key"],
    ca: [keys["ca.crt"]],
    requestCert: true,
    rejectUnauthorized: true,
    handshakeTimeout: 10_000,
  });
  const sockets = new Set<Socket>();
  const track = (socket: Socket) => {
    sockets.add(socket);
    socket.on("error", () => {}).on("close", () => sockets.delete(socket));
  };
  // Keepalive ends the followed logs of an API server whose node has disappeared.
  server.on("connection", (socket: Socket) => track(socket.setNoDelay(true).setKeepAlive(true, 30_000)));
  server.on("secureConnection", track);
  server.on("tlsClientError", (_error: Error, socket?: Socket) => socket?.destroy());
  server.on("unknownProtocol", (socket: Socket) => socket.destroy());
  server.on("sessionError", () => {});
  server.on("stream", (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    stream.on("error", () => {});
    if (!(stream.session?.socket as TLSSocket | undefined)?.authorized) return stream.session?.destroy();
    // A reset tells the API server that the response is incomplete.
    respond(stream, headers, inspector, logger).catch((error) =>
      stream.destroy(new Error("Aborted", { cause: error }))
    );
  });
  const { host, port } = parseListenAddress(listen);
  const bound = await startListening(server, host, port);
  server.on("error", (error) => logger.error("The listening socket failed", error));
  return {
    port: bound.port,
    async close() {
      const closed = new Promise((resolve) => server.close(resolve));
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}

async function respond(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  inspector: Inspector,
  logger: Logger,
): Promise<void> {
  const closed = new AbortController();
  const { signal } = closed;
  stream.once("close", () => closed.abort());
  try {
    const request = parseInspectPath(headers[":path"] ?? "");
    if (!request) throw failure(501, "NotImplemented", "The observer is older than the API server: upgrade it");
    const { contentType, body } = await inspector({ ...request, signal }, request.bucket);
    stream.respond({ ":status": 200, "content-type": contentType });
    for await (const chunk of body) {
      if (!stream.write(chunk)) await once(stream, "drain", { signal });
    }
    stream.end();
  } catch (error) {
    if (stream.headersSent || signal.aborted) throw error;
    if (!(error instanceof StatusError)) logger.error("Request failed", error);
    const { status } = error instanceof StatusError
      ? error
      : failure(500, "InternalError", "Internal error occurred: see the observer's log for details");
    stream.respond({ ":status": status.code, "content-type": "application/json" });
    stream.end(JSON.stringify(status));
  } finally {
    closed.abort();
  }
}
