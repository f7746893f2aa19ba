/** Reads requests and writes responses on both HTTP/1.1 and HTTP/2. @module */
import { Buffer, isUtf8 } from "node:buffer";
import type { IncomingMessage, ServerResponse as Http1Response } from "node:http";
import type { Http2ServerRequest, ServerHttp2Stream } from "node:http2";
import type { Writable } from "node:stream";
import { once } from "node:events";
import { createGzip } from "node:zlib";
import { type ApiStatus, failure } from "../../shared/kube/client/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { badRequest, type ServerResponse, StreamInterrupted, tooLarge } from "../generic/mod.ts";

export type Incoming = IncomingMessage | Http2ServerRequest;
/** The destination of a response. HTTP/2 uses the stream directly, because `Http2ServerResponse` sends an extra frame. */
export type Outgoing = Writable & (Http1Response | ServerHttp2Stream);

const NON_ASCII = /[\x80-\xff]/;

/** The default request body limit in bytes, which matches kube-apiserver. */
export const MAX_BODY = 3 * 1024 * 1024;
/** As in kube-apiserver, responses of at least this size are compressed for clients that accept gzip. */
const MIN_GZIP_SIZE = 128 * 1024;

/** The chunk size for large responses. Small chunks let the allocator reuse memory. */
const CHUNK_SIZE = 65_536;

/** The client disconnected or stopped reading, so the response cannot be delivered. */
export class ClientDisconnected extends Error {
  override readonly name = "ClientDisconnected";
}

/**
 * Decodes a header value or the path of an HTTP/2 request as UTF-8. The runtime provides one character per byte.
 *
 * @throws StatusError 400 if the value is not valid UTF-8.
 */
export function decodeHeader(request: Incoming, value: string): string {
  if (request.httpVersionMajor < 2 || !NON_ASCII.test(value)) return value;
  const bytes = Buffer.from(value, "latin1");
  if (!isUtf8(bytes)) throw badRequest("The request path and headers must be valid UTF-8");
  return bytes.toString();
}

/** Returns the request headers with lowercase names and without HTTP/2 pseudo-headers. */
export function readHeaders(request: Incoming): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(request.headers)) {
    if (value === undefined || name.startsWith(":")) continue;
    headers[name] = decodeHeader(request, Array.isArray(value) ? value.join(", ") : String(value));
  }
  return headers;
}

/**
 * Reads the request body. Returns undefined if it is empty.
 * @throws StatusError 413 if the body exceeds `limit` bytes, or 408 if it does not arrive within `ms`.
 * @throws ClientDisconnected if the client disconnects.
 */
export function readRequestBody(
  request: Incoming,
  options: { limit: number; ms: number; clock: Clock },
): Promise<Buffer | undefined> {
  const { headers, method } = request;
  const declared = headers["content-length"];
  if (declared === undefined && headers["transfer-encoding"] === undefined && (method === "GET" || method === "HEAD")) {
    return Promise.resolve(undefined);
  }
  if (Number(declared ?? 0) > options.limit) return Promise.reject(tooLarge(`limit is ${options.limit}`));
  // If the client disconnected during authentication or while queued, the "close" event has already fired.
  if (isAborted(request)) {
    return Promise.reject(new ClientDisconnected("The client disconnected before its request was read"));
  }
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    const done = (settle: () => void) => {
      cancel();
      request.off("data", onData).off("end", onEnd).off("close", onClose).off("error", onClose);
      settle();
    };
    const onData = (chunk: Buffer) => {
      size += chunk.length;
      if (size <= options.limit) chunks.push(chunk);
      else done(() => reject(tooLarge(`limit is ${options.limit}`)));
    };
    // A reset HTTP/2 stream also emits "end", although its body is incomplete.
    const onEnd = () =>
      isAborted(request) ? onClose() : done(() => resolve(chunks.length > 0 ? Buffer.concat(chunks) : undefined));
    const onClose = () =>
      done(() => reject(new ClientDisconnected("The client disconnected while sending the request")));
    const cancel = options.clock.after(options.ms, () => {
      const message = `Timeout: the request body was not received within ${Math.round(options.ms / 1000)} s`;
      done(() => reject(failure(408, "Timeout", message)));
    });
    request.on("data", onData).on("end", onEnd).on("close", onClose).on("error", onClose);
  });
}

function isAborted(request: Incoming): boolean {
  return "stream" in request ? isClosed(request.stream) : request.destroyed;
}

function isClosed(response: Outgoing): boolean {
  return response.destroyed || response.closed;
}

/** Discards the request body. Resolves when it ends, after `bytes` bytes or after `ms`, whichever comes first. */
export function discardRequestBody(
  request: Incoming,
  options: { bytes: number; ms: number; clock: Clock },
): Promise<void> {
  return new Promise((resolve) => {
    let remaining = options.bytes;
    const done = () => {
      cancel();
      request.off("data", onData).off("end", done).off("close", done).off("error", done);
      // Keep the stream flowing after its "data" listener is removed.
      request.resume();
      resolve();
    };
    const onData = (chunk: Buffer) => {
      if ((remaining -= chunk.length) < 0) done();
    };
    const cancel = options.clock.after(options.ms, done);
    request.on("data", onData).on("end", done).on("close", done).on("error", done);
  });
}

export function toStatusResponse(status: ApiStatus): ServerResponse {
  const headers: Record<string, string> = { "content-type": "application/json", "cache-control": "no-cache, private" };
  const wait = status.details?.retryAfterSeconds;
  if (wait !== undefined) headers["retry-after"] = String(wait);
  return { status: status.code, headers, body: stringifyJson(status) };
}

/** Writes the status and the headers. Each character of a header value is sent as one byte. */
function writeHead(response: Outgoing, status: number, headers: Record<string, string>): void {
  if (isClosed(response)) throw new ClientDisconnected("The client disconnected before the response was complete");
  if ("respond" in response) return response.respond({ ":status": status, ...headers });
  response.writeHead(status, headers);
  if (!NON_ASCII.test(headers["warning"] ?? "")) return;
  // Deno encodes HTTP/1.1 headers as UTF-8 when it batches them with the body, which would encode the warning twice.
  // Send the headers in a separate write instead.
  response.write("", "latin1");
  response.uncork();
}

interface WriteTimeouts {
  /** Time after which a client that reads nothing is disconnected. */
  stallMs: number;
  /** Ends the wait for a slow client without an error. */
  stop?: AbortSignal;
  clock: Clock;
}

/**
 * Writes a response whose body is already in memory. A large body is sent in chunks, and each chunk is compressed
 * while the client reads the previous one.
 * @throws ClientDisconnected
 */
export async function writeBuffered(
  response: Outgoing,
  result: { status: number; headers: Record<string, string>; body: string | Uint8Array },
  options: { acceptEncoding: string | undefined; head: boolean } & WriteTimeouts,
): Promise<void> {
  const headers: Record<string, string> = { ...result.headers };
  const { body } = result;
  if (isClosed(response)) return;
  if (
    headers["content-encoding"] === undefined && body.length >= MIN_GZIP_SIZE && acceptsGzip(options.acceptEncoding)
  ) {
    headers["content-encoding"] = "gzip";
    headers["vary"] = "Accept-Encoding";
    writeHead(response, result.status, headers);
    if (options.head) response.end();
    else await writeGzipped(response, body, options);
    return;
  }
  if (body.length < MIN_GZIP_SIZE || options.head) {
    const bytes = typeof body === "string" ? Buffer.from(body) : body;
    headers["content-length"] = String(bytes.length);
    writeHead(response, result.status, headers);
    if (options.head || bytes.length === 0 || response.writableEnded) response.end();
    else response.end(bytes);
    return;
  }
  headers["content-length"] = String(Buffer.byteLength(body));
  writeHead(response, result.status, headers);
  for (const chunk of splitIntoChunks(body)) await writeChunk(response, chunk, options);
  response.end();
}

async function writeGzipped(response: Outgoing, body: string | Uint8Array, options: WriteTimeouts): Promise<void> {
  const gzip = createGzip({ level: 1 });
  const written = (async () => {
    for await (const chunk of gzip) await writeChunk(response, chunk, options);
  })();
  let failed = false;
  written.catch(() => {
    failed = true;
    gzip.destroy();
  });
  for (const chunk of splitIntoChunks(body)) {
    if (failed) break;
    if (!gzip.write(chunk)) await Promise.race([once(gzip, "drain"), written]);
  }
  gzip.end();
  await written;
  response.end();
}

/** Splits a body into byte chunks without splitting a surrogate pair. */
function* splitIntoChunks(body: string | Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < body.length;) {
    let to = Math.min(at + CHUNK_SIZE, body.length);
    if (typeof body === "string" && to < body.length && (body.charCodeAt(to - 1) & 0xfc00) === 0xd800) to--;
    yield typeof body === "string" ? Buffer.from(body.slice(at, to)) : body.subarray(at, to);
    at = to;
  }
}

function acceptsGzip(header: string | undefined): boolean {
  for (const part of (header ?? "").split(",")) {
    const [name, ...parameters] = part.split(";").map((p) => p.trim().toLowerCase());
    if (name === "gzip" || name === "*") return !parameters.some((p) => /^q=0(\.0*)?$/.test(p));
  }
  return false;
}

/**
 * Writes a streaming response with backpressure until the body ends or `stop` is aborted.
 * @throws ClientDisconnected if the client disconnects or reads nothing for `stallMs`. Errors of the body are passed through.
 */
export async function writeStream(
  response: Outgoing,
  result: Omit<ServerResponse, "body"> & { body: AsyncIterable<string | Uint8Array> },
  options: { stop: AbortSignal } & WriteTimeouts,
): Promise<void> {
  writeHead(response, result.status, result.headers);
  // Send the headers now, so that the client sees the watch as established before the first event.
  if ("flushHeaders" in response) response.flushHeaders();
  const chunks = result.body[Symbol.asyncIterator]();
  // Racing every chunk against one long-lived promise would retain all chunks in memory, so a callback is used.
  let onStop = () => {};
  let wasStopped = options.stop.aborted;
  const stopping = () => {
    wasStopped = true;
    onStop();
  };
  options.stop.addEventListener("abort", stopping, { once: true });
  try {
    // On HTTP/2, the response to a HEAD request has already ended with its headers.
    while (!wasStopped && !response.writableEnded) {
      const next = await new Promise<IteratorResult<string | Uint8Array> | undefined>((resolve, reject) => {
        onStop = () => resolve(undefined);
        chunks.next().then(resolve, reject);
      });
      if (!next || next.done) break;
      await writeChunk(response, encodeChunk(next.value), options);
    }
  } finally {
    options.stop.removeEventListener("abort", stopping);
    // Do not await this, because a generator that is waiting for an event returns only after the request is aborted.
    chunks.return?.(undefined)?.then(undefined, () => {});
  }
  if (wasStopped && result.abortsOnShutdown) throw new StreamInterrupted("The server is shutting down");
  if (!isClosed(response)) response.end();
}

let lastText = "";
let lastBytes = Buffer.alloc(0);

/** Encodes a chunk. The last result is cached, because a watch event is sent to all its watchers in succession. */
function encodeChunk(text: string | Uint8Array): Uint8Array {
  if (typeof text !== "string") return text;
  if (text !== lastText) {
    lastBytes = Buffer.from(text);
    lastText = text;
  }
  return lastBytes;
}

/** Writes a chunk and waits until the client is ready for more or `options.stop` is aborted. @throws ClientDisconnected */
async function writeChunk(response: Outgoing, chunk: Uint8Array, options: WriteTimeouts): Promise<void> {
  if (isClosed(response)) throw new ClientDisconnected("The client disconnected before the response was complete");
  if (!response.write(chunk)) await waitForDrain(response, response, options);
  const socket = "session" in response ? response.session?.socket : undefined;
  if (socket && isCongested(socket)) await waitForDrain(socket, response, options);
}

/**
 * Reports whether more than 1 MiB is waiting to be sent on a socket. Deno's HTTP/2 sessions respect flow control but
 * ignore TCP backpressure, so a client that grants large windows and never reads could otherwise exhaust memory.
 */
export function isCongested(socket: Writable): boolean {
  return socket.writableLength > 2 ** 20;
}

async function waitForDrain(
  target: Writable,
  response: Writable,
  { clock, stallMs, stop }: WriteTimeouts,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const onDrain = () => resolve();
  const onClose = () => reject(new ClientDisconnected("The client disconnected before the response was complete"));
  const cancelTimeout = clock.after(
    stallMs,
    () => reject(new ClientDisconnected("The client stopped reading the response")),
  );
  // The socket of an HTTP/2 session is a proxy that throws after the session ends, so bind the method now.
  const removeListener = target.removeListener.bind(target);
  target.on("drain", onDrain);
  response.on("close", onClose);
  stop?.addEventListener("abort", onDrain);
  if (response.destroyed) onClose();
  else if (stop?.aborted) onDrain();
  try {
    await promise;
  } finally {
    cancelTimeout();
    removeListener("drain", onDrain);
    response.off("close", onClose);
    stop?.removeEventListener("abort", onDrain);
  }
}
