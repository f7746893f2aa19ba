import assert from "node:assert/strict";
import { join } from "node:path";
import type { StartApiServerOptions } from "../../../apiserver/mod.ts";
import { API_VERSION, builtinResource, CLUSTERS, NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { release, withServer, withTempDir } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { checkAccessibility, type Page, startBrowser } from "../../support/ui/browser.ts";
import { putRelease } from "../../support/ui/fleet.ts";
import { startIngress } from "../../support/ui/ingress.ts";
import { CLIENT_SECRET, type Issuer, startIssuer } from "../../support/ui/issuer.ts";

type OidcOptions = NonNullable<NonNullable<StartApiServerOptions["tokens"]>["oidc"]>;

const ROLE_BINDINGS = builtinResource("rbac.authorization.k8s.io", "rolebindings", "RoleBinding");
const WAIT = { timeout: 60_000, every: 20 };

const signInWithOidc = (page: Page): Promise<void> =>
  page.getByRole("button", { name: "Sign in with 127.0.0.1" }).click();
const untilAlert = (page: Page, text: string | RegExp): Promise<void> =>
  page.getByRole("alert").getByText(text).waitFor();
const readStorage = (page: Page): Promise<string> => page.evaluate("JSON.stringify([sessionStorage, localStorage])");

function oidcOptions(issuer: Issuer, clientId: string): OidcOptions {
  issuer.groups = { ann: ["convoy:view"] };
  const { url: issuerUrl, caFile } = issuer;
  return { issuerUrl, clientId, caFile, usernamePrefix: "oidc:", groupsClaim: "groups" };
}

Deno.test("signing in at the API server", (t) =>
  withTempDir(async (dir) => {
    const tokenFile = join(dir, "tokens.csv");
    const token = "a-static-token-for-the-test";
    await Deno.writeTextFile(tokenFile, `${token},bob,1,convoy:view\n${token}-2,eve,2\n`);
    await using issuer = await startIssuer(dir);
    await withServer({ tokenFile, tokens: { oidc: oidcOptions(issuer, "public") } }, async (server, as) => {
      issuer.register(server.url);
      await using browser = await startBrowser();
      const page = await browser.newPage({ ignoreHTTPSErrors: true });

      await t.step("ignores a token in a link, and explains a wrong token", async () => {
        await page.goto(`${server.url}/ui/#token=${token}`);
        await page.getByLabel("Token").fill("wrong");
        await page.keyboard.press("Enter");
        await untilAlert(page, "The token is not valid");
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
        for (const [name, message] of [["state", /"state"/], ["code", /grant request is invalid/]] as const) {
          issuer.alter = (response) => {
            const location = response.response.get("location");
            if (location?.startsWith(server.url)) response.redirect(location.replace(`${name}=`, `${name}=other`));
          };
          await signInWithOidc(page);
          await untilAlert(page, message);
        }
        issuer.alter = () => {};
      });

      await t.step("without a refresh token, the session ends when the ID token expires", async () => {
        issuer.idTokenSeconds = 1;
        await page.goto(`${server.url}/ui/?q=web`);
        await signInWithOidc(page);
        await untilAlert(page, "Your session has expired");
        assert.equal(issuer.authorization.get("scope"), "openid groups");
        assert.equal(issuer.authorization.get("prompt"), null);
        issuer.idTokenSeconds = 3_600;
      });

      await t.step("with OIDC, returning to the requested page", async () => {
        await signInWithOidc(page);
        await page.getByText("oidc:ann").waitFor();
        await page.getByRole("link", { name: "web-east:" }).waitFor();
        assert.equal(page.url(), `${server.url}/ui/?q=web`);
      });

      await t.step("the session continues if the history returns to the issuer's redirect", async () => {
        await page.goto(`${server.url}/ui/callback?code=used&state=old`);
        await page.getByRole("link", { name: "web-east:" }).waitFor();
      });

      await t.step("repeats the checks of the identity and of the permissions", async () => {
        await page.route("**/selfsubjectreviews", (route) => route.fulfill({ status: 503 }), { times: 2 });
        await page.reload();
        await page.getByText("oidc:ann").waitFor();
        await page.route("**/selfsubjectaccessreviews", (route) => route.abort());
        await page.getByRole("link", { name: "web-east:" }).click();
        await untilAlert(page, "Disconnected");
        await page.unroute("**/selfsubjectaccessreviews");
        await page.locator(".page-header").getByRole("link", { name: "east" }).waitFor();
        await page.getByRole("button", { name: "Sign out" }).click();
      });

      await t.step("a user of one namespace starts there, and learns of no other", async () => {
        const admin = await as("admin", "system:masters");
        for (const namespace of ["shop", "shop-next", "zoo"]) {
          await admin.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
          await admin.create(RELEASES, { ...release(namespace), metadata: { name: "cart", namespace } });
        }
        await admin.create(ROLE_BINDINGS, {
          apiVersion: `${ROLE_BINDINGS.group}/v1`,
          kind: "RoleBinding",
          metadata: { name: "eve", namespace: "shop-next" },
          roleRef: { apiGroup: ROLE_BINDINGS.group, kind: "ClusterRole", name: "view" },
          subjects: [{ apiGroup: ROLE_BINDINGS.group, kind: "User", name: "eve" }],
        });
        const read = (token?: string) =>
          page.evaluate(async (token) => {
            const headers = token ? { authorization: `Bearer ${token}` } : undefined;
            const response = await fetch("/ui/namespaces.json", { ...headers && { headers } });
            return response.ok ? await response.json() : response.status;
          }, token);
        await eventually(async () => assert.deepEqual(await read(`${token}-2`), ["shop-next"]) ?? true);
        assert.equal(await read(), 401);
        await page.goto(`${server.url}/ui/`);
        await page.getByLabel("Token").fill(`${token}-2`);
        await page.keyboard.press("Enter");
        await page.locator('a[href^="/ui/releases/shop-next/cart"]').first().waitFor();
      });
    });
  }));

/** Moves the clock of all tabs to just before the ID token expires. The API server's clock does not move. */
async function approachExpiry(page: Page): Promise<void> {
  await page.clock.setSystemTime(await page.evaluate<number>("Date.now()") + 56 * 60_000);
}

/** Waits until a tab has stored the issuer's newest token. */
function untilRefreshed(issuer: Issuer, count: number, ...pages: Page[]): Promise<unknown> {
  return eventually(async () => {
    assert.equal(issuer.refreshes.length, count);
    for (const page of pages) assert.ok((await readStorage(page)).includes(issuer.tokens.at(-1)!));
    return true;
  }, WAIT);
}

Deno.test("a confidential client behind an Ingress", { ignore: !hasMicromamba }, (t) =>
  withTempDir(async (dir) => {
    await using issuer = await startIssuer(dir);
    const { clientSecretFile } = issuer;
    const oidc = { ...oidcOptions(issuer, "confidential"), clientSecretFile, extraScopes: ["offline_access"] };
    await withServer({ uiListen: "127.0.0.1:0", tokens: { oidc } }, async (server, as) => {
      await using ingress = await startIngress(dir, server.uiUrl!);
      issuer.register(ingress.url);
      const admin = await as("admin", "system:masters");
      await using browser = await startBrowser();
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      const other = await page.context().newPage();
      const address = `${ingress.url}/ui/?q=web`;
      await page.clock.setSystemTime(Date.now());

      await t.step("signs in, and a second tab shares the session", async () => {
        await page.goto(`${ingress.url}/?q=web`);
        await signInWithOidc(page);
        await page.getByText("No Releases yet").waitFor();
        assert.equal(page.url(), address);
        await other.goto(`${ingress.url}/ui/clusters`);
        await other.getByText("oidc:ann").waitFor();
        assert.ok(!(await readStorage(page)).includes(CLIENT_SECRET.slice(0, 6)));
      });

      await t.step("refreshes once for all tabs before the expiry, while the page and its watch continue", async () => {
        await page.evaluate("window.shell = document.querySelector('.shell')");
        for (const count of [1, 2]) {
          await approachExpiry(page);
          await untilRefreshed(issuer, count, page, other);
        }
        await putRelease(admin, "web", "east");
        await page.getByRole("link", { name: "web-east:" }).waitFor();
        assert.equal(await page.evaluate("window.shell.isConnected"), true);
        assert.deepEqual(issuer.refreshes, [200, 200]);
      });

      await t.step("a tab that missed a refresh does not use its old refresh token", async () => {
        await other.goto(`${ingress.url}/ui/settings.json`);
        await approachExpiry(page);
        await untilRefreshed(issuer, 3, page);
        await approachExpiry(page);
        await other.goto(`${ingress.url}/ui/clusters`);
        await untilRefreshed(issuer, 4, page, other);
        assert.deepEqual(issuer.refreshes, [200, 200, 200, 200]);
      });

      await t.step("a refused refresh leads to the sign-in page, and back to the same URL", async () => {
        await issuer.revokeAll();
        await approachExpiry(page);
        for (const tab of [page, other]) await untilAlert(tab, "Your session has ended");
        assert.deepEqual(issuer.refreshes.slice(4), [400]);
        await signInWithOidc(page);
        for (const tab of [page, other]) await tab.getByText("oidc:ann").waitFor();
        assert.deepEqual([page.url(), other.url()], [address, `${ingress.url}/ui/clusters`]);
      });

      await t.step("signing out revokes and forgets the tokens, also in a tab that was elsewhere", async () => {
        await other.goto(`${ingress.url}/ui/settings.json`);
        await page.getByRole("button", { name: "Sign out" }).click();
        await eventually(() => issuer.revocations === 1, WAIT);
        await other.goto(address);
        for (const tab of [page, other]) {
          await tab.getByLabel("Token").waitFor();
          const stored = await readStorage(tab);
          assert.deepEqual(issuer.tokens.filter((token) => stored.includes(token)), []);
        }
      });
    });
  }));

Deno.test("a public client over HTTP/1.1, with the habits of other issuers", (t) =>
  withTempDir(async (dir) => {
    await using issuer = await startIssuer(dir);
    const oidc = { ...oidcOptions(issuer, "public"), extraScopes: ["offline_access"] };
    await withServer({ uiListen: "127.0.0.1:0", tokens: { oidc } }, async (server, as) => {
      issuer.register(server.uiUrl!);
      await using browser = await startBrowser();
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      await page.clock.setSystemTime(Date.now());
      await page.goto(server.uiUrl!);
      const readParameters = (): (string | null)[] =>
        ["scope", "prompt", "access_type"].map((name) => issuer.authorization.get(name));

      await t.step("requests offline access as Google and Entra ID expect it", async () => {
        const cases = [
          [{ scopes_supported: ["openid", "email", "profile"] }, ["openid", "consent", "offline"]],
          [{ cloud_instance_name: "microsoftonline.com" }, ["openid groups offline_access", null, null]],
        ] as const;
        for (const [fields, expected] of cases) {
          await page.route("**/ui/oidc/discovery", async (route) => {
            await route.fulfill({ json: { ...await (await route.fetch()).json(), ...fields } });
          }, { times: 1 });
          await signInWithOidc(page);
          await page.getByRole("button", { name: "Sign out" }).click();
          assert.deepEqual(readParameters(), expected);
        }
      });

      await t.step("refreshes a token that the API server rejects, and repeats the request", async () => {
        let isFirst = true;
        issuer.alter = ({ body }) => {
          if (body?.["id_token"] && isFirst) {
            body["id_token"] = String(body["id_token"]).replace(/[^.]+$/, "invalid");
            isFirst = false;
          }
        };
        await signInWithOidc(page);
        await page.getByText("oidc:ann").waitFor();
        assert.deepEqual(readParameters(), ["openid groups offline_access", "consent", null]);
        assert.deepEqual(issuer.refreshes, [200]);
      });

      await t.step(
        "retains its refresh token if the issuer sends no new one, and retries after an outage",
        async () => {
          issuer.rotates = false;
          issuer.alter = ({ body }) => void delete body?.["refresh_token"];
          await approachExpiry(page);
          await untilRefreshed(issuer, 2, page);
          issuer.isDown = true;
          await approachExpiry(page);
          await eventually(() => issuer.refreshes.includes(503), WAIT);
          issuer.isDown = false;
          await eventually(() => issuer.refreshes.at(-1) === 200, WAIT);
        },
      );

      await t.step("continues with its ID token if the issuer sends no new one", async () => {
        const readGeneration = (): Promise<number> => page.evaluate("JSON.parse(sessionStorage.session).generation");
        await eventually(async () => await readGeneration() === 3, WAIT);
        issuer.alter = ({ body }) => void delete body?.["id_token"];
        await approachExpiry(page);
        await eventually(async () => await readGeneration() === 4, WAIT);
        const count = issuer.refreshes.length;
        await putRelease(await as("admin", "system:masters"), "web", "east");
        await page.reload();
        await page.getByRole("link", { name: "web-east:" }).waitFor();
        assert.equal(issuer.refreshes.length, count);
      });

      await t.step("more watches than the browser has connections do not block a page", async () => {
        // Playwright's clock hides the navigation entry that names the protocol, so these tabs need their own context.
        const first = await browser.newPage({ ignoreHTTPSErrors: true });
        const context = first.context();
        const watchSeconds: number[] = [];
        const watched = new Set<string>();
        context.on("request", (request) => {
          const { pathname, searchParams: query } = new URL(request.url());
          if (!query.has("watch")) return;
          watchSeconds.push(Number(query.get("timeoutSeconds")));
          watched.add(pathname.split("/").at(-1)!);
        });
        issuer.alter = () => {};
        await first.goto(server.uiUrl!);
        await signInWithOidc(first);
        await first.getByRole("link", { name: "web-east:" }).waitFor();
        for (let i = 0; i < 4; i++) {
          const tab = await context.newPage();
          await tab.goto(server.uiUrl!);
          await tab.getByRole("link", { name: "web-east:" }).waitFor();
        }
        await putRelease(await as("admin", "system:masters"), "web", "west");
        for (const tab of context.pages()) await tab.getByRole("link", { name: "web-west:" }).waitFor();
        assert.equal(Math.max(...watchSeconds), 2);

        // The list of problems also shows changes of Clusters, but polls for them. Only Releases and ReleaseSets are
        // watched.
        const admin = await as("admin", "system:masters");
        const metadata = { namespace: "default", name: "east" };
        const spec = { kubeconfigSecretRef: { name: "east" } };
        await admin.create(CLUSTERS, { apiVersion: API_VERSION, kind: "Cluster", metadata, spec });
        const entry = first.getByRole("list", { name: "Needs attention" }).getByRole("link", { name: "Cluster east" });
        await entry.waitFor();
        await admin.delete(CLUSTERS, metadata);
        await entry.waitFor({ state: "detached" });
        assert.deepEqual([...watched].sort(), ["releases", "releasesets"]);
      });
    });
  }));

Deno.test("exact scopes are requested, whichever the issuer lists", () =>
  withTempDir(async (dir) => {
    await using issuer = await startIssuer(dir);
    const oidc = { ...oidcOptions(issuer, "public"), scopes: ["openid", "offline_access"] };
    await withServer({ uiListen: "127.0.0.1:0", tokens: { oidc } }, async (server) => {
      issuer.register(server.uiUrl!);
      await using browser = await startBrowser();
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      await page.route("**/ui/oidc/discovery", async (route) => {
        await route.fulfill({
          json: { ...await (await route.fetch()).json(), scopes_supported: ["openid", "groups"] },
        });
      });
      await page.goto(server.uiUrl!);
      await signInWithOidc(page);
      await page.getByText("oidc:ann", { exact: true }).waitFor();
      assert.equal(issuer.authorization.get("scope"), "openid offline_access");
    });
  }));
