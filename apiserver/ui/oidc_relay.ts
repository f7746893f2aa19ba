/**
 * Relays the browser's OpenID Connect requests to the configured issuer. The page therefore connects only to its own
 * origin, the issuer does not have to support CORS, and the client secret stays on the server.
 * @module
 */
import { asStrings, getString } from "../../shared/base/json_fields/mod.ts";
import { type JsonObject, parseJsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import { type HttpResponse, sendRequest } from "../../shared/base/net/mod.ts";
import type { Logger } from "../../shared/base/runtime/mod.ts";
import { readRequiredFile } from "../serving/mod.ts";
import { createResponse, type UiResponse } from "./static_files.ts";

export interface UiOidcOptions {
  issuerUrl: string;
  clientId: string;
  /** It is read for each request, so that a rotated secret needs no restart. */
  clientSecretFile?: string;
  caFile?: string;
  usernameClaim?: string;
  groupsClaim?: string;
  extraScopes?: readonly string[];
  /** Replaces the default and extra scopes. */
  scopes?: readonly string[];
}

const DISCOVERY_TTL_MS = 60_000;

/** The parameters of the relayed grants. Any other grant would let an anonymous caller act with the client secret. */
const GRANTS = new Map([
  ["authorization_code", ["code", "code_verifier", "redirect_uri"]],
  ["refresh_token", ["refresh_token"]],
]);
const SECRET_PARAMETERS = ["code", "code_verifier", "refresh_token", "token"];

export class OidcRelay {
  #discovery: { document: Promise<JsonObject>; expiresAt: number } | undefined;

  constructor(private readonly options: UiOidcOptions, private readonly logger: Logger) {}

  /** The scopes that provide the claims from which the API server derives the user, and the configured ones. */
  get scopes(): string[] {
    if (this.options.scopes) return [...this.options.scopes];
    const { usernameClaim = "sub", groupsClaim, extraScopes = [] } = this.options;
    const forName = usernameClaim === "sub" ? [] : usernameClaim === "email" ? ["email"] : ["email", "profile"];
    return [...new Set(["openid", ...forName, ...groupsClaim ? ["groups"] : [], ...extraScopes])];
  }

  /** Responds with the issuer's discovery document. */
  discover(): Promise<UiResponse> {
    return this.#respond(async () => toResponse(200, await this.#getDiscovery()));
  }

  /** Exchanges an authorization code or a refresh token. */
  async exchange(given: URLSearchParams): Promise<UiResponse> {
    const grant = given.get("grant_type") ?? "authorization_code";
    const names = GRANTS.get(grant);
    if (!names) return toResponse(400, { error: "unsupported_grant_type" });
    const missing = names.find((name) => !given.get(name));
    if (missing) return toResponse(400, { error: "invalid_request", error_description: `${missing} is missing` });
    const form = { grant_type: grant, ...Object.fromEntries(names.map((name) => [name, given.get(name)!])) };
    return await this.#respond(async () => {
      const { status, body } = await this.#post("token_endpoint", form);
      if (status !== 200) return toResponse(status, body);
      if (!body["access_token"] && !body["id_token"]) throw new Error("The OIDC issuer's response has no token");
      // The access token may be valid for the issuer's other APIs. The browser's library only requires the field.
      const { id_token, refresh_token } = body;
      const tokens = { ...id_token ? { id_token } : {}, ...refresh_token ? { refresh_token } : {} };
      return toResponse(200, { ...tokens, access_token: "withheld", token_type: "Bearer" });
    });
  }

  /** Revokes a refresh token, if the issuer supports that. */
  revoke(given: URLSearchParams): Promise<UiResponse> {
    return this.#respond(async () => {
      const token = given.get("token");
      if (!token || !(await this.#getDiscovery())["revocation_endpoint"]) return toResponse(200, {});
      const { status, body } = await this.#post("revocation_endpoint", { token, token_type_hint: "refresh_token" });
      return toResponse(status, status === 200 ? {} : body);
    });
  }

  async #respond(relay: () => Promise<UiResponse>): Promise<UiResponse> {
    try {
      return await relay();
    } catch (error) {
      this.logger.error("Cannot relay a sign-in to the OIDC issuer", error, { issuer: this.options.issuerUrl });
      return createResponse(502, "text/plain", "Cannot reach the OIDC issuer: see the API server's log");
    }
  }

  /** Sends a form as the client. A rejection has status 400 and no credentials. @throws Error for other failures */
  async #post(endpoint: string, fields: Record<string, string>): Promise<{ status: 200 | 400; body: JsonObject }> {
    const { clientId, clientSecretFile, issuerUrl } = this.options;
    const discovery = await this.#getDiscovery();
    const secret = clientSecretFile && (await readRequiredFile(clientSecretFile, "--oidc-client-secret-file")).trim();
    const methods = asStrings(discovery["token_endpoint_auth_methods_supported"]);
    const usesForm = !secret || methods.includes("client_secret_post") && !methods.includes("client_secret_basic");
    const basic = usesForm ? "" : btoa(`${encodeURIComponent(clientId)}:${encodeURIComponent(secret)}`);
    const client = usesForm ? { client_id: clientId, ...secret ? { client_secret: secret } : {} } : {};
    const { status, text } = await this.#send(readEndpoint(discovery, endpoint), {
      method: "POST",
      body: String(new URLSearchParams({ ...fields, ...client })),
      headers: {
        accept: "application/json",
        "content-type": "application/x-www-form-urlencoded",
        ...basic ? { authorization: `Basic ${basic}` } : {},
      },
    });
    const body = parseJsonObject(text) ?? {};
    if (status === 200) return { status, body };
    // The browser ends the session after a rejection, and retries after any other failure.
    if (![400, 401, 403].includes(status) || !getString(body, "error")) {
      throw new Error(`The OIDC issuer returned HTTP ${status}`);
    }
    // Some issuers quote the request in their errors.
    const secrets = [basic, secret, ...SECRET_PARAMETERS.map((name) => fields[name])]
      .flatMap((value) => value ? [value, encodeURIComponent(value)] : []);
    const read = (name: string): string =>
      secrets.reduce((message, value) => message.replaceAll(value, "[redacted]"), getString(body, name));
    const error = read("error");
    if (error === "invalid_client") {
      const message = "The OIDC issuer rejected the client (check --oidc-client-id and --oidc-client-secret-file)";
      this.logger.error(message, undefined, { issuer: issuerUrl, clientId });
    }
    return { status: 400, body: { error, error_description: read("error_description") || error } };
  }

  #getDiscovery(): Promise<JsonObject> {
    if (!this.#discovery || this.#discovery.expiresAt < performance.now()) {
      this.#discovery = { document: this.#fetchDiscovery(), expiresAt: performance.now() + DISCOVERY_TTL_MS };
      this.#discovery.document.catch(() => this.#discovery = undefined);
    }
    return this.#discovery.document;
  }

  async #fetchDiscovery(): Promise<JsonObject> {
    const { issuerUrl } = this.options;
    const { status, text } = await this.#send(`${issuerUrl.replace(/\/+$/, "")}/.well-known/openid-configuration`);
    if (status !== 200) throw new Error(`The OIDC issuer returned HTTP ${status}`);
    const document = parseJsonObject(text) ?? {};
    if (document["issuer"] !== issuerUrl) {
      throw new Error("The OIDC discovery document names a different issuer than --oidc-issuer-url");
    }
    readEndpoint(document, "token_endpoint");
    return document;
  }

  async #send(
    url: string,
    request: { method?: string; body?: string; headers?: Record<string, string> } = {},
  ): Promise<HttpResponse> {
    const { caFile } = this.options;
    const ca = caFile && await Deno.readTextFile(caFile);
    return await sendRequest(url, { ...request, ca, onlyCa: true, timeoutMs: 10_000 });
  }
}

function readEndpoint(discovery: JsonObject, name: string): string {
  const url = getString(discovery, name);
  if (!url.startsWith("https://")) throw new Error(`The OIDC discovery document has no https ${name}`);
  return url;
}

function toResponse(status: number, body: JsonObject): UiResponse {
  return createResponse(status, "application/json", stringifyJson(body));
}
