/** Simulates clients that stall during a request. The server must time out each of them. @module */
import { Buffer } from "node:buffer";
import net from "node:net";
import tls from "node:tls";
import { utf8 } from "./bodies.ts";
import { encodeUnfinishedRequest } from "./http2.ts";
import type { FuzzTarget } from "./server.ts";

/** The server's 30 s header and body timeout, plus a margin for a busy machine. */
const TIMEOUT_MS = 60_000;

const HEAD = "POST /api/v1/namespaces/default/configmaps HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n";

/** For each stalled client, the bytes to send after the handshake and the bytes to trickle afterward. */
const STALLED_CLIENTS: Record<string, { alpn?: "h2"; first: Uint8Array; again?: Uint8Array }> = {
  "nothing after the handshake": { first: new Uint8Array() },
  "incomplete headers": { first: utf8("GET /version HTTP/1.1\r\nHost: a\r\nX-") },
  "headers, byte by byte": { first: utf8("GET /version HTTP/1.1\r\nHost: a\r\nX-: "), again: utf8("y") },
  "half a body": { first: utf8(`${HEAD}Content-Length: 100\r\n\r\n{`) },
  "a body, byte by byte": { first: utf8(`${HEAD}Content-Length: 1000000\r\n\r\n{`), again: utf8(" ") },
  "slow chunks": { first: utf8(`${HEAD}Transfer-Encoding: chunked\r\n\r\n`), again: utf8("1\r\n \r\n") },
  "half a body on HTTP/2": { alpn: "h2", first: encodeUnfinishedRequest() },
};

/** Runs all stalled clients and returns the names of those that the server did not time out. */
export async function runStalledClients({ port, credentials }: FuzzTarget): Promise<string[]> {
  const clients = Object.entries(STALLED_CLIENTS).map(([name, { alpn = "http/1.1", first, again }]) => {
    const socket = tls.connect({
      host: "127.0.0.1",
      servername: "localhost",
      port,
      ...credentials("admin"),
      ALPNProtocols: [alpn],
    });
    socket.on("secureConnect", () => first.length > 0 && socket.write(first));
    const timer = again && setInterval(() => socket.writable && socket.write(again), 500);
    // On HTTP/2, the server responds on the stream and keeps the connection open.
    const ends = (chunk: Uint8Array) => alpn === "h2" && Buffer.from(chunk).includes("was not received");
    return waitForTimeout(name, socket, ends).finally(() => clearInterval(timer));
  });
  const raw = net.connect({ port, host: "127.0.0.1" });
  clients.push(waitForTimeout("nothing on TCP", raw, () => false));
  return (await Promise.all(clients)).filter((name) => name !== undefined);
}

function waitForTimeout(
  name: string,
  socket: net.Socket,
  isTimeoutResponse: (chunk: Uint8Array) => boolean,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const done = (late: boolean) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(late ? name : undefined);
    };
    const timer = setTimeout(() => done(true), TIMEOUT_MS);
    socket.on("data", (chunk) => isTimeoutResponse(chunk) && done(false));
    for (const event of ["error", "end", "close"]) socket.on(event, () => done(false));
  });
}
