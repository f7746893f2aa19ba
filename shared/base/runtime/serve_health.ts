/** Serves `/metrics`, `/healthz` and `/readyz` over plain HTTP. @module */
import http, { type IncomingMessage, type ServerResponse } from "node:http";
import type { Metrics } from "./metrics.ts";
import { startListening } from "./start_listening.ts";

interface HealthServerOptions {
  /** The listen address as `HOST:PORT`. Port 0 selects a free port. An IPv6 host must be in brackets. */
  listen: string;
  metrics: Metrics;
  /** Returns the reasons why the process is not ready, or an empty list if it is ready. */
  notReady?: () => string[] | Promise<string[]>;
  /** Returns the reasons why the process is unhealthy. By default, the process is always healthy. */
  unhealthy?: () => string[];
  /** Additional handlers that run before the built-in routes. A handler returns true if it sent a response. */
  handlers?: ((request: IncomingMessage, response: ServerResponse) => Promise<boolean>)[];
}

interface HealthServer {
  /** The bound address as `HOST:PORT`. */
  address: string;
  close(): Promise<void>;
}

/** Starts the health and metrics server. Throws if the listen address is invalid or cannot be bound. */
export async function serveHealth(options: HealthServerOptions): Promise<HealthServer> {
  const { host, port } = parseListenAddress(options.listen);
  const server = http.createServer(async (request, response) => {
    const path = (request.url ?? "/").split("?")[0];
    const respond = (code: number, text: string, type = "text/plain; charset=utf-8") => {
      response.writeHead(code, { "content-type": type, "content-length": new TextEncoder().encode(text).length });
      response.end(request.method === "HEAD" ? undefined : text);
    };
    try {
      for (const handler of options.handlers ?? []) if (await handler(request, response)) return;
      if (request.method !== "GET" && request.method !== "HEAD") return respond(405, "method not allowed\n");
      if (path === "/metrics") {
        return respond(200, await options.metrics.text(), "text/plain; version=0.0.4; charset=utf-8");
      }
      if (path === "/healthz" || path === "/livez") return respond(...formatProbeResponse(options.unhealthy?.() ?? []));
      if (path === "/readyz") {
        return respond(...formatProbeResponse([...options.unhealthy?.() ?? [], ...await options.notReady?.() ?? []]));
      }
      respond(404, "not found\n");
    } catch {
      respond(500, "internal error\n");
    }
  });
  const bound = await startListening(server, host, port);
  return {
    address: `${bound.family === "IPv6" ? `[${bound.address}]` : bound.address}:${bound.port}`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function formatProbeResponse(problems: string[]): [number, string] {
  return problems.length === 0 ? [200, "ok\n"] : [503, problems.map((p) => `not ok: ${p}\n`).join("")];
}

/** Parses `HOST:PORT`. An empty host means 127.0.0.1. @throws TypeError if the address is invalid. */
export function parseListenAddress(listen: string): { host: string; port: number } {
  const match = /^(\[[0-9a-fA-F:.]+\]|[^:[\]]*):(\d{1,5})$/.exec(listen);
  const port = Number(match?.[2]);
  if (!match || port > 65535) throw new TypeError(`Cannot listen on "${listen}": the address must be HOST:PORT`);
  return { host: match[1]!.replace(/^\[|\]$/g, "") || "127.0.0.1", port };
}
