import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { exportJWK, generateKeyPair, SignJWT } from "jose";
import { generateCertificates } from "../../apiserver/serving/mod.ts";
import { systemClock } from "../../shared/base/runtime/mod.ts";
import { withServer, withTempDir } from "../support/apiserver/server.ts";
import { checkAccessibility, startBrowser } from "../support/ui/browser.ts";
import { putRelease } from "../support/ui/fleet.ts";

/** An issuer without CORS headers that signs everyone in as ann, and enforces PKCE. */
async function startIssuer(caFile: string) {
  const { caPem, server: { keyPem, certPem } } = await generateCertificates(["127.0.0.1"], systemClock);
  await Deno.writeTextFile(caFile, caPem);
  const { publicKey, privateKey } = await generateKeyPair("RS256");
  let authorization = new URLSearchParams();
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, key: keyPem, cert: certPem, onListen() {} }, handle);
  const issuer = {
    url: `https://127.0.0.1:${server.addr.port}`,
    /** Replaces parameters of the next redirects. */
    redirect: {} as Record<string, string>,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
  async function handle(request: Request): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url);
    const { url } = issuer;
    if (pathname === "/keys") return Response.json({ keys: [await exportJWK(publicKey)] });
    if (pathname === "/authorize") {
      authorization = searchParams;
      const result = new URLSearchParams({ code: "the-code", state: searchParams.get("state")!, ...issuer.redirect });
      return Response.redirect(`${searchParams.get("redirect_uri")}?${result}`);
    }
    if (pathname === "/token") {
      const form = new URLSearchParams(await request.text());
      const challenge = createHash("sha256").update(form.get("code_verifier")!).digest("base64url");
      if (form.get("code") !== "the-code" || challenge !== authorization.get("code_challenge")) {
        return Response.json({ error: "invalid_grant" }, { status: 400 });
      }
      const id_token = await new SignJWT({ nonce: authorization.get("nonce"), groups: ["convoy:view"] })
        .setProtectedHeader({ alg: "RS256" }).setIssuer(url).setAudience("convoy").setSubject("ann").setIssuedAt()
        .setExpirationTime("1h").sign(privateKey);
      return Response.json({ id_token, access_token: "unused", token_type: "Bearer" });
    }
    const endpoints = { authorization_endpoint: `${url}/authorize`, token_endpoint: `${url}/token` };
    return Response.json({ issuer: url, jwks_uri: `${url}/keys`, ...endpoints });
  }
  return issuer;
}

Deno.test("signing in at the API server", (t) =>
  withTempDir(async (dir) => {
    const caFile = join(dir, "ca.pem");
    const tokenFile = join(dir, "tokens.csv");
    const token = "a-static-token-for-the-test";
    await Deno.writeTextFile(tokenFile, `${token},bob,1,convoy:view\n`);
    await using issuer = await startIssuer(caFile);
    const oidc = { issuerUrl: issuer.url, clientId: "convoy", caFile, usernamePrefix: "oidc:", groupsClaim: "groups" };
    await withServer({ tokenFile, tokens: { oidc } }, async (server, as) => {
      await using browser = await startBrowser();
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      const signInWithOidc = () => page.getByRole("button", { name: "Sign in with 127.0.0.1" }).click();

      await t.step("ignores a token in a link, and explains a wrong token", async () => {
        await page.goto(`${server.url}/ui/#token=${token}`);
        await page.getByLabel("Token").fill("wrong");
        await page.keyboard.press("Enter");
        await page.getByRole("alert").getByText("The token is not valid").waitFor();
        await checkAccessibility(page, "sign-in");
      });

      await t.step("with a token, which signing out forgets", async () => {
        await page.getByLabel("Token").fill(token);
        await page.keyboard.press("Enter");
        await page.getByText("No Releases yet").waitFor();
        await putRelease(await as("admin", "system:masters"), "web", "east");
        await page.getByRole("link", { name: "web-east:" }).waitFor();
        await page.getByRole("button", { name: "Sign out" }).click();
        assert.equal(await page.evaluate("sessionStorage.length"), 0);
      });

      await t.step("reports a failed OIDC sign-in", async () => {
        const cases = [[{ state: "other" }, /"state"/], [{ code: "other" }, /invalid_grant/]] as const;
        for (const [redirect, message] of cases) {
          issuer.redirect = redirect;
          await signInWithOidc();
          await page.getByRole("alert").getByText(message).waitFor();
        }
        issuer.redirect = {};
      });

      await t.step("with OIDC, returning to the requested page", async () => {
        await page.goto(`${server.url}/ui/?q=web`);
        await signInWithOidc();
        await page.getByText("oidc:ann").waitFor();
        await page.getByRole("link", { name: "web-east:" }).waitFor();
        assert.equal(page.url(), `${server.url}/ui/?q=web`);
      });
    });
  }));
