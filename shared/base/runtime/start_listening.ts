/** Starts listeners that survive a shortage of file descriptors. @module */
import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";

const RESUME_MS = 1_000;

/** Deno's internal wrapper of a TCP socket. */
interface NativeSocket {
  onread?: () => void;
  readStart(): number;
  readStop(): number;
}

/** Binds a server and keeps it accepting connections until it is closed. @throws Error if the address cannot be bound */
export async function startListening(server: Server, host: string, port: number): Promise<AddressInfo> {
  await once(server.listen(port, host), "listening").catch((cause) => {
    throw new Error(`Cannot listen on ${host.includes(":") ? `[${host}]` : host}:${port}: ${cause.message}`, { cause });
  });
  const timer = setInterval(() => resumeAccepting(server), RESUME_MS);
  Deno.unrefTimer(timer);
  server.once("close", () => clearInterval(timer));
  return server.address() as AddressInfo;
}

/**
 * After `accept` has failed, Deno 2.9 reports no error and never polls the socket again. Starting a read schedules a
 * poll, and has no other effect on a listener. The port stays bound, so clients that are waiting are then served.
 */
function resumeAccepting(server: Server): void {
  const socket = (server as { _handle?: NativeSocket | null })._handle;
  if (!socket) return;
  socket.onread ??= () => {};
  socket.readStart();
  socket.readStop();
}
