/** Forward proxies for tests. They connect every host name to 127.0.0.1. @module */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import type { Duplex } from "node:stream";
import type { CertAndKey } from "./certs.ts";

export interface Listener extends AsyncDisposable {
  port: number;
}

export interface TestProxy extends Listener {
  /** The proxy's address, including its credentials. */
  url: string;
  /** The `host:port` of each tunnel, and the URL of each forwarded request. */
  targets: string[];
}

/** Listens on a free loopback port. Disposing of the result closes all connections. */
export async function listenOnLoopback(server: net.Server): Promise<Listener> {
  const sockets = new Set<Duplex>();
  server.on("connection", (socket) => sockets.add(socket.setNoDelay().on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as net.AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Starts a proxy. `login` is the required `user:password`, and `tls` the certificate of an HTTPS proxy. */
export async function startProxy(
  scheme: "http" | "https" | "socks5",
  { login, tls }: { login?: string; tls?: CertAndKey } = {},
): Promise<TestProxy> {
  const targets: string[] = [];
  const listener = await listenOnLoopback(
    scheme === "socks5"
      ? net.createServer((client) => serveSocks(client, login, targets).catch(() => client.destroy()))
      : serveHttp(scheme === "https" ? https.createServer(tls!) : http.createServer(), login, targets),
  );
  const userinfo = login ? `${login.split(":").map(encodeURIComponent).join(":")}@` : "";
  return { ...listener, targets, url: `${scheme}://${userinfo}127.0.0.1:${listener.port}` };
}

function serveHttp(server: http.Server, login: string | undefined, targets: string[]): http.Server {
  const admit = (request: http.IncomingMessage): boolean => {
    targets.push(request.url!);
    return !login || request.headers["proxy-authorization"] === `Basic ${btoa(login)}`;
  };
  return server.on("connect", (request, client: Duplex) => {
    if (admit(request)) return relay(client, Number(request.url!.split(":").at(-1)), "HTTP/1.1 200 OK\r\n\r\n");
    client.end('HTTP/1.1 407 Denied\r\nProxy-Authenticate: Basic realm="test"\r\nConnection: close\r\n\r\n');
  }).on("request", (request, response) => {
    if (!admit(request)) return void response.writeHead(407, { "proxy-authenticate": 'Basic realm="test"' }).end();
    const { port, pathname, search } = new URL(request.url!);
    const { method, headers } = request;
    const upstream = http.request({ host: "127.0.0.1", port, path: pathname + search, method, headers, agent: false });
    upstream.on("response", (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers)));
    request.pipe(upstream.on("error", () => response.destroy()));
  });
}

/** Implements the CONNECT command of RFC 1928. Each client message must arrive in one piece. */
async function serveSocks(client: net.Socket, login: string | undefined, targets: string[]): Promise<void> {
  const exchange = async (reply: number[]): Promise<Buffer> => {
    client.write(Buffer.from(reply));
    return (await once(client, "data"))[0];
  };
  await once(client, "data");
  let message = await exchange([5, login ? 2 : 0]);
  if (login) {
    const end = 2 + message[1]!;
    if (`${message.subarray(2, end)}:${message.subarray(end + 1)}` !== login) return void client.end(Buffer.of(1, 1));
    message = await exchange([1, 0]);
  }
  const host = message[3] === 3 ? message.subarray(5, -2).toString() : message.subarray(4, -2).join(".");
  const port = message.readUInt16BE(message.length - 2);
  targets.push(`${host}:${port}`);
  relay(client, port, Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0));
}

function relay(client: Duplex, port: number, greeting: string | Buffer): void {
  const upstream = net.connect(port, "127.0.0.1", () => {
    upstream.setNoDelay();
    client.write(greeting);
    client.pipe(upstream).pipe(client);
  });
  for (const [socket, peer] of [[client, upstream], [upstream, client]] as const) {
    socket.on("error", () => {}).on("close", () => peer.destroy());
  }
}
