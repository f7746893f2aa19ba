/** Verifies webhook signatures and tokens with constant-time comparisons. @module */
import { Buffer } from "node:buffer";
import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import { readJsonText } from "./push.ts";

/** Headers that carry a hex HMAC-SHA256 of the body, optionally prefixed with `sha256=`. */
const SIGNATURE_HEADERS = [
  // GitHub, Gitea and Forgejo send this header.
  "x-hub-signature-256",
  "x-gitea-signature",
  "x-forgejo-signature",
  "x-gogs-signature",
  // Bitbucket uses this header for SHA-256. GitHub uses it for a legacy SHA-1 signature, which is ignored.
  "x-hub-signature",
  "x-signature",
];
/** Headers that identify a request as coming from a Git provider. */
const PROVIDER_HEADERS = [
  "x-github-event",
  "x-gitlab-event",
  "x-gitea-event",
  "x-forgejo-event",
  "x-gogs-event",
  "x-event-key",
];

/** Maximum difference between a signed timestamp and this server's clock. */
const MAX_SKEW_MS = 300_000;

export function constantTimeEqual(a: string, b: string): boolean {
  const digest = (text: string) => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}

/**
 * Verifies a webhook's signature. Generic clients need none, because they know the URL token and can only trigger a
 * fetch. Unsigned requests from a Git provider are rejected so that a missing secret is noticed.
 * @returns `expired` if the signature is valid but its timestamp suggests a replay
 */
export function verifyWebhookSignature(
  headers: Readonly<Record<string, string>>,
  body: Uint8Array | string,
  secret: string,
  nowMs: number,
): "valid" | "invalid" | "expired" | "unsigned" {
  if (headers["webhook-signature"] !== undefined) return verifyStandardWebhook(headers, body, secret, nowMs);
  const token = headers["x-gitlab-token"];
  if (token !== undefined) return constantTimeEqual(token, secret) ? "valid" : "invalid";
  for (const name of SIGNATURE_HEADERS) {
    const value = headers[name];
    if (value === undefined || value.startsWith("sha1=")) continue;
    const actual = Buffer.from(value.replace(/^sha256=/, ""), "hex");
    const signs = (data: Uint8Array | string): boolean => {
      const expected = createHmac("sha256", secret).update(data).digest();
      return actual.length === expected.length && timingSafeEqual(actual, expected);
    };
    if (signs(body)) return "valid";
    // Of a form, Gitea signs only the JSON.
    const text = typeof body === "string" ? body : new TextDecoder().decode(body);
    return signs(readJsonText(text, headers["content-type"])) ? "valid" : "invalid";
  }
  return PROVIDER_HEADERS.some((name) => headers[name] !== undefined) ? "unsigned" : "valid";
}

/**
 * Verifies a Standard Webhooks signature, which GitLab uses for signing tokens. It is a base64 HMAC-SHA256 of the ID,
 * timestamp and body. A sender that is rotating its key may send several signatures, and one must match.
 */
function verifyStandardWebhook(
  headers: Readonly<Record<string, string>>,
  body: Uint8Array | string,
  secret: string,
  nowMs: number,
): "valid" | "invalid" | "expired" {
  const { "webhook-id": id = "", "webhook-timestamp": sent = "", "webhook-signature": signatures = "" } = headers;
  const key = Buffer.from(secret.replace(/^whsec_/, ""), "base64");
  const expected = createHmac("sha256", key).update(`${id}.${sent}.`).update(body).digest("base64");
  if (!signatures.split(" ").some((signature) => constantTimeEqual(signature, `v1,${expected}`))) return "invalid";
  // A missing or non-numeric timestamp yields NaN and is treated as expired.
  return Math.abs(nowMs - Number(sent || NaN) * 1000) <= MAX_SKEW_MS ? "valid" : "expired";
}
