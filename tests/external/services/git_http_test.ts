/** Tests GitRepositories against `git http-backend`, with a proxy for TLS, redirects and authentication. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { GitFixture } from "../../support/git/fixture.ts";
import { GitHarness } from "../../support/git/harness.ts";
import { type GitHttp, startGitHttp } from "../../support/sources/git_http.ts";
import { makeCertificate } from "./git_certificate.ts";
import { type Interceptor, startProxy } from "./git_proxy.ts";

const LOGIN = { username: "robot", password: "pässw0rd-hunter2" };
const AUTH = { user: LOGIN.username, password: "hunter2" };

function test(
  name: string,
  run: (env: GitHarness, http: GitHttp) => Promise<void>,
  options: { auth?: { user: string; password: string }; limits?: Record<string, number> } = {},
): void {
  Deno.test(`gitrepository over http: ${name}`, async () => {
    await using git = await GitFixture.create();
    const http = await startGitHttp(git.folder, options.auth);
    try {
      await run(new GitHarness(git, options.limits, false), http);
    } finally {
      await http.close();
    }
  });
}

/** Returns the command lines and environments of the git processes that are running in `folder`. */
function gitProcesses(folder: string): string {
  let out = "";
  for (const { name } of Deno.readDirSync("/proc")) {
    if (!/^\d+$/.test(name)) continue;
    try {
      if (!Deno.readLinkSync(`/proc/${name}/cwd`).startsWith(folder)) continue;
      const command = Deno.readTextFileSync(`/proc/${name}/cmdline`);
      if (command.includes("git")) out += `${command}\n${Deno.readTextFileSync(`/proc/${name}/environ`)}\n`;
    } catch {
      // The process has exited or belongs to another user.
    }
  }
  return out;
}

test("a new commit is fetched, and an unchanged ref causes no download or status write", async (env, http) => {
  await env.git.commit({ "a.yaml": "a: 1\n" });
  env.api.put({ url: `${http.url}/repo.git`, ref: { branch: "main" } });
  await env.reconcile();
  assert.deepEqual(await env.files(), { "a.yaml": "a: 1\n" });
  http.requests.splice(0);
  await env.reconcile();
  assert.equal(
    http.requests.filter((r) => r.endsWith("/git-upload-pack")).length,
    1,
    "only the ref list may be requested",
  );
  assert.equal(env.api.writes, 1);
  const commit = await env.git.commit({ "a.yaml": "a: 2\n" });
  await env.reconcile();
  assert.equal(env.api.status.artifact!.revision, `main@sha1:${commit}`);
  assert.deepEqual(env.api.events.map((e) => e.split(" ")[1]), ["NewArtifact", "NewArtifact"]);
});

test("a commit that follows the previous one is fetched without its history", async (env, http) => {
  const countRequests = async () => {
    http.requests.splice(0);
    await env.reconcile();
    return http.requests.length;
  };
  await env.git.commit({ a: "0" });
  env.api.put({ url: `${http.url}/repo.git`, ref: { branch: "main" } });
  const first = await countRequests();
  await env.git.commit({ a: "1" });
  assert.equal(await countRequests(), first);
  await env.git.commit({ a: "2" });
  const old = await env.git.commit({ a: "3" });
  assert.ok(await countRequests() > first);
  assert.ok(env.api.events.every((e) => e.startsWith("Normal")), env.api.events.join("\n"));

  // A commit message is not a header.
  await env.git.git("commit", "--amend", "-m", `amended\n\nparent ${old}`);
  await env.git.git("push", "--force", env.git.url, "HEAD:main");
  await env.reconcile();
  assert.ok(env.api.events.some((e) => e.startsWith("Warning ForcePushed")), env.api.events.join("\n"));
});

test("force pushes, moved tags, version ranges and commit hashes are handled", async (env, http) => {
  const url = `${http.url}/repo.git`;
  const first = await env.git.commit({ a: "0" });
  await env.git.git("tag", "-a", "-m", "x", "v1.0.0");
  await env.git.commit({ a: "1" }, "HEAD:main", "v1.0.0");
  env.api.put({ url, ref: { branch: "main" } });
  await env.reconcile();
  await env.git.git("reset", "-q", "--hard", "HEAD~1");
  await env.git.commit({ a: "2" });
  await env.reconcile();
  assert.ok(env.api.events.some((e) => e.startsWith("Warning ForcePushed The branch main")), env.api.events.join("\n"));

  env.api.put({ url, ref: { semver: "1.x" } });
  await env.reconcile();
  assert.equal(env.api.status.artifact!.revision, `v1.0.0@sha1:${first}`);
  await env.git.git("tag", "-f", "v1.0.0");
  await env.git.git("push", "-q", "-f", "origin", "v1.0.0");
  await env.reconcile();
  assert.ok(env.api.events.some((e) => e.startsWith("Warning TagMoved The tag v1.0.0")), env.api.events.join("\n"));

  env.api.put({ url, ref: { commit: first } });
  await env.reconcile();
  assert.deepEqual(await env.files(), { a: "0" });
});

test("a missing branch, repository and host have distinct reasons", async (env, http) => {
  await env.git.commit({ a: "1" });
  const reason = async (url: string, branch = "main") => {
    env.api.put({ url, ref: { branch } });
    await env.reconcile();
    return env.api.ready.reason;
  };
  assert.equal(await reason(`${http.url}/repo.git`, "nope"), "RefNotFound");
  assert.equal(await reason(`${http.url}/other.git`), "NotFound");
  assert.equal(await reason("http://127.0.0.1:1/repo.git"), "HostUnreachable");
  assert.equal(await reason(`${http.url}/repo.git`), "Succeeded");
});

test("basic authentication works, failures are reported and credentials never leak", async (env, http) => {
  await env.git.commit({ a: "1" });
  let seen = "";
  const before: Interceptor = () => (seen += gitProcesses(env.git.folder), false);
  await using proxy = await startProxy(http.url, { before });
  env.api.putSecret("s", { username: AUTH.user, password: `${AUTH.password}\n` });
  env.api.put({ url: `${proxy.url}/repo.git`, secretRef: { name: "s" } });
  await env.reconcile();
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
  assert.match(seen, /upload-pack|remote-http/);
  env.api.putSecret("s", { username: AUTH.user, password: "wrong-hunter2" });
  await env.git.commit({ a: "2" });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "AuthFailed");
  assert.match(env.api.ready.message, /spec\.secretRef/);
  env.api.put({ url: `${proxy.url}/repo.git` });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "AuthFailed");
  for (const secret of ["hunter2", btoa(`${AUTH.user}:hunter2`), btoa(`${AUTH.user}:wrong-hunter2`)]) {
    assert.ok(!seen.includes(secret) && !env.api.visibleOutput.includes(secret));
  }
}, { auth: AUTH });

test("a bearer token works", async (env, http) => {
  await env.git.commit({ a: "1" });
  const before: Interceptor = (request, response) => {
    const authorized = request.headers.authorization === "Bearer t0ken.x-y_z==";
    if (!authorized) response.writeHead(401, { "www-authenticate": "Bearer" }).end();
    return !authorized;
  };
  await using proxy = await startProxy(http.url, { before });
  env.api.putSecret("s", { bearerToken: "t0ken.x-y_z==" });
  env.api.put({ url: `${proxy.url}/repo.git`, secretRef: { name: "s" } });
  await env.reconcile();
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
  env.api.putSecret("s", { bearerToken: "other" });
  await env.git.commit({ a: "2" });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "AuthFailed");
});

test("a redirect is followed without credentials, and never with them", async (env, http) => {
  await env.git.commit({ a: "1" });
  const headers: (string | undefined)[] = [];
  await using target = await startProxy(http.url, { before: (r) => (headers.push(r.headers.authorization), false) });
  const redirect: Interceptor = (request, response) => {
    response.writeHead(301, { location: `${target.url}${request.url?.replace("/old", "/repo.git")}` }).end();
    return true;
  };
  await using redirector = await startProxy(http.url, { before: redirect });
  env.api.put({ url: `${redirector.url}/old` });
  await env.reconcile();
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
  assert.ok(headers.length > 0);
  headers.length = 0;
  env.api.putSecret("s", LOGIN);
  env.api.put({ url: `${redirector.url}/old`, secretRef: { name: "s" } });
  await env.reconcile();
  assert.equal(env.api.ready.status, "False");
  assert.match(env.api.ready.message, /redirects to another URL; set spec\.url to the final URL/);
  assert.deepEqual(headers, []);
});

test("the server certificate is verified against ca.crt in the Secret", async (env, http) => {
  await env.git.commit({ a: "1" });
  const { key, cert } = await makeCertificate(env.git.folder, "server");
  await using proxy = await startProxy(http.url, { tls: { key, cert } });
  env.api.put({ url: `${proxy.url}/repo.git` });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "CertificateInvalid");
  assert.match(env.api.ready.message, /ca\.crt/);
  env.api.putSecret("s", { "ca.crt": cert });
  env.api.put({ url: `${proxy.url}/repo.git`, secretRef: { name: "s" } });
  await env.reconcile();
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
});

test("git is killed after spec.timeout if the server does not respond", async (env, http) => {
  await env.git.commit({ a: "1" });
  const requested = Promise.withResolvers<void>();
  await using proxy = await startProxy(http.url, { before: () => (requested.resolve(), true) });
  env.api.put({ url: `${proxy.url}/repo.git`, timeout: "30s" });
  const reconciling = env.reconcile();
  await requested.promise;
  await env.clock.advance(30_000);
  await reconciling;
  assert.equal(env.api.ready.reason, "Timeout");
  assert.match(env.api.ready.message, /spec\.timeout \(30s\)/);
  assert.ok(!gitProcesses(env.git.folder).includes(`${proxy.port}/repo.git`), "git must have been killed");
});

test("an oversized download is aborted even if the server stalls", async (env, http) => {
  await env.git.commit({ big: randomBytes(3_000_000).toString("latin1"), a: "1" });
  await using proxy = await startProxy(http.url, { stallAfter: 2_000_000 });
  env.api.put({ url: `${proxy.url}/repo.git` });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "TooLarge", env.api.ready.message);
  assert.match(env.api.ready.message, /more than 1 MiB/);
  assert.equal(env.api.status.artifact, undefined);
}, { limits: { packBytes: 2 ** 20, watchMs: 20 } });

test("an oversized ref list is rejected", async (env, http) => {
  await env.git.commit({ a: "1" });
  for (let i = 0; i < 40; i++) await env.git.git("tag", `1.0.${i}`);
  await env.git.git("push", "-q", "--tags", "origin");
  env.api.put({ url: `${http.url}/repo.git`, ref: { semver: "1.x" } });
  await env.reconcile();
  assert.equal(env.api.ready.reason, "TooLarge");
}, { limits: { refBytes: 1000 } });

test("the URL's user name is used if the Secret has none", async (env, http) => {
  await env.git.commit({ a: "1" });
  const fetchAs = async (user: string, values: Record<string, string>) => {
    env.api.putSecret("s", values);
    env.api.put({ url: `${http.url.replace("//", `//${user}@`)}/repo.git`, secretRef: { name: "s" } });
    await env.reconcile();
    return env.api.ready.reason;
  };
  assert.equal(await fetchAs(AUTH.user, { password: AUTH.password }), "Succeeded");
  assert.equal(await fetchAs("organization", { password: AUTH.password }), "AuthFailed");
  assert.equal(await fetchAs("organization", { username: AUTH.user, password: AUTH.password }), "Succeeded");
}, { auth: AUTH });

test("a repository on a static file server is fetched, within the size limit", async (env) => {
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    ({ url }) =>
      Deno.readFile(env.git.bare + new URL(url).pathname)
        .then((data) => new Response(data), () => new Response(null, { status: 404 })),
  );
  const url = `http://127.0.0.1:${server.addr.port}`;
  const publish = async (files: Record<string, string>) => {
    const commit = await env.git.commit(files);
    await env.git.run(env.git.bare, "update-server-info");
    await env.reconcile();
    return commit;
  };
  env.api.put({ url, exclude: ["large"] });
  const first = await publish({ a: "1" });
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
  await publish({ a: "2" });
  assert.deepEqual(await env.files(), { a: "2" });
  await env.git.git("reset", "-q", "--hard", first);
  await publish({ a: "3" });
  assert.equal(env.api.events.filter((event) => event.includes("ForcePushed")).length, 1);
  env.api.put({ url, ref: { commit: first } });
  await env.reconcile();
  assert.deepEqual(await env.files(), { a: "1" });
  // Such a server sends loose objects, which are not stored as a pack.
  env.api.put({ url, exclude: ["large"] });
  await publish({ large: randomBytes(2 ** 21).toString("base64") });
  assert.equal(env.api.ready.reason, "TooLarge");
}, { limits: { packBytes: 2 ** 20 } });

test("a retained clone saves a connection, has no credentials and does not replace a login", async (env, http) => {
  await env.git.commit({ a: "1" });
  env.api.putSecret("login", { username: AUTH.user, password: AUTH.password });
  env.api.put({ url: `${http.url}/repo.git`, ref: { branch: "main" }, secretRef: { name: "login" } });
  await env.reconcile();
  await env.git.commit({ a: "2" });
  http.requests.splice(0);
  await env.requestFetch();
  assert.deepEqual(await env.files(), { a: "2" });
  assert.equal(http.requests.filter((request) => request.includes("/info/refs")).length, 1);
  const entries = await readdir(join(env.git.folder, "data/git-clones"), { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  const text = (await Promise.all(files.map((path) => readFile(path, "latin1")))).join();
  assert.match(text, /PACK/);
  for (const secret of [AUTH.password, btoa(`${AUTH.user}:${AUTH.password}`)]) assert.ok(!text.includes(secret));
  env.api.putSecret("login", LOGIN);
  await env.requestFetch();
  assert.equal(env.api.ready.reason, "AuthFailed");
}, { auth: AUTH });
