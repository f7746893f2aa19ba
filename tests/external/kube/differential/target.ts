/** Provides one client interface for kube-apiserver and Convoy's in-process API handler. @module */
import { Buffer } from "node:buffer";
import { Agent, request as httpsRequest } from "node:https";
import { type JsonValue, parseJson } from "../../../../shared/base/json/mod.ts";
import type { Clock } from "../../../../shared/base/runtime/mod.ts";
import { type ApiServer, createApiHandler, type KindDefinition } from "../../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../../apiserver/storage/mod.ts";

/** An HTTP request to either server. */
export interface TestRequest {
  method: string;
  path: string;
  /** Request headers by lowercase name, including content-type and user-agent. */
  headers: Record<string, string>;
  body?: string;
}

/** An HTTP response from either server. */
export interface Reply {
  status: number;
  /** Response headers by lowercase name. */
  headers: Record<string, string>;
  text: string;
  /** The parsed body, or the raw text if it is not JSON. */
  body: JsonValue;
}

/** A server under comparison. */
export interface Target {
  send(request: TestRequest): Promise<Reply>;
  close(): Promise<void>;
}

function parseReply(status: number, headers: Record<string, string>, text: string): Reply {
  let body: JsonValue = text;
  try {
    body = parseJson(text);
  } catch { /* A body that is not JSON is compared as text. */ }
  return { status, headers, text, body };
}

/** Decodes a header value as UTF-8. Node and Convoy's handler both represent each byte as one character. */
function decodeHeader(value: string): string {
  return Buffer.from(value, "latin1").toString("utf8");
}

/** Creates a client for an HTTPS server on loopback. The server's certificate is not verified. */
export function httpsTarget(url: string, token: string, sockets: number): Target {
  // FIFO scheduling keeps all sockets in use. The server could close an idle socket just as it is reused.
  const agent = new Agent({ keepAlive: true, scheduling: "fifo", maxSockets: sockets, rejectUnauthorized: false });
  return {
    send: (request) =>
      new Promise((resolve, reject) => {
        const outgoing = httpsRequest(url + request.path, {
          method: request.method,
          agent,
          headers: {
            authorization: `Bearer ${token}`,
            ...request.headers,
            ...(request.body === undefined ? {} : { "content-length": new TextEncoder().encode(request.body).length }),
          },
        }, (response) => {
          let text = "";
          response.setEncoding("utf8").on("data", (chunk) => text += chunk).on("error", reject).on("end", () => {
            const headers: Record<string, string> = {};
            for (const [key, value] of Object.entries(response.headers)) {
              headers[key] = decodeHeader(String(value ?? ""));
            }
            resolve(parseReply(response.statusCode ?? 0, headers, text));
          });
        });
        outgoing.on("error", reject).end(request.body);
      }),
    async close() {
      agent.destroy();
    },
  };
}

/** A clock that only changes when `ms` is set. Its timers never fire. */
export class FrozenClock implements Clock {
  readonly monotonic = (): number => performance.now();
  ms = 0;
  now(): number {
    return this.ms;
  }
  after(): () => void {
    return () => {};
  }
}

/** Convoy's API handler, running in this process on memory storage. */
export class ConvoyTarget implements Target {
  readonly clock = new FrozenClock();
  readonly #storage = new MemoryStorage({ clock: this.clock });
  readonly api: ApiServer;

  constructor(kinds: KindDefinition[]) {
    this.api = createApiHandler({
      kinds,
      storage: this.#storage,
      clock: this.clock,
      workers: false,
      checkNamespaces: false,
    });
  }

  async send(request: TestRequest): Promise<Reply> {
    const response = await this.api.handle({ ...request, user: { name: "admin", groups: ["system:masters"] } });
    if (typeof response.body !== "string") {
      throw new Error(`Cannot compare ${request.method} ${request.path}: the response body is not text`);
    }
    const headers = Object.fromEntries(Object.entries(response.headers).map(([k, v]) => [k, decodeHeader(v)]));
    return parseReply(response.status, headers, response.body);
  }

  async close(): Promise<void> {
    await this.api.close();
    await this.#storage.close();
  }
}
