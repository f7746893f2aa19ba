/** Serves an API handler over plain HTTP/1.1, for a proxy that terminates TLS. @module */
import { createServer } from "node:http";
import type { Socket } from "node:net";
import type { HttpsOptions } from "./options.ts";
import { RequestPipeline } from "./serve.ts";
import { startListening } from "../../shared/base/runtime/mod.ts";

export interface PlainServer {
  port: number;
  /** Ends watches, waits up to five seconds for other requests, then closes the connections but not the handler. */
  close(): Promise<void>;
}

/**
 * A proxy fails a request that it sends while the server closes the connection, so the proxy must close idle
 * connections first. Google Cloud's load balancers keep them longest, for 600 seconds.
 */
const IDLE_TIMEOUT_MS = 620_000;
const SHUTDOWN_GRACE_MS = 5_000;
/** An ID token with hundreds of groups exceeds the runtime's default of 16 KiB. */
const MAX_HEADER_BYTES = 128 * 1024;

/** Starts the listener. Its requests never have a client certificate. @throws Error if the address cannot be bound */
export async function servePlainHttp(options: Omit<HttpsOptions, "server" | "clientCaPem">): Promise<PlainServer> {
  const { hostname = "127.0.0.1", port = 0 } = options;
  const pipeline = new RequestPipeline(options);
  const sockets = new Set<Socket>();
  const running = new Set<Promise<void>>();
  const limits = { maxHeaderSize: MAX_HEADER_BYTES, keepAliveTimeout: IDLE_TIMEOUT_MS };
  const server = createServer(limits, (request, response) => {
    const handled: Promise<void> = pipeline.handle(request, response).finally(() => running.delete(handled));
    running.add(handled);
  });
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket));
  });
  const bound = await startListening(server, hostname, port);
  server.on("error", (error) => pipeline.logger.error("The web UI's listening socket failed", error));
  async function waitAtMost(promise: Promise<unknown>, ms: number): Promise<void> {
    const timeout = Promise.withResolvers<void>();
    const cancel = pipeline.clock.after(ms, timeout.resolve);
    await Promise.race([promise, timeout.promise]).finally(cancel);
  }
  return {
    port: bound.port,
    async close() {
      pipeline.stop();
      const closed = new Promise((resolve) => server.close(resolve));
      await waitAtMost(Promise.all(running), SHUTDOWN_GRACE_MS);
      // The last responses may still be buffered.
      for (const socket of sockets) socket.end();
      await waitAtMost(closed, 500);
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}
