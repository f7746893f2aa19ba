/** A client transport that calls an API handler in the same process, without sockets. @module */
import type { ApiHandler, ServerResponse, UserInfo } from "./contract.ts";
import {
  orAbort,
  streamLines,
  type Transport,
  TransportError,
  type TransportRequest,
  type TransportResponse,
} from "../../shared/kube/client/mod.ts";

/** Creates a transport that acts as `user`. Closing it aborts its requests but leaves the handler open. */
export function inProcessTransport(handler: ApiHandler, user: UserInfo): Transport {
  const open = new Set<AbortController>();
  let closed = false;
  return {
    server: "the API server of this process",
    async request(request: TransportRequest): Promise<TransportResponse> {
      if (closed) throw new TransportError("Cannot reach the API server of this process: the connection is closed");
      request.signal?.throwIfAborted();
      const abort = new AbortController();
      const onAbort = () => abort.abort(request.signal!.reason);
      request.signal?.addEventListener("abort", onAbort, { once: true });
      open.add(abort);
      const done = () => {
        request.signal?.removeEventListener("abort", onAbort);
        open.delete(abort);
      };
      try {
        const response = await orAbort(
          handler.handle({
            method: request.method,
            path: request.path,
            headers: joinHeaders(request.headers),
            ...(request.body === undefined ? {} : { body: request.body }),
            user,
            signal: abort.signal,
          }),
          abort.signal,
        );
        return toTransportResponse(response, abort, done);
      } catch (error) {
        done();
        throw error;
      }
    },
    close() {
      closed = true;
      for (const abort of open) abort.abort(new TransportError("The connection to the API server was closed"));
      open.clear();
    },
  };
}

/** Joins repeated header values with commas, as an HTTP server does. */
function joinHeaders(headers: TransportRequest["headers"] = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([k, v]) => [k, typeof v === "string" ? v : v.join(", ")]));
}

function toTransportResponse(response: ServerResponse, abort: AbortController, done: () => void): TransportResponse {
  const { body } = response;
  const stream = typeof body === "string" || body instanceof Uint8Array ? undefined : body;
  if (!stream) done();
  async function* chunks(): AsyncIterable<string> {
    try {
      if (stream) yield* abortable(stream, abort);
      else yield typeof body === "string" ? body : new TextDecoder().decode(body as Uint8Array);
    } finally {
      done();
    }
  }
  return {
    status: response.status,
    headers: response.headers,
    async text() {
      if (typeof body === "string") return body;
      if (body instanceof Uint8Array) return new TextDecoder().decode(body);
      let text = "";
      try {
        for await (const chunk of abortable(body, abort)) text += chunk;
      } finally {
        done();
      }
      return text;
    },
    chunks,
    lines: (_limit, options) => streamLines(chunks(), undefined, options),
  };
}

/**
 * Wraps a stream so that an abort interrupts it immediately, even if the producer is blocked. Aborts the request if the
 * consumer stops early.
 */
async function* abortable(stream: AsyncIterable<string>, abort: AbortController): AsyncIterable<string> {
  const iterator = stream[Symbol.asyncIterator]();
  let ended = false;
  try {
    for (;;) {
      const next = await orAbort(iterator.next(), abort.signal);
      if (next.done) {
        ended = true;
        return;
      }
      yield next.value;
    }
  } finally {
    if (!ended) {
      abort.abort(new DOMException("The client stopped reading the response", "AbortError"));
      // This is not awaited, because a blocked generator would also block the consumer.
      iterator.return?.().catch(() => {});
    }
  }
}
