/** Requests to an OpenID Connect issuer. @module */
import { type JsonObject, parseJsonObject } from "../json/mod.ts";
import { type RequestOptions, sendRequest } from "../net/mod.ts";

const MAX_REDIRECTS = 10;

/** An issuer responded with an error status. */
export class IssuerError extends Error {
  override readonly name = "IssuerError";

  constructor(status: number, readonly retryAfterMs = 0) {
    super(`the OIDC issuer returned HTTP ${status}`);
  }
}

/**
 * Returns the body of a GET request. It follows redirects, but never from HTTPS to HTTP, and sends the headers only to
 * the first origin.
 * @throws IssuerError, or an Error of the connection. Messages contain no part of the response.
 */
export async function fetchFromIssuer(address: string, options: RequestOptions): Promise<string> {
  let url = new URL(address);
  const { origin } = url;
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const headers = url.origin === origin ? options.headers ?? {} : {};
    const response = await sendRequest(url, { ...options, headers });
    if (response.status === 200) return response.text;
    const location = [301, 302, 303, 307, 308].includes(response.status) && response.headers.get("location");
    const next = location ? URL.parse(location, url) : null;
    if (!next) throw new IssuerError(response.status, response.retryAfterMs);
    if (![url.protocol, "https:"].includes(next.protocol)) {
      throw new Error("the OIDC issuer redirects to a URL without TLS");
    }
    url = next;
  }
  throw new Error(`the OIDC issuer redirects more than ${MAX_REDIRECTS} times`);
}

/** Returns an issuer's discovery document. @throws as {@link fetchFromIssuer} */
export async function fetchDiscovery(issuerUrl: string, options: RequestOptions): Promise<JsonObject> {
  const url = `${issuerUrl.replace(/\/+$/, "")}/.well-known/openid-configuration`;
  const document = parseJsonObject(await fetchFromIssuer(url, options));
  if (!document) throw new Error("the OIDC discovery document is not a JSON object");
  return document;
}
