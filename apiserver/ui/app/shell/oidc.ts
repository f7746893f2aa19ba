/** Signs in with the OpenID Connect authorization code flow and PKCE. @module */
import * as oauth from "oauth4webapi";
import { settings } from "../api/session.ts";

export const CALLBACK_PATH = "/ui/callback";

/** The state of a sign-in, which is stored while the browser is at the issuer. */
interface Attempt {
  verifier: string;
  state: string;
  nonce: string;
  returnTo: string;
}

const redirectUri = location.origin + CALLBACK_PATH;

/** Sends one of the library's requests to the API server, which relays it to the issuer. */
function relayTo(path: string) {
  return {
    async [oauth.customFetch](_url: string, { method, body }: { method: string; body: URLSearchParams | undefined }) {
      const response = await fetch(path, { method, body: body ?? null });
      if (response.status === 502) throw new Error(await response.text());
      return response;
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

/** Sends the browser to the issuer. */
export async function startOidcSignIn(): Promise<void> {
  const { clientId, scopes } = settings.oidc!;
  const server = await discover();
  const url = new URL(server.authorization_endpoint!);
  if (url.protocol !== "https:") throw new Error("The issuer's authorization_endpoint is not an https URL");
  const attempt: Attempt = {
    verifier: oauth.generateRandomCodeVerifier(),
    state: oauth.generateRandomState(),
    nonce: oauth.generateRandomNonce(),
    returnTo: location.pathname + location.search,
  };
  sessionStorage.setItem("oidc", JSON.stringify(attempt));
  const parameters = {
    client_id: clientId,
    redirect_uri: redirectUri,
    response_type: "code",
    // The groups scope is not standard, and some issuers reject scopes that they do not know.
    scope: scopes.filter((scope) => scope !== "groups" || server.scopes_supported?.includes(scope)).join(" "),
    code_challenge: await oauth.calculatePKCECodeChallenge(attempt.verifier),
    code_challenge_method: "S256",
    state: attempt.state,
    nonce: attempt.nonce,
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  location.assign(url);
}

/** Handles the issuer's redirect. Returns the ID token, whose signature the API server verifies on every request. */
export async function finishOidcSignIn(): Promise<{ token: string; returnTo: string }> {
  const attempt: Attempt | null = JSON.parse(sessionStorage.getItem("oidc") ?? "null");
  sessionStorage.removeItem("oidc");
  if (!attempt || !settings.oidc) throw new Error("The sign-in was not started in this tab");
  const server = await discover();
  const client = { client_id: settings.oidc.clientId };
  const response = await oauth.authorizationCodeGrantRequest(
    server,
    client,
    oauth.None(),
    oauth.validateAuthResponse(server, client, new URL(location.href), attempt.state),
    redirectUri,
    attempt.verifier,
    relayTo("/ui/oidc/token"),
  );
  const tokens = await oauth.processAuthorizationCodeResponse(server, client, response, {
    expectedNonce: attempt.nonce,
    requireIdToken: true,
  });
  return { token: tokens.id_token!, returnTo: attempt.returnTo };
}

export function describeOidcError(cause: unknown): string {
  const { error_description, error, message } = cause as Partial<oauth.ResponseBodyError>;
  return `Cannot sign in: ${error_description ?? error ?? message}`;
}
