/** An HTTP/2 client connection that respects the server's stream limit and detects a dead peer with pings. @module */
import http2 from "node:http2";
import type { TransportRequest, TransportResponse } from "../contract.ts";
import { LostConnectionError, markNotProcessed } from "./http_errors.ts";
import { type Clock, startPeerTimeout } from "../../../base/runtime/mod.ts";
import { joinChunks, streamLines } from "./lines.ts";

const { NGHTTP2_CANCEL, NGHTTP2_NO_ERROR, NGHTTP2_REFUSED_STREAM } = http2.constants;

/** The concurrent stream limit to assume when the server does not announce one, as in Go's client. */
const DEFAULT_STREAMS = 100;
/** How long to wait for the server's initial SETTINGS frame. */
const SETTINGS_MS = 5_000;

export interface PoolTiming {
  pingIntervalMs: number;
  pingTimeoutMs: number;
  clock: Clock;
}

export class Http2Connection {
  /** Resolves when the server's limits are known. Rejects if the session closes first. */
  readonly ready: Promise<void>;
  readonly #session: http2.ClientHttp2Session;
  readonly #authority: string;
  readonly #timing: PoolTiming;
  #streams = 0;
  #maxStreams = DEFAULT_STREAMS;
  #usable = true;
  #stopPing = () => {};
  #error: Error | undefined;

  constructor(session: http2.ClientHttp2Session, authority: string, timing: PoolTiming, onClose: () => void) {
    this.#session = session;
    this.#authority = authority;
    this.#timing = timing;
    this.ready = new Promise((resolve, reject) => {
      const stop = timing.clock.after(SETTINGS_MS, resolve);
      session.on("remoteSettings", (settings) => {
        this.#maxStreams = Math.max(1, Math.min(settings.maxConcurrentStreams ?? DEFAULT_STREAMS, 2 ** 31));
        stop();
        resolve();
      });
      session.on("error", (error) => this.#error ??= error);
      session.on("goaway", () => this.drain());
      session.on("close", () => {
        this.#usable = false;
        this.#stopPing();
        stop();
        onClose();
        reject(this.#error ?? new LostConnectionError("the server closed the connection"));
      });
    });
    this.ready.catch(() => {});
    this.#schedulePing();
  }

  /** Reserves a stream slot. Returns false if the connection is full or closing. */
  reserve(): boolean {
    if (!this.#usable || this.#session.closed || this.#session.destroyed || this.#streams >= this.#maxStreams) {
      return false;
    }
    this.#streams++;
    return true;
  }

  /** Stops accepting new streams and closes the session after the last one ends. */
  drain(): void {
    this.#usable = false;
    if (this.#streams === 0 && !this.#session.destroyed) this.#session.close();
  }

  destroy(error: Error): void {
    this.#usable = false;
    this.#error ??= error;
    this.#stopPing();
    if (!this.#session.destroyed) this.#session.destroy(error);
  }

  /** Sends a request in a slot obtained from `reserve()`. The slot is released when the stream closes. */
  request(request: TransportRequest): Promise<TransportResponse> {
    return new Promise((resolve, reject) => {
      let stream: http2.ClientHttp2Stream;
      try {
        request.beforeSend?.();
        request.signal?.throwIfAborted();
        stream = this.#session.request({
          ...request.headers,
          ":method": request.method,
          ":path": request.path,
          ":scheme": "https",
          ":authority": this.#authority,
        }, { endStream: request.body === undefined });
      } catch (error) {
        this.#releaseSlot();
        reject(request.signal?.aborted ? request.signal.reason : markNotProcessed(error as Error));
        return;
      }
      let responded = false;
      let failure: Error | undefined;
      const onAbort = () => stream.close(NGHTTP2_CANCEL);
      request.signal?.addEventListener("abort", onAbort, { once: true });
      stream.on("error", (error) => failure ??= error);
      stream.once("close", () => {
        request.signal?.removeEventListener("abort", onAbort);
        this.#releaseSlot();
        if (responded) return;
        if (request.signal?.aborted) return reject(request.signal.reason);
        const error = new LostConnectionError(
          (failure ?? this.#error)?.message || "the server closed the stream without a response",
          { cause: failure },
        );
        reject(stream.rstCode === NGHTTP2_REFUSED_STREAM ? markNotProcessed(error) : error);
      });
      stream.once("response", (headers) => {
        responded = true;
        resolve(this.#toTransportResponse(stream, headers, request.signal));
      });
      if (request.body !== undefined) stream.end(request.body);
      if (request.signal?.aborted) onAbort();
    });
  }

  #releaseSlot(): void {
    this.#streams--;
    if (!this.#usable) this.drain();
  }

  #toTransportResponse(
    stream: http2.ClientHttp2Stream,
    headers: http2.IncomingHttpHeaders,
    signal: AbortSignal | undefined,
  ): TransportResponse {
    const lost = () =>
      new LostConnectionError(this.#error?.message ?? "the connection was lost before the response was complete");
    let complete = false;
    // A broken session also ends its streams, so a response is complete only if it ends without a reset code. The
    // listener is added now, because an empty response ends before the caller starts reading.
    stream.once("end", () => complete = true);
    async function* readChunks(): AsyncIterable<string> {
      stream.setEncoding("utf8");
      try {
        if (stream.destroyed && !stream.readableEnded && stream.readableLength === 0) throw lost();
        for await (const chunk of stream) yield chunk as string;
        if (signal?.aborted) throw signal.reason;
        if (!complete || (stream.rstCode ?? 0) !== NGHTTP2_NO_ERROR) throw lost();
      } catch (error) {
        throw signal?.aborted ? signal.reason : error;
      } finally {
        if (!complete && !stream.closed) stream.close(NGHTTP2_CANCEL);
      }
    }
    const plain: Record<string, string> = {};
    for (const [name, value] of Object.entries(headers)) if (!name.startsWith(":")) plain[name] = String(value);
    return {
      status: Number(headers[":status"]),
      headers: plain,
      text: (limit) => joinChunks(readChunks(), limit),
      chunks: readChunks,
      lines: (limit, options) => streamLines(readChunks(), limit, options),
    };
  }

  #schedulePing(): void {
    const { clock, pingIntervalMs, pingTimeoutMs } = this.#timing;
    this.#stopPing = clock.after(pingIntervalMs, () => {
      if (this.#session.destroyed) return;
      this.#stopPing = startPeerTimeout(
        clock,
        pingTimeoutMs,
        () => this.destroy(new LostConnectionError(`no response to a ping within ${pingTimeoutMs / 1000} s`)),
      );
      this.#session.ping((error) => {
        this.#stopPing();
        if (!error && !this.#session.destroyed) this.#schedulePing();
      });
    });
  }
}
