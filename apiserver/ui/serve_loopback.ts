/** Runs `Deno.serve` on the loopback interface, and restarts it after a shortage of file descriptors. @module */
import { sleep, systemClock } from "../../shared/base/runtime/mod.ts";

const RETRY_MS = 1_000;

interface LoopbackServer {
  port: number;
  close(): Promise<void>;
}

/** @throws Error if the port is in use */
export function serveLoopback(
  requestedPort: number,
  handle: (request: Request) => Promise<Response>,
  onError: (error: unknown) => Response,
): LoopbackServer {
  const serve = (port: number) => Deno.serve({ hostname: "127.0.0.1", port, onListen() {}, onError }, handle);
  const closed = new AbortController();
  let server: Deno.HttpServer<Deno.NetAddr> | undefined;
  try {
    server = serve(requestedPort);
  } catch (cause) {
    const { message } = cause as Error;
    throw new Error(`Cannot listen on 127.0.0.1:${requestedPort}: ${message}; choose another --port`, { cause });
  }
  const { port } = server.addr;

  /** Deno closes the listener when `accept` fails. */
  async function keepServing(): Promise<void> {
    while (!closed.signal.aborted) {
      try {
        server ??= serve(port);
        await server.finished.catch(() => {});
        server = undefined;
      } catch {
        await sleep(systemClock, RETRY_MS, closed.signal).catch(() => {});
      }
    }
  }

  const serving = keepServing();
  return {
    port,
    async close() {
      closed.abort();
      await server?.shutdown();
      await serving;
    },
  };
}
