/** Sends HTTP/1.1 requests to `http:` URLs and to servers that do not support HTTP/2. @module */
import type http from "node:http";
import { ConnectionAgent, type ConnectOptions } from "../../../base/net/mod.ts";
import type { TransportRequest, TransportResponse } from "../contract.ts";
import type { ClientIdentity } from "./http_pool.ts";
import { LostConnectionError } from "./http_errors.ts";
import { joinChunks, streamLines } from "./lines.ts";

export class Http1Agent {
  readonly #base: URL;
  readonly #options: ConnectOptions;
  #agent: { identity: string; agent: ConnectionAgent } | undefined;

  constructor(base: URL, options: ConnectOptions) {
    this.#base = base;
    this.#options = options;
  }

  request(request: TransportRequest, identity: ClientIdentity): Promise<TransportResponse> {
    return new Promise((resolve, reject) => {
      request.signal?.throwIfAborted();
      const outgoing = this.#getAgent(identity).request(request.method, request.path, {
        ...request.headers,
        ...(request.body === undefined ? {} : { "content-length": new TextEncoder().encode(request.body).length }),
      });
      const onAbort = () => {
        // A request that is still waiting for its connection does not emit an error yet.
        reject(request.signal!.reason);
        outgoing.destroy(new LostConnectionError("the request was aborted"));
      };
      request.signal?.addEventListener("abort", onAbort, { once: true });
      const removeAbortListener = () => request.signal?.removeEventListener("abort", onAbort);
      outgoing.once("socket", () => request.beforeSend?.());
      outgoing.on("error", (error) => {
        removeAbortListener();
        reject(request.signal?.aborted ? request.signal.reason : error);
      });
      outgoing.once("response", (incoming: http.IncomingMessage) => {
        incoming.once("close", removeAbortListener);
        resolve(toTransportResponse(incoming, request.signal));
      });
      outgoing.end(request.body);
    });
  }

  close(): void {
    this.#agent?.agent.destroy();
    this.#agent = undefined;
  }

  #getAgent({ cert, key }: ClientIdentity): ConnectionAgent {
    const id = `${cert ?? ""}\n${key ?? ""}`;
    if (this.#agent?.identity !== id) {
      this.#agent?.agent.destroy();
      this.#agent = { identity: id, agent: new ConnectionAgent(this.#base, { ...this.#options, cert, key }) };
    }
    return this.#agent.agent;
  }
}

function toTransportResponse(incoming: http.IncomingMessage, signal: AbortSignal | undefined): TransportResponse {
  async function* readChunks(): AsyncIterable<string> {
    let complete = false;
    incoming.setEncoding("utf8");
    incoming.once("end", () => complete = incoming.complete);
    try {
      for await (const chunk of incoming) yield chunk as string;
      if (signal?.aborted) throw signal.reason;
      if (!complete && !incoming.complete) {
        throw new LostConnectionError("the connection was lost before the response was complete");
      }
    } catch (error) {
      throw signal?.aborted ? signal.reason : error;
    } finally {
      if (!complete) incoming.destroy();
    }
  }
  return {
    status: incoming.statusCode ?? 0,
    headers: Object.fromEntries(Object.entries(incoming.headers).map(([k, v]) => [k, String(v)])),
    text: (limit) => joinChunks(readChunks(), limit),
    chunks: readChunks,
    lines: (limit, options) => streamLines(readChunks(), limit, options),
  };
}
