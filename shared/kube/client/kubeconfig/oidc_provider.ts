/** Implements kubectl's auth-provider `oidc`, which sends an ID token and renews it with a refresh token. @module */
import { type Environment, type RequestOptions, sendRequest } from "../../../base/net/mod.ts";
import { decodeTokenPart, fetchDiscovery, readTimeClaim } from "../../../base/oidc/mod.ts";
import type { Clock } from "../../../base/runtime/mod.ts";
import { orAbort } from "../abort.ts";
import { TransportError } from "../contract.ts";
import type { Credential, CredentialSource } from "../http/transport_http.ts";
import { type OidcTokens, openTokenStore, type TokenOwner } from "./oidc_token_store.ts";
import type { PemSource } from "./pem.ts";
import { parseJsonObject } from "../../../base/json/mod.ts";

/** The `auth-provider` section of a kubeconfig user. */
export interface OidcSpec extends TokenOwner {
  clientSecret: string | undefined;
  ca: PemSource | undefined;
  tokens: OidcTokens;
}

interface OidcOptions {
  clock: Clock;
  /** Describes the origin of the kubeconfig in error messages. */
  label: string;
  /** The issuer's PEM-encoded CA certificates. @default the system's */
  ca: string | undefined;
  env?: Environment | undefined;
}

/** As in client-go, a token is renewed this long before it expires. */
const EXPIRY_MARGIN_MS = 10_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** The errors of RFC 6749. Any other text of a response may repeat a token. */
const ERROR_CODES = /^(invalid_(request|client|grant|scope)|unauthorized_client|unsupported_grant_type)$/;

/**
 * Provides the ID token. Concurrent callers share one refresh.
 * @param certificate a client certificate to present in addition
 */
export function oidcCredentials(spec: OidcSpec, certificate: Credential, options: OidcOptions): CredentialSource {
  const { clock, ca, env } = options;
  const closed = new AbortController();
  const request = { ca, onlyCa: true, env, clock, timeoutMs: REQUEST_TIMEOUT_MS };
  let { tokens } = spec;
  let expires = readExpiry(tokens);
  let running: Promise<void> | undefined;
  const isValid = () => clock.now() + EXPIRY_MARGIN_MS < expires;

  function use(next: OidcTokens): void {
    tokens = next;
    expires = readExpiry(next);
  }

  async function refresh(): Promise<void> {
    using store = await openTokenStore(spec);
    if (store?.tokens) use(store.tokens);
    if (isValid()) return;
    const refreshToken = tokens["refresh-token"];
    if (!refreshToken) throw new Error("it has no valid id-token and no refresh-token; log in again");
    const { token_endpoint: endpoint } = await fetchDiscovery(spec.issuerUrl, { ...request, signal: closed.signal });
    const url = URL.parse(String(endpoint));
    if (!url || ![new URL(spec.issuerUrl).protocol, "https:"].includes(url.protocol)) {
      throw new Error("the OIDC discovery document has no https token_endpoint");
    }
    // This request is not canceled, because its response may contain the only valid refresh token.
    const issued = await redeem(url, refreshToken, spec, request);
    use({ "id-token": issued["id-token"], "refresh-token": issued["refresh-token"] ?? refreshToken });
    await store?.save(tokens);
    if (!tokens["id-token"]) {
      throw new Error("the OIDC issuer returned no id_token; log in again with the scope openid");
    }
  }

  return {
    async get(signal) {
      if (!isValid()) {
        running ??= refresh().catch(({ message }: Error) => {
          throw new TransportError(
            `Cannot refresh the ID token of user "${spec.userName}" in ${options.label}: ${message}`,
          );
        }).finally(() => running = undefined);
        await orAbort(running, signal);
      }
      return { ...certificate, authorization: `Bearer ${tokens["id-token"]}` };
    },
    invalidate: () => false,
    close: () => closed.abort(new Error("the client was closed")),
  };
}

function readExpiry(tokens: OidcTokens): number {
  return readTimeClaim(decodeTokenPart(tokens["id-token"] ?? "", "claims")?.exp);
}

/** Like client-go, sends the client's credentials in a header, and in the form if that fails. */
async function redeem(url: URL, refreshToken: string, spec: OidcSpec, request: RequestOptions): Promise<OidcTokens> {
  const { clientId, clientSecret = "" } = spec;
  const post = async (headers: Record<string, string>, fields: Record<string, string>) => {
    const { status, text } = await sendRequest(url, {
      ...request,
      method: "POST",
      headers: { "content-type": "application/x-www-form-urlencoded", accept: "application/json", ...headers },
      body: String(new URLSearchParams({ grant_type: "refresh_token", refresh_token: refreshToken, ...fields })),
    });
    const body = parseJsonObject(text) ?? {};
    return { status, body, isIssued: status < 300 && !body.error };
  };
  const basic = btoa([clientId, clientSecret].map(encodeURIComponent).join(":"));
  const first = await post({ authorization: `Basic ${basic}` }, {});
  const last = first.isIssued
    ? first
    : await post({}, { client_id: clientId, ...(clientSecret && { client_secret: clientSecret }) });
  if (last.isIssued) {
    const read = (token: unknown) => typeof token === "string" && token !== "" ? token : undefined;
    return { "id-token": read(last.body.id_token), "refresh-token": read(last.body.refresh_token) };
  }
  // The issuer may support only one of the two methods.
  const { status, body } = last.body.error === "invalid_client" ? first : last;
  const code = ERROR_CODES.test(String(body.error)) ? ` (${body.error})` : "";
  const fix = body.error === "invalid_client" ? "check client-id and client-secret" : "log in again";
  throw new Error(
    `the OIDC issuer returned HTTP ${status}${code}; ${status < 500 && status !== 429 ? fix : "retry later"}`,
  );
}
