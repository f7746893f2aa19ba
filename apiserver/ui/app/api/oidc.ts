/** Signs in with the OpenID Connect authorization code flow and PKCE, and refreshes and revokes its tokens. @module */
import * as oauth from "oauth4webapi";
import { settings, type Tokens } from "./session.ts";

export const CALLBACK_PATH = "/ui/callback";

/** The state of a sign-in, which is stored while the browser is at the issuer. */
interface Attempt {
  verifier: string;
  state: string;
  nonce: string;
  returnTo: string;
}

/** A failure that is not the issuer's decision, so that the same request may succeed later. */
class RelayError extends Error {}

const RELAY_TIMEOUT_MS = 30_000;
/** A token is refreshed when a quarter of its lifetime remains, but no earlier than this before its expiry. */
const MAX_MARGIN_MS = 300_000;
/** Some issuers reject the scopes that they do not list, and these two are often missing. */
const OPTIONAL_SCOPES = ["groups", "offline_access"];

const redirectUri = location.origin + CALLBACK_PATH;

/** Sends one of the library's requests to the API server, which relays it to the issuer. */
function relayTo(path: string) {
  return {
    async [oauth.customFetch](_url: string, { method, body }: { method: string; body: URLSearchParams | undefined }) {
      const signal = AbortSignal.timeout(RELAY_TIMEOUT_MS);
      const response = await fetch(path, { method, body: body ?? null, signal }).catch(() => undefined);
      if (response?.ok || response?.status === 400) return response;
      const isFromRelay = response?.status === 502 && response.headers.has("content-security-policy");
      throw new RelayError(isFromRelay ? await response.text() : "Cannot reach the API server");
    },
  };
}

async function discover(): Promise<oauth.AuthorizationServer> {
  const issuer = new URL(settings.oidc!.issuer);
  return await oauth.processDiscoveryResponse(
    issuer,
    await oauth.discoveryRequest(issuer, relayTo("/ui/oidc/discovery")),
  );
}

/** The API server checks a token's signature and expiry on every request, so the browser's clock may be wrong. */
function createClient(): oauth.Client {
  return { client_id: settings.oidc!.clientId, [oauth.clockTolerance]: Number.MAX_SAFE_INTEGER };
}

/** Returns the parameters, other than the scope, with which an issuer grants a refresh token. */
function requestOfflineAccess(server: oauth.AuthorizationServer): Record<string, string> {
  // Entra ID needs no prompt, and a forced one blocks every user of a tenant that reserves consent to administrators.
  if ("cloud_instance_name" in server) return {};
  // Google has a parameter instead of the scope. Like the standard, it requires the prompt.
  return {
    prompt: "consent",
    ...server.scopes_supported?.includes("offline_access") ? {} : { access_type: "offline" },
  };
}

/** Sends the browser to the issuer. */
export async function startOidcSignIn(): Promise<void> {
  const { clientId, scopes, hasExactScopes } = settings.oidc!;
  const server = await discover();
  const url = new URL(server.authorization_endpoint!);
  if (url.protocol !== "https:") throw new Error("The issuer's authorization_endpoint is not an https URL");
  const attempt: Attempt = {
    verifier: oauth.generateRandomCodeVerifier(),
    state: oauth.generateRandomState(),
    nonce: oauth.generateRandomNonce(),
    returnTo: location.pathname + location.search + location.hash,
  };
  sessionStorage.setItem("oidc", JSON.stringify(attempt));
  const listed = scopes.filter((scope) => !OPTIONAL_SCOPES.includes(scope) || server.scopes_supported?.includes(scope));
  const parameters = {
    client_id: clientId,
    redirect_uri: redirectUri,
    response_type: "code",
    scope: (hasExactScopes ? scopes : listed).join(" "),
    code_challenge: await oauth.calculatePKCECodeChallenge(attempt.verifier),
    code_challenge_method: "S256",
    state: attempt.state,
    nonce: attempt.nonce,
    ...scopes.includes("offline_access") ? requestOfflineAccess(server) : {},
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  location.assign(url);
}

/** Returns the address at which the sign-in in progress was started. */
export function findReturnAddress(): string {
  return readAttempt()?.returnTo ?? "/ui/";
}

export function isSigningIn(): boolean {
  return readAttempt() !== null;
}

function readAttempt(): Attempt | null {
  return JSON.parse(sessionStorage.getItem("oidc") ?? "null");
}

/** Handles the issuer's redirect. */
export async function finishOidcSignIn(): Promise<Tokens> {
  const attempt = readAttempt();
  sessionStorage.removeItem("oidc");
  if (!attempt || !settings.oidc) throw new Error("The sign-in was not started in this tab. Sign in again");
  const server = await discover();
  const client = createClient();
  const response = await oauth.authorizationCodeGrantRequest(
    server,
    client,
    oauth.None(),
    oauth.validateAuthResponse(server, client, new URL(location.href), attempt.state),
    redirectUri,
    attempt.verifier,
    relayTo("/ui/oidc/token"),
  );
  const result = await oauth.processAuthorizationCodeResponse(server, client, response, {
    expectedNonce: attempt.nonce,
    requireIdToken: true,
  });
  return { ...readIdToken(result), refreshToken: result.refresh_token };
}

/** Returns the next tokens. If the issuer sends no new ID token, the old one stays until it expires. */
export async function refreshTokens(old: Tokens): Promise<Tokens> {
  const server = await discover();
  const client = createClient();
  const relay = relayTo("/ui/oidc/token");
  const response = await oauth.refreshTokenGrantRequest(server, client, oauth.None(), old.refreshToken!, relay);
  const result = await oauth.processRefreshTokenResponse(server, client, response);
  const refreshToken = result.refresh_token ?? old.refreshToken;
  // The refresh token is still stored, so that signing out revokes it.
  if (!result.id_token) return { ...old, refreshToken, isFinal: true };
  const tokens = readIdToken(result);
  if (tokens.subject !== old.subject) throw new Error("the issuer returned the token of another user");
  return { ...tokens, refreshToken };
}

/** Does not wait or report a failure, because the tokens are forgotten in any case. */
export function revokeRefreshToken(token: string | undefined): void {
  if (!token) return;
  fetch("/ui/oidc/revoke", { method: "POST", body: new URLSearchParams({ token }), keepalive: true }).catch(() => {});
}

function readIdToken(result: oauth.TokenEndpointResponse): Tokens {
  const { sub, iat, exp } = oauth.getValidatedIdTokenClaims(result)!;
  const lifetimeMs = (exp - iat) * 1000;
  const expiresAt = Date.now() + lifetimeMs;
  const refreshAt = expiresAt - Math.min(lifetimeMs / 4, MAX_MARGIN_MS);
  return { token: result.id_token!, subject: sub, expiresAt, refreshAt };
}

export function isTemporary(error: unknown): boolean {
  return error instanceof RelayError;
}

export function describeOidcError(cause: unknown): string {
  const { error_description, error, message } = cause as Partial<oauth.ResponseBodyError>;
  return error_description ?? error ?? message!;
}
