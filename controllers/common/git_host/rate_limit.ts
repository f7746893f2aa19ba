/** Interprets the rate limit headers of GitHub and GitLab. @module */
import { type HttpResponse, MAX_RETRY_AFTER_MS } from "../../../shared/base/net/mod.ts";

/** GitHub's minimum wait after a secondary rate limit. */
const RATE_LIMIT_MS = 60_000;

/** Returns the ms to wait before the next request. A successful response can also have used up the quota. */
export function getRequestedDelay({ status, text, retryAfterMs, headers }: HttpResponse, now: number): number {
  const read = (name: string): string | null => headers.get(`x-ratelimit-${name}`) ?? headers.get(`ratelimit-${name}`);
  const reset = read("remaining") === "0" ? Number(read("reset")) * 1000 : 0;
  const minimum = status === 429 || (status === 403 && /rate limit/i.test(text)) ? RATE_LIMIT_MS : 0;
  return retryAfterMs ?? Math.min(Math.max(reset - now || 0, minimum), MAX_RETRY_AFTER_MS);
}
