/** Tests GitHub App logins against a local Git server and a mock of GitHub's API. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { jwtVerify } from "jose";
import { type GitHarness, withGitHarness } from "../../../tests/support/git/harness.ts";
import { startGitHttp } from "../../../tests/support/sources/git_http.ts";

const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });

interface Fixture {
  env: GitHarness;
  /** The API requests, as `METHOD PATH`. */
  calls: string[];
  /** The token that the API issues. The Git server accepts only `ghs_valid`. */
  issued: { token: string };
  /** Stores the Secret with these changes, reconciles and returns the reason and message of `Ready`. */
  reconcile(changes?: Record<string, string>, url?: string): Promise<string>;
}

function test(name: string, run: (fixture: Fixture) => Promise<void>): void {
  Deno.test(`GitHub Apps: ${name}`, () =>
    withGitHarness(async (env) => {
      await env.git.commit({ "a.yaml": "a: 1\n" });
      const calls: string[] = [];
      const issued = { token: "ghs_valid" };
      await using api = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
        const call = `${request.method} ${new URL(request.url).pathname.replace("/api/v3/", "")}`;
        const now = env.clock.now();
        calls.push(call);
        const jwt = request.headers.get("authorization")!.replace("Bearer ", "");
        const rules = { issuer: "12", algorithms: ["RS256"], currentDate: new Date(now), maxTokenAge: 600 };
        const claims = await jwtVerify(jwt, publicKey, rules).then(({ payload }) => payload, () => undefined);
        if (!claims || !(claims.exp! * 1000 <= now + 600_000)) return new Response("", { status: 401 });
        if (call.includes("/limited/")) return new Response("", { status: 403, headers: { "retry-after": "600" } });
        if (call === "GET users/ann/installation") return Response.json({ id: 34 });
        if (call !== "POST app/installations/34/access_tokens") return new Response("", { status: 404 });
        assert.deepEqual(await request.json(), { permissions: { contents: "read" } });
        return Response.json({ ...issued, expires_at: new Date(now + 3_600_000).toISOString() }, { status: 201 });
      });
      const git = await startGitHttp(env.git.folder, { user: "x-access-token", password: "ghs_valid" });
      const reconcile: Fixture["reconcile"] = async (changes = {}, url = `${git.url}/repo.git`) => {
        env.api.putSecret("app", {
          githubAppID: "12",
          githubAppInstallationID: "34\n",
          githubAppPrivateKey: String(privateKey.export({ type: "pkcs1", format: "pem" })),
          githubAppBaseURL: `http://127.0.0.1:${api.addr.port}/api/v3`,
          ...changes,
        });
        env.api.put({ url, secretRef: { name: "app" } });
        await env.reconcile();
        assert.doesNotMatch(env.api.visibleOutput, /ghs_|PRIVATE|eyJ/);
        return `${env.api.ready.reason}: ${env.api.ready.message}`;
      };
      await run({ env, calls, issued, reconcile }).finally(() => git.close());
    }));
}

test("a token is cached, and renewed before it expires", async ({ env, calls, reconcile }) => {
  for (const [minutes, requests] of [[0, 1], [49, 1], [2, 2]] as const) {
    await env.clock.advance(minutes * 60_000);
    assert.match(await reconcile(), /^Succeeded/);
    assert.equal(calls.length, requests);
  }
});

test("a rejected token is replaced", async ({ issued, reconcile }) => {
  issued.token = "ghs_revoked";
  assert.match(await reconcile(), /^AuthFailed/);
  issued.token = "ghs_valid";
  assert.match(await reconcile(), /^Succeeded/);
});

test("the installation can be named by its owner", async ({ calls, reconcile }) => {
  assert.match(await reconcile({ githubAppInstallationID: "", githubAppInstallationOwner: "ann" }), /^Succeeded/);
  assert.deepEqual(calls.slice(0, 2), ["GET orgs/ann/installation", "GET users/ann/installation"]);
});

test("a rate limit delays the next attempt", async ({ env, reconcile }) => {
  assert.match(await reconcile({ githubAppInstallationID: "limited" }), /HTTP 403; .* rate limited/);
  assert.ok(Number(await env.reconcile()) >= 600_000);
});

test("no token is requested for a repository on another host", async ({ calls, reconcile }) => {
  for (const url of ["http://other.invalid/repo.git", "https://127.0.0.1.invalid/repo.git"]) {
    assert.match(await reconcile({}, url), /^SecretInvalid: .* its tokens are not sent to http.*"githubAppBaseURL"/);
  }
  assert.deepEqual(calls, []);
});

test("errors name the key to correct, and a cached token needs the same key", async ({ reconcile }) => {
  await reconcile();
  const other = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" });
  const cases: [Record<string, string>, RegExp][] = [
    [{ githubAppPrivateKey: String(other) }, /^AuthFailed: .*HTTP 401; check githubAppID, githubAppPrivateKey/],
    [{ githubAppInstallationID: "35" }, /^AuthFailed: .*HTTP 404; check githubAppInstallationID/],
    [{ githubAppInstallationID: "../x" }, /^SecretInvalid: .*"githubAppInstallationID" has characters/],
    [{ githubAppID: "" }, /^SecretMissing: .*t\/app: required key "githubAppID"/],
    [{ githubAppPrivateKey: "ghs_x" }, /^SecretInvalid: .*"githubAppPrivateKey" has no unencrypted RSA/],
    [{ githubAppBaseURL: "host" }, /^SecretInvalid: .*"githubAppBaseURL" has no URL/],
  ];
  for (const [changes, message] of cases) assert.match(await reconcile(changes), message);
});
