/** Runs npm's oidc-provider, a certified OpenID Connect issuer, without its login and consent pages. @module */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import { join } from "node:path";
import { exportJWK, generateKeyPair } from "jose";
import Provider from "oidc-provider";
import { sendRequest } from "../../../shared/base/net/mod.ts";
import { createTestCa } from "../base/certs.ts";
import { listenOnLoopback } from "../base/proxies.ts";

/** It has characters that HTTP Basic authentication of a client must encode. */
export const CLIENT_SECRET = "s3cr3t~+/ :%&x";

/** The part of Koa's context with which a test changes a response. */
export interface IssuerResponse {
  path: string;
  status: number;
  body: Record<string, unknown>;
  response: { get(name: string): string | undefined };
  redirect(url: string): void;
}

export type Issuer = Awaited<ReturnType<typeof startIssuer>>;

/** Starts an issuer with the clients `public` and `confidential`. It sends no CORS headers, and rotates refresh tokens. */
export async function startIssuer(dir: string) {
  const authority = await createTestCa();
  const caFile = join(dir, "issuer-ca.pem");
  const clientSecretFile = join(dir, "client-secret");
  await Deno.writeTextFile(caFile, authority.ca);
  await Deno.writeTextFile(clientSecretFile, `${CLIENT_SECRET}\n`);
  const http = createServer(await authority.server("127.0.0.1"));
  const listener = await listenOnLoopback(http);
  const url = `https://127.0.0.1:${listener.port}`;
  const { privateKey } = await generateKeyPair("RS256", { extractable: true });
  const issuer = {
    url,
    ca: authority.ca,
    caFile,
    clientSecretFile,
    /** The user who signs in next. The address is NAME@example.com. */
    user: "ann",
    groups: {} as Record<string, string[]>,
    idTokenSeconds: 3_600,
    rotates: true,
    /** Makes the token endpoint respond with 503. */
    isDown: false,
    /** Changes each response, to imitate another issuer. */
    alter: (_response: IssuerResponse): void => {},
    /** The parameters of the last authorization request. */
    authorization: new URLSearchParams(),
    /** The status of each refresh request. */
    refreshes: [] as number[],
    /** Every token that was issued. */
    tokens: [] as string[],
    revocations: 0,
    /** Registers the clients for the UI at this origin. Call it before the first sign-in. */
    register,
    /** Ends all sessions, as an administrator does. */
    revokeAll: () => Promise.all(grants.splice(0).map((grant) => grant.destroy())),
    fetchIdToken,
    [Symbol.asyncDispose]: () => listener[Symbol.asyncDispose](),
  };
  const grants: { destroy(): Promise<void> }[] = [];
  const keys = [await exportJWK(privateKey)];

  function register(origin: string): void {
    const client = { redirect_uris: [`${origin}/ui/callback`], grant_types: ["authorization_code", "refresh_token"] };
    const provider = new Provider(url, {
      clients: [
        { ...client, client_id: "public", token_endpoint_auth_method: "none" },
        { ...client, client_id: "confidential", client_secret: CLIENT_SECRET },
      ],
      jwks: { keys },
      cookies: { keys: ["test"] },
      claims: { openid: ["sub"], email: ["email"], groups: ["groups"] },
      conformIdTokenClaims: false,
      clientBasedCORS: () => false,
      pkce: { required: () => true },
      features: { devInteractions: { enabled: false }, revocation: { enabled: true, allowedPolicy: () => true } },
      rotateRefreshToken: () => issuer.rotates,
      ttl: {
        ...Object.fromEntries(
          ["AccessToken", "Grant", "Interaction", "RefreshToken", "Session"].map((n) => [n, 3_600]),
        ),
        IdToken: () => issuer.idTokenSeconds,
      },
      findAccount: (_context: unknown, sub: string) => ({
        accountId: sub,
        claims: () => ({ sub, email: `${sub}@example.com`, groups: issuer.groups[sub] ?? [] }),
      }),
    });
    type Context = IssuerResponse & { querystring: string; oidc?: { params?: Record<string, string> } };
    provider.use(async (context: Context, next: () => Promise<void>) => {
      if (context.path === "/auth") issuer.authorization = new URLSearchParams(context.querystring);
      await next();
      for (const name of ["id_token", "access_token", "refresh_token"]) {
        if (context.body?.[name]) issuer.tokens.push(String(context.body[name]));
      }
      issuer.alter(context);
      if (context.oidc?.params?.["grant_type"] === "refresh_token") issuer.refreshes.push(context.status);
      if (context.path === "/token/revocation" && context.status === 200) issuer.revocations++;
    });
    const callback = provider.callback();
    http.on("request", async (request: IncomingMessage, response: ServerResponse) => {
      if (request.url === "/token" && issuer.isDown) {
        issuer.refreshes.push(503);
        return response.writeHead(503).end();
      }
      if (!request.url!.startsWith("/interaction/")) return callback(request, response);
      const { params } = await provider.interactionDetails(request, response);
      const grant = new provider.Grant({ accountId: issuer.user, clientId: params.client_id });
      grant.addOIDCScope(params.scope);
      grants.push(grant);
      const result = { login: { accountId: issuer.user }, consent: { grantId: await grant.save() } };
      await provider.interactionFinished(request, response, result);
    });
  }

  /** Signs in without a browser, with the requests that the UI at `origin` sends. `ca` verifies that origin. */
  async function fetchIdToken(origin: string, user: string, ca?: string): Promise<string> {
    const { oidc } = JSON.parse((await sendRequest(`${origin}/ui/settings.json`, { ca })).text);
    const verifier = crypto.randomUUID().repeat(2);
    const redirectUri = `${origin}/ui/callback`;
    issuer.user = user;
    let next = new URL(`${url}/auth?${new URLSearchParams({
      client_id: oidc.clientId,
      redirect_uri: redirectUri,
      response_type: "code",
      scope: oidc.scopes.join(" "),
      code_challenge: createHash("sha256").update(verifier).digest("base64url"),
      code_challenge_method: "S256",
    })}`);
    const cookies: string[] = [];
    while (next.origin === url) {
      const { headers, text } = await sendRequest(next, { ca: issuer.ca, headers: { cookie: cookies.join("; ") } });
      cookies.unshift(...headers.getSetCookie().map((cookie) => cookie.split(";")[0]!));
      assert.ok(headers.has("location"), text);
      next = new URL(headers.get("location")!, url);
    }
    const form = { code: next.searchParams.get("code")!, code_verifier: verifier, redirect_uri: redirectUri };
    const body = String(new URLSearchParams({ ...form, grant_type: "authorization_code" }));
    const { status, text } = await sendRequest(`${origin}/ui/oidc/token`, { ca, method: "POST", body });
    assert.equal(status, 200, text);
    return JSON.parse(text).id_token;
  }
  return issuer;
}
