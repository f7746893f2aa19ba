/** Opens TCP and TLS connections, directly or through a proxy. @module */
import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";
import { type Clock, startPeerTimeout, systemClock } from "../runtime/mod.ts";
import { socketAddress } from "./address.ts";
import type { HostPolicy } from "./host_policy.ts";
import { type Environment, ProxyError } from "./proxy.ts";
import { systemRoots } from "./trust.ts";
import { openHttpTunnel, openSocksTunnel, type TrackSocket } from "./tunnel.ts";

export interface ConnectOptions {
  /** PEM-encoded CA certificates that replace the system's. @default {@link systemRoots} */
  ca?: string | undefined;
  /** Skips verification of the server certificate. @default false */
  insecure?: boolean;
  /** The name that the server certificate must be valid for. @default the URL's host */
  serverName?: string;
  /** The PEM-encoded client certificate. */
  cert?: string | undefined;
  key?: string | undefined;
  /** Protocols to offer with ALPN. @default ["http/1.1"] */
  protocols?: string[];
  /** @default a direct connection */
  proxy?: URL | undefined;
  /** Limits the servers and their addresses. It does not apply to the proxy. @default no limit */
  hosts?: HostPolicy | undefined;
  /** Opens a tunnel through the proxy also for an `http:` URL, because the caller speaks its own protocol. */
  raw?: boolean;
  /** Timeout for the connection, the proxy's tunnel and the TLS handshake together. @default 10_000 */
  connectTimeoutMs?: number;
  clock?: Clock;
  /** Variables that select the trust roots. @default the process's environment */
  env?: Environment | undefined;
}

/** Reports whether requests are sent to the proxy itself instead of through a tunnel. */
export function isForwarded(url: URL, proxy: URL): boolean {
  return url.protocol === "http:" && proxy.protocol.startsWith("http");
}

/**
 * Connects to the server of an `http:` or `https:` URL, or to its proxy if the request {@link isForwarded}.
 * @throws HostDeniedError, ProxyError, a socket or TLS error, or the abort reason.
 */
export async function openSocket(url: URL, options: ConnectOptions, signal?: AbortSignal): Promise<net.Socket> {
  const { proxy, hosts, connectTimeoutMs = 10_000, clock = systemClock } = options;
  signal?.throwIfAborted();
  const failed = Promise.withResolvers<never>();
  const sockets: net.Socket[] = [];
  // The error listener stays, because an unhandled error on a tunnel would end the process.
  const track: TrackSocket = (socket) => {
    sockets.push(socket.on("error", failed.reject));
    // After a fatal TLS alert, Deno 2.9 never finishes a pending write, so the socket would stay open.
    socket.on("error", () => socket.destroy());
    if (socket instanceof tls.TLSSocket) omitIssuers(socket);
    return socket;
  };
  const step = <T>(promise: Promise<T>): Promise<T> => Promise.race([promise, failed.promise]);
  const stopTimer = startPeerTimeout(
    clock,
    connectTimeoutMs,
    () => failed.reject(new NetworkTimeoutError(`no connection within ${connectTimeoutMs / 1000} s`)),
  );
  const onAbort = () => failed.reject(signal!.reason);
  signal?.addEventListener("abort", onAbort, { once: true });

  async function connect(to: URL, settings: ConnectOptions, tunnel?: net.Socket): Promise<net.Socket> {
    const isSecure = to.protocol === "https:";
    if (tunnel && !isSecure) return tunnel;
    const socket = track(isSecure ? connectTls(to, settings, tunnel) : net.connect(socketAddress(to)));
    socket.once("close", () => {
      failed.reject(Object.assign(new Error("the server closed the connection"), { code: "ECONNRESET" }));
    });
    await step(once(socket, isSecure ? "secureConnect" : "connect"));
    return socket;
  }

  async function connectProxy(proxy: URL): Promise<net.Socket> {
    // A proxy is trusted if the system or the server's own CA has signed its certificate.
    const ca = proxy.protocol === "https:" ? systemRoots(options.env) + (options.ca ?? "") : undefined;
    try {
      if (!options.raw && isForwarded(url, proxy)) return await connect(proxy, { ca });
      const destination = socketAddress(url);
      return await step(
        proxy.protocol.startsWith("socks")
          ? openSocksTunnel(await connect(proxy, {}), proxy, destination)
          : openHttpTunnel(proxy, destination, ca, track),
      );
    } catch (error) {
      signal?.throwIfAborted();
      throw new ProxyError(`the proxy ${proxy.host} cannot be used: ${describeSocketError(error)}`);
    }
  }

  /** Connects to the checked addresses, so that a second DNS response cannot replace them. */
  async function connectChecked(hosts: HostPolicy): Promise<net.Socket> {
    const { host, port } = socketAddress(url);
    if (proxy) {
      await step(hosts.checkProxied(host, port));
      return await connectProxy(proxy);
    }
    const addresses = (await step(hosts.resolve(host, port))).map((address) => ({
      address,
      family: net.isIP(address),
    }));
    const lookup: net.LookupFunction = (_host, { all }, done) =>
      queueMicrotask(() => all ? done(null, addresses) : done(null, addresses[0]!.address, addresses[0]!.family));
    const socket = track(net.connect({ host, port, lookup }));
    await step(once(socket, "connect"));
    return socket;
  }

  try {
    failed.promise.catch(() => {});
    const socket = await connect(
      url,
      options,
      hosts ? await connectChecked(hosts) : proxy && await connectProxy(proxy),
    );
    // TCP keepalive detects a dead peer while a response is idle.
    sockets[0]?.setNoDelay(true).setKeepAlive(true, 30_000);
    return socket;
  } catch (error) {
    for (const socket of sockets.reverse()) socket.destroy();
    throw error;
  } finally {
    stopTimer();
    signal?.removeEventListener("abort", onAbort);
  }
}

function connectTls(url: URL, options: ConnectOptions, tunnel: net.Socket | undefined): tls.TLSSocket {
  const address = socketAddress(url);
  const { cert, key } = options;
  const name = options.serverName ?? address.host;
  return tls.connect({
    ...address,
    ...(tunnel ? { socket: tunnel } : {}),
    // An IP address cannot be sent with SNI, but the certificate must still be valid for it.
    ...(net.isIP(name)
      ? { checkServerIdentity: (_host, certificate) => tls.checkServerIdentity(name, certificate) }
      : { servername: name }),
    ...(cert && key ? { cert, key } : {}),
    ...(options.insecure ? {} : { ca: options.ca || systemRoots(options.env) }),
    rejectUnauthorized: options.insecure !== true,
    ALPNProtocols: options.protocols ?? ["http/1.1"],
  });
}

/**
 * After verifying a chain, Deno 2.9 parses all CA certificates again to describe it, although the host name check needs
 * only the server's certificate. That takes 25 ms with the system's roots, and a malformed one ends the process.
 */
function omitIssuers(socket: tls.TLSSocket): void {
  socket.getPeerCertificate = socket.getPeerCertificate.bind(socket, false) as typeof socket.getPeerCertificate;
}

/** A failure on all addresses of a host is an AggregateError, which has only a code. */
function describeSocketError(error: unknown): string {
  const { message, code } = error as { message?: string; code?: string };
  return message || code || "the connection failed";
}

/** A connection or a request took too long. */
export class NetworkTimeoutError extends Error {}
