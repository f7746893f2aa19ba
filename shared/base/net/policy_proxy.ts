/** A SOCKS5 proxy on loopback, through which another program reaches only the hosts that a policy allows. @module */
import type { Buffer } from "node:buffer";
import { once } from "node:events";
import net from "node:net";
import { type ConnectOptions, openSocket } from "./connect.ts";
import { startListening } from "../runtime/mod.ts";

export interface PolicyProxy {
  /** The proxy's URL. It contains the password, which keeps other local programs out. */
  url: string;
  /** Returns and forgets the last connection that was denied or failed. SOCKS cannot pass the cause to the client. */
  takeFailure(): { host: string; error: unknown } | undefined;
  close(): void;
}

const SUCCEEDED = Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0);
const NOT_ALLOWED = Uint8Array.of(5, 2, 0, 1, 0, 0, 0, 0, 0, 0);

/** @param getOptions returns the policy and the next proxy for a destination */
export async function startPolicyProxy(getOptions: (destination: URL) => ConnectOptions): Promise<PolicyProxy> {
  const password = crypto.randomUUID();
  const closed = new AbortController();
  const sockets = new Set<net.Socket>();
  let failure: ReturnType<PolicyProxy["takeFailure"]>;

  function track(socket: net.Socket): net.Socket {
    sockets.add(socket);
    return socket.on("error", () => {}).once("close", () => sockets.delete(socket));
  }

  async function serve(client: net.Socket): Promise<void> {
    const destination = await readHandshake(client, password);
    let server: net.Socket;
    try {
      server = track(await openSocket(destination, { ...getOptions(destination), raw: true }, closed.signal));
    } catch (error) {
      failure = { host: destination.host, error };
      return void client.end(NOT_ALLOWED);
    }
    if (client.destroyed) return void server.destroy();
    client.write(SUCCEEDED);
    client.once("close", () => server.destroy()).pipe(server);
    server.once("close", () => client.end()).pipe(client);
  }

  const listener = net.createServer({ noDelay: true }, (client) => serve(track(client)).catch(() => client.destroy()));
  const { port } = await startListening(listener, "127.0.0.1", 0);
  listener.on("error", () => {});
  return {
    url: `socks5h://convoy:${password}@127.0.0.1:${port}`,
    takeFailure() {
      const taken = failure;
      failure = undefined;
      return taken;
    },
    close() {
      closed.abort();
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Reads the greeting, the login and the request of RFC 1928 and RFC 1929. Only the result's host and port count. */
async function readHandshake(client: net.Socket, password: string): Promise<URL> {
  // The client waits for each reply, and a message this small is not split on loopback.
  const read = async (): Promise<Buffer> => (await once(client, "data"))[0];
  await read();
  client.write(Uint8Array.of(5, 2));
  const login = await read();
  if (login.toString("latin1", 3 + login[1]!) !== password) throw new Error("wrong password");
  client.write(Uint8Array.of(1, 0));
  const request = await read();
  client.pause();
  const address = request.subarray(4, -2);
  const host = request[3] === 1
    ? address.join(".")
    : request[3] === 4
    ? address.toString("hex").replace(/.{4}(?!$)/g, "$&:")
    : address.toString("utf8", 1);
  const port = request.readUInt16BE(request.length - 2);
  if (request[1] !== 1 || port === 0) throw new Error("unsupported request");
  return new URL(`http://${net.isIPv6(host) ? `[${host}]` : host}:${port}`);
}
