/** Serves the UI on the loopback interface, and forwards its API requests with the user's credentials. @module */
import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import { GROUP, PLANS, RENDERS } from "../../shared/api/mod.ts";
import {
  failure,
  parseErrorResponse,
  StatusError,
  type Transport,
  type TransportResponse,
} from "../../shared/kube/client/mod.ts";
import { parseRequest } from "../generic/mod.ts";
import { isCrossSite } from "./cross_site.ts";
import { isUiPath, SECURITY_HEADERS, serveStaticFile } from "./static_files.ts";
import { serveLoopback } from "./serve_loopback.ts";

export interface LoopbackUiOptions {
  /** Connection to the API server. The caller closes it. */
  transport: Transport;
  /** @default a free port */
  port?: number;
  /** The namespace to show if the user cannot list Releases in all namespaces. */
  namespace?: string;
}

export interface LoopbackUi {
  /** A link that signs in. Its fragment contains the token. */
  url: string;
  close(): Promise<void>;
}

/** Kubernetes' WebSocket subprotocol for bearer tokens, because browsers cannot set headers on a WebSocket. */
const TOKEN_PROTOCOL = /base64url\.bearer\.authorization\.k8s\.io\.([\w-]+)/;
const ACTIONS = ["sync", "pin", "mutations", "lifecycle", "approve"];
const REVIEWS = ["authorization.k8s.io/selfsubjectaccessreviews", "authentication.k8s.io/selfsubjectreviews"];

/** @throws Error if the port is in use */
export function startLoopbackUi({ transport, port = 0, namespace }: LoopbackUiOptions): LoopbackUi {
  const token = randomBytes(24).toString("base64url");
  const stop = new AbortController();
  const hash = (text: string) => createHash("sha256").update(text).digest();

  async function handle(request: Request): Promise<Response> {
    const url = new URL(request.url);
    const { method } = request;
    const headers = Object.fromEntries(request.headers);
    // A site can point its own name at 127.0.0.1. The port may differ, because it can be forwarded.
    if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(headers.host ?? "")) {
      throw failure(403, "Forbidden", "The Host header must be 127.0.0.1 or localhost");
    }
    if (url.pathname === "/") return new Response(null, { status: 302, headers: { location: "/ui/" } });
    if (isUiPath(url.pathname)) {
      const settings = { loopback: true, ...namespace ? { namespace } : {} };
      const { body, ...init } = await serveStaticFile({ method, path: url.pathname, headers }, settings);
      return new Response(body || null, init);
    }
    const isSocket = headers.upgrade?.toLowerCase() === "websocket";
    if (isCrossSite(headers) || headers.origin !== undefined && headers.origin !== `http://${headers.host}`) {
      throw failure(403, "Forbidden", "Requests from other sites are not allowed");
    }
    const presented = isSocket
      ? Buffer.from(TOKEN_PROTOCOL.exec(headers["sec-websocket-protocol"] ?? "")?.[1] ?? "", "base64url").toString()
      : headers.authorization?.replace(/^Bearer /, "") ?? "";
    if (!timingSafeEqual(hash(presented), hash(token))) {
      throw failure(401, "Unauthorized", "The token is not valid: open the link that Convoy printed");
    }
    const path = url.pathname + url.search;
    if (!isUsedByUi(method, url) || isSocket !== (parseRequest(method, path)?.verb === "watch")) {
      throw failure(403, "Forbidden", `${method} ${url.pathname} is not part of the web UI: use kubectl instead`);
    }
    if (isSocket) return forwardWatch(request, path, transport, stop.signal);
    const closed = new AbortController();
    const isLog = parseRequest(method, path)?.subresource === "log";
    const response = await transport.request({
      method: method as "GET",
      path,
      headers: pick(headers, ["accept", "content-type"]),
      ...method === "GET" ? {} : { body: await request.text() },
      signal: AbortSignal.any([stop.signal, isLog ? closed.signal : AbortSignal.timeout(60_000)]),
      isolated: isLog,
    });
    if (isLog && response.status === 200) return forwardLog(response, closed);
    const body = await response.text();
    // The browser would take a 401 to mean that its own token is wrong.
    if (response.status === 401) {
      throw failure(502, "Unauthorized", "The API server rejected the kubeconfig's credentials: renew them");
    }
    return new Response(body || null, {
      status: response.status,
      headers: { ...SECURITY_HEADERS, ...pick(response.headers, ["content-type", "warning"]) },
    });
  }

  const onError = (error: unknown): Response => {
    const status = toStatus(error);
    return Response.json(status, { status: status.code, headers: SECURITY_HEADERS });
  };
  const server = serveLoopback(port, handle, onError);
  return {
    url: `http://127.0.0.1:${server.port}/ui/#token=${token}`,
    async close() {
      stop.abort();
      await server.close();
    },
  };
}

/** The kubeconfig may be a cluster administrator's, so everything else, including Secrets, stays out of reach. */
export function isUsedByUi(method: string, url: URL): boolean {
  const info = /%2f|%2e|\/\//i.test(url.pathname) ? undefined : parseRequest(method, url.pathname + url.search);
  if (!info?.isResourceRequest) return false;
  const { group, resource, subresource } = info;
  if (group !== GROUP) {
    if (subresource) return false;
    if (method === "POST") return REVIEWS.includes(`${group}/${resource}`);
    return method === "GET" && group === "" && ["events", "namespaces"].includes(resource);
  }
  // Renders and the other readable subresources can contain Secret values.
  if (resource === RENDERS.plural) return false;
  if (method === "GET") return !subresource || ["diff", "values", "source", "objects", "log"].includes(subresource);
  if (subresource) return ["releases", "releasesets"].includes(resource) && ACTIONS.includes(subresource);
  return method === "PATCH" || (method === "POST" && resource === PLANS.plural);
}

/** Reads a log only as fast as the browser does. A log that breaks also breaks the response. */
function forwardLog(response: TransportResponse, closed: AbortController): Response {
  const chunks = response.chunks!()[Symbol.asyncIterator]();
  const encoder = new TextEncoder();
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(encoder.encode(value));
    },
    cancel: () => closed.abort(),
  });
  // Compression would hold lines back.
  const headers = { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store, no-transform" };
  return new Response(body, { headers: { ...SECURITY_HEADERS, ...headers } });
}

/** Sends each watch event as one message, like kube-apiserver. WebSockets are exempt from the limit of six connections. */
function forwardWatch(request: Request, path: string, transport: Transport, stop: AbortSignal): Response {
  const { socket, response } = Deno.upgradeWebSocket(request, { protocol: "convoy" });
  const closed = new AbortController();
  socket.onclose = () => closed.abort();
  // The first message is the Accept header.
  socket.addEventListener("message", async ({ data }) => {
    try {
      const signal = AbortSignal.any([stop, closed.signal]);
      const watch = await transport.request({ method: "GET", path, headers: { accept: String(data) }, signal });
      if (watch.status !== 200) throw parseErrorResponse(watch.status, await watch.text(), "watch");
      for await (const line of watch.lines()) socket.send(line);
    } catch (error) {
      if (socket.readyState === socket.OPEN) socket.send(JSON.stringify({ type: "ERROR", object: toStatus(error) }));
    }
    socket.close(1000);
  }, { once: true });
  return response;
}

function toStatus(error: unknown): StatusError["status"] {
  return (error instanceof StatusError ? error : failure(503, "ServiceUnavailable", (error as Error).message)).status;
}

function pick(headers: Record<string, string>, names: string[]): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => names.includes(name)));
}
