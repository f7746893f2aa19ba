/** Authenticates to a registry with basic authentication or tokens from its authorization server. @module */
import { printable, SourceFailure } from "../common/mod.ts";
import { type Challenge, parseChallenges } from "./challenge.ts";
import type { Credentials } from "./credentials.ts";
import { type HttpClient, readBody, statusFailure } from "./http.ts";
import { formatAuthorization } from "../../common/remote/mod.ts";

const MAX_TOKEN_RESPONSE_BYTES = 1024 * 1024;

/** Provides the `Authorization` header for one registry. Tokens are cached by scope for the session. */
export class Authorizer {
  readonly #headers = new Map<string, Promise<string>>();

  constructor(
    private readonly http: HttpClient,
    private readonly origin: string,
    private readonly credentials: Credentials,
  ) {}

  /** Whether no login is configured. A helper that provided none counts as configured. */
  get isAnonymous(): boolean {
    const { password, identityToken, bearerToken, missingLogin } = this.credentials;
    return (password ?? identityToken ?? bearerToken ?? missingLogin) === undefined;
  }

  /** Discards the body of an unsuccessful response, and returns the failure to throw. */
  async toFailure(response: Response, subject: string): Promise<SourceFailure> {
    await response.body?.cancel();
    const failure = statusFailure(response, subject);
    const { missingLogin } = this.credentials;
    if (failure.reason !== "AuthFailed" || missingLogin === undefined) return failure;
    const detail = `${new URL(this.origin).host} denied access (HTTP ${response.status}) without a login`;
    return new SourceFailure("AuthFailed", `Cannot fetch ${printable(subject)}: ${detail}, and ${missingLogin}`);
  }

  /** Returns the configured or cached header for a scope, or undefined to send the request anonymously. */
  async cachedHeader(scope: string): Promise<string | undefined> {
    const { bearerToken } = this.credentials;
    if (bearerToken) return formatAuthorization({ bearerToken });
    return await this.#headers.get(scope)?.catch(() => undefined);
  }

  /**
   * Returns the header for retrying after a 401, or undefined if there is nothing else to try. The response must come
   * from the registry itself, never from a redirect target.
   * @throws SourceFailure if the authorization server rejects the credentials.
   */
  async handleChallenge(response: Response, scope: string, tried: string | undefined, signal: AbortSignal) {
    if (this.credentials.bearerToken) return undefined;
    const cached = this.#headers.get(scope);
    // A concurrent request may already have obtained a new token.
    if (cached) {
      const header = await cached;
      if (header !== tried) return header;
    }
    const challenges = parseChallenges(response.headers.get("www-authenticate") ?? "");
    const bearer = challenges.find((c) => c.scheme === "bearer" && c.params.has("realm"));
    const header = bearer ? this.#fetchToken(bearer, scope, signal) : this.#basic(challenges);
    if (!header) return undefined;
    this.#headers.set(scope, header);
    header.catch(() => this.#headers.delete(scope));
    const resolved = await header;
    return resolved === tried ? undefined : resolved;
  }

  #basic(challenges: readonly Challenge[]): Promise<string> | undefined {
    if (!challenges.some((c) => c.scheme === "basic")) return undefined;
    const header = formatAuthorization(this.credentials);
    return header ? Promise.resolve(header) : undefined;
  }

  /** Requests a token using the token authentication protocol of the distribution specification. */
  async #fetchToken({ params }: Challenge, scope: string, signal: AbortSignal): Promise<string> {
    const realm = URL.parse(params.get("realm")!);
    if (!realm || !/^https?:$/.test(realm.protocol) || realm.username || realm.password) {
      throw new SourceFailure(
        "AuthFailed",
        "Cannot authenticate: the registry's token realm is not a valid HTTP(S) URL",
      );
    }
    if (realm.protocol === "http:" && this.origin.startsWith("https:")) {
      const detail = `the registry's token server ${realm.host} does not use TLS, so credentials were not sent`;
      throw new SourceFailure("AuthFailed", `Cannot authenticate: ${detail}`);
    }
    const query = new URLSearchParams();
    const service = params.get("service");
    if (service !== undefined) query.set("service", service);
    // A registry that maps repository names states the scope that it needs.
    const scopes = [...new Set([scope, ...params.get("scope")?.split(" ") ?? []])].filter((name) => name !== "");
    const { identityToken } = this.credentials;
    let response: Response;
    if (identityToken) {
      if (scopes.length > 0) query.set("scope", scopes.join(" "));
      const form = { grant_type: "refresh_token", client_id: "convoy", refresh_token: identityToken };
      for (const [name, value] of Object.entries(form)) query.set(name, value);
      const headers = { "content-type": "application/x-www-form-urlencoded", accept: "application/json" };
      response = await this.http.send(realm, { method: "POST", headers, body: query.toString(), signal });
    } else {
      for (const [name, value] of query) realm.searchParams.set(name, value);
      for (const name of scopes) realm.searchParams.append("scope", name);
      response = await this.http.send(realm, {
        headers: { accept: "application/json" },
        authorization: formatAuthorization(this.credentials),
        signal,
      });
    }
    const subject = "a token for the registry";
    if (response.status !== 200) throw await this.toFailure(response, subject);
    const token = readToken(await readBody(response, MAX_TOKEN_RESPONSE_BYTES, subject));
    if (!token) {
      throw new SourceFailure("AuthFailed", `Cannot authenticate: ${realm.host} did not return a valid token`);
    }
    return formatAuthorization({ bearerToken: token });
  }
}

function readToken(body: Uint8Array): string | undefined {
  try {
    const parsed = JSON.parse(new TextDecoder().decode(body)) as { token?: unknown; access_token?: unknown } | null;
    const token = parsed?.token || parsed?.access_token;
    return typeof token === "string" && /^[\x21-\x7e]+$/.test(token) ? token : undefined;
  } catch {
    return undefined;
  }
}
