/** Sends one HTTP request with a time limit and a size limit. @module */
import { Buffer } from "node:buffer";
import { type Clock, systemClock } from "../runtime/mod.ts";
import { limitBytes } from "./body.ts";
import { parseRetryAfter } from "./retry_after.ts";
import { HttpSession, type SessionOptions, type SessionRequest } from "./session.ts";
import { NetworkTimeoutError } from "./connect.ts";

export interface RequestOptions extends SessionOptions, SessionRequest {
  /** Timeout for the complete response. @default 30_000 */
  timeoutMs?: number;
  /** Maximum size of the response body. @default 1 MiB */
  maxBytes?: number;
  clock?: Clock;
}

export interface HttpResponse {
  status: number;
  headers: Headers;
  /** The body, decoded as UTF-8. */
  text: string;
  /** The delay that the Retry-After header requests, at most one hour. */
  retryAfterMs: number | undefined;
}

/**
 * Sends a request with the system's trust roots and proxy variables. It neither follows redirects nor retries, and
 * the caller must check the status.
 * @throws ResponseTooLargeError, ProxyError, an Error for a timeout or a failed connection, or the abort reason.
 * Messages contain no path, query or header value.
 */
export async function sendRequest(address: URL | string, options: RequestOptions = {}): Promise<HttpResponse> {
  const { timeoutMs = 30_000, maxBytes = 2 ** 20, clock = systemClock } = options;
  const url = URL.parse(address);
  if (!url) throw new TypeError("the address is not a URL");
  const session = new HttpSession(options);
  const timeout = new AbortController();
  const stopTimer = clock.after(
    timeoutMs,
    () => timeout.abort(new NetworkTimeoutError(`the request to ${url.host} timed out after ${timeoutMs / 1000} s`)),
  );
  try {
    const signal = AbortSignal.any([timeout.signal, options.signal ?? []].flat());
    const { status, headers, body } = await session.send(url, { ...options, signal });
    const chunks = await Array.fromAsync(limitBytes(body ?? [], maxBytes, `the response from ${url.host}`));
    const text = new TextDecoder().decode(Buffer.concat(chunks));
    return { status, headers, text, retryAfterMs: parseRetryAfter((name) => headers.get(name), clock.now()) };
  } finally {
    stopTimer();
    session.close();
  }
}
