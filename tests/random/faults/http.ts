/** An HTTPS client for fault tests. It never retries, so each request reaches the server at most once. @module */
import { Agent, request } from "node:https";
import type { IncomingMessage } from "node:http";
import { Buffer } from "node:buffer";

/** Credentials from a kubeconfig. */
export interface Credentials {
  ca: string;
  cert: string;
  key: string;
}

export interface JsonResponse {
  status: number;
  // deno-lint-ignore no-explicit-any
  body: any;
}

/** The request did not reach the server, so it had no effect. */
export class NotSentError extends Error {}
/** The request may have reached the server but no response arrived, so its outcome is unknown. */
export class NoResponseError extends Error {}

/** Sends the requests of one simulated client. */
export class HttpClient {
  /** Keep-alive is disabled because the runtime automatically resends a request when a reused connection breaks. */
  readonly #agent: Agent;
  constructor(
    readonly credentials: Credentials,
    readonly port: () => number,
    /** Reports whether the connection from a local port is known not to have reached the server. */
    readonly unreached: (port: number) => boolean = () => false,
    readonly timeoutMs = 800,
  ) {
    this.#agent = new Agent({ keepAlive: false, ...credentials });
  }

  /** Sends a request and parses the JSON response. @throws NotSentError, NoResponseError */
  send(method: string, path: string, body?: unknown, type = "application/json"): Promise<JsonResponse> {
    return new Promise((resolve, reject) => {
      const bytes = body === undefined ? undefined : Buffer.from(JSON.stringify(body));
      const { outgoing, failed } = this.#createRequest(method, path, bytes && { type, length: bytes.length }, reject);
      const timer = setTimeout(() => {
        failed(new Error("timeout"));
        outgoing.destroy();
      }, this.timeoutMs);
      outgoing.on("close", () => {
        clearTimeout(timer);
        failed(new Error("closed"));
      });
      outgoing.on("response", (response: IncomingMessage) => {
        const chunks: Uint8Array[] = [];
        response.on("data", (chunk: Uint8Array) => chunks.push(chunk)).on("error", failed);
        response.on("end", () => {
          clearTimeout(timer);
          const text = Buffer.concat(chunks).toString("utf8");
          try {
            if (!response.complete) throw new Error("truncated response");
            resolve({ status: response.statusCode ?? 0, body: JSON.parse(text) });
          } catch (error) {
            reject(new NoResponseError(`${response.statusCode}: ${error instanceof Error ? error.message : error}`));
          }
        });
      });
      outgoing.end(bytes);
    });
  }

  /** Yields the lines of a streaming response. @throws JsonResponse if the status is not 200. */
  async *lines(path: string, signal: AbortSignal): AsyncGenerator<string> {
    const end = Promise.withResolvers<IncomingMessage>();
    const { outgoing, failed } = this.#createRequest("GET", path, undefined, end.reject);
    const stop = () => outgoing.destroy();
    signal.addEventListener("abort", stop, { once: true });
    outgoing.on("response", (response: IncomingMessage) => end.resolve(response));
    outgoing.on("close", () => end.reject(new NoResponseError("closed")));
    outgoing.end();
    try {
      const response = await end.promise;
      response.on("error", failed);
      let rest = "";
      response.setEncoding("utf8");
      for await (const chunk of response) {
        const parts = (rest + chunk).split("\n");
        rest = parts.pop()!;
        if (response.statusCode !== 200) rest = parts.join("\n") + rest;
        else yield* parts;
      }
      if (response.statusCode !== 200) {
        throw { status: response.statusCode ?? 0, body: parse(rest) } satisfies JsonResponse;
      }
    } finally {
      signal.removeEventListener("abort", stop);
      outgoing.destroy();
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #createRequest(
    method: string,
    path: string,
    body: { type: string; length: number } | undefined,
    reject: (error: Error) => void,
  ) {
    const outgoing = request({
      method,
      host: "127.0.0.1",
      port: this.port(),
      path,
      agent: this.#agent,
      // Without an explicit length, the body of a DELETE request would be sent without framing.
      headers: {
        accept: "application/json",
        ...(body ? { "content-type": body.type, "content-length": String(body.length) } : {}),
      },
    });
    // Track the local ports, because only the proxy can confirm that a connection never reached the server.
    const ports = new Set<number>();
    let unknown = false;
    outgoing.on("socket", (socket) => {
      const recordPort = () => socket.localPort === undefined ? unknown = true : ports.add(socket.localPort);
      if (outgoing.reusedSocket) unknown = true;
      else if (socket.localPort !== undefined) recordPort();
      else socket.once("connect", recordPort);
    });
    const failed = (error: Error & { code?: string }) => {
      reject(
        (!unknown && ports.size > 0 && [...ports].every((p) => this.unreached(p))) || error.code === "ECONNREFUSED"
          ? new NotSentError(error.message)
          : new NoResponseError(error.message),
      );
    };
    outgoing.on("error", failed);
    return { outgoing, failed };
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return {};
  }
}
