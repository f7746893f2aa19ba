/** Opens TCP tunnels through HTTP, HTTPS and SOCKS5 proxies. @module */
import diagnostics from "node:diagnostics_channel";
import { EventEmitter } from "node:events";
import type { ClientRequest } from "node:http";
import type net from "node:net";
import { HttpsProxyAgent } from "https-proxy-agent";
// @ts-types="./socks_types.d.ts"
import { SocksClient } from "socks";
import { socketAddress } from "./address.ts";

interface Destination {
  host: string;
  port: number;
}

/** Receives each socket as it is created, so that the caller can close it after a timeout or an error. */
export type TrackSocket = <S extends net.Socket>(socket: S) => S;

/** Opens a tunnel on a connection to a SOCKS5 proxy. As in Go, the proxy resolves host names. */
export async function openSocksTunnel(socket: net.Socket, proxy: URL, destination: Destination): Promise<net.Socket> {
  const login = { userId: decodeURIComponent(proxy.username), password: decodeURIComponent(proxy.password) };
  const established = await SocksClient.createConnection({
    command: "connect",
    proxy: { ...socketAddress(proxy), type: 5, ...login },
    destination,
    existing_socket: socket,
  }).catch((error: Error) => {
    // The library's error has the credentials as a property.
    throw new Error(error.message);
  });
  return established.socket;
}

/** Opens a tunnel with HTTP CONNECT. `ca` verifies the certificate of an HTTPS proxy. */
export async function openHttpTunnel(
  proxy: URL,
  destination: Destination,
  ca: string | undefined,
  track: TrackSocket,
): Promise<net.Socket> {
  let status = 0;
  const request = new EventEmitter().on("proxyConnect", (response) => status = response.statusCode);
  // Capture the socket from the diagnostics channel, because HttpsProxyAgent does not expose it while it connects. The
  // agent creates the socket synchronously, so no other socket can appear during the subscription.
  const onSocket = (message: unknown) => track((message as { socket: net.Socket }).socket);
  diagnostics.subscribe("net.client.socket", onSocket);
  const connecting = new HttpsProxyAgent(proxy, { keepAlive: true, ...(ca ? { ca } : {}) })
    .connect(request as ClientRequest, { ...destination, secureEndpoint: false });
  diagnostics.unsubscribe("net.client.socket", onSocket);
  const tunnel = await connecting.catch((error: Error) => {
    // The library quotes the header, which may be any text from any server.
    throw error.message.startsWith("Invalid header") ? new Error("its response is not valid HTTP") : error;
  });
  if (status === 200) return tunnel;
  if (!status) throw new Error("its response is not valid HTTP");
  const hint = status === 407 ? "; check the username and password in the proxy's URL" : "";
  throw new Error(`it refused to connect to ${destination.host}:${destination.port} (${status})${hint}`);
}
