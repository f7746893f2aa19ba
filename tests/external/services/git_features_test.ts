/** Tests arbitrary refs, client certificates, partial clones, submodules and Git LFS pointers. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { GitFixture } from "../../support/git/fixture.ts";
import { GitHarness } from "../../support/git/harness.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { makeCertificate } from "./git_certificate.ts";
import { type Interceptor, startProxy } from "./git_proxy.ts";

function test(name: string, run: (env: GitHarness, url: string) => Promise<void>): void {
  Deno.test(`gitrepository features: ${name}`, async () => {
    await using git = await GitFixture.create();
    const http = await startGitHttp(git.folder);
    try {
      await run(new GitHarness(git, {}, false), http.url);
    } finally {
      await http.close();
    }
  });
}

const POINTER = `version https://lfs.example/spec/v1\noid sha256:${"a".repeat(64)}\nsize 12345\n`;

test("spec.ref.name accepts any full ref", async (env, url) => {
  await env.git.commit({ a: "main" });
  const commit = await env.git.commit({ a: "pull request" }, "HEAD:refs/pull/42/head");
  env.api.put({ url: `${url}/repo.git`, ref: { name: "refs/pull/42/head" } });
  await env.reconcile();
  assert.equal(env.api.status.artifact!.revision, `refs/pull/42/head@sha1:${commit}`, env.api.ready.message);
  assert.equal(env.api.status.observedRef, "refs/pull/42/head");
  assert.deepEqual(await env.files(), { a: "pull request" });
  env.api.put({ url: `${url}/repo.git`, ref: { name: "refs/pull/43/head" } });
  await env.reconcile();
  assert.match(env.api.ready.message, /"refs\/pull\/43\/head"; push it or correct spec\.ref\.name/);
  env.api.put({ url: `${url}/repo.git`, ref: { name: "refs/tags/v1" } });
  for (const _ of [1, 2]) {
    await env.git.commit({ a: "tagged" });
    await env.git.git("tag", "-f", "-a", "-m", "x", "v1");
    await env.git.git("push", "-q", "-f", "origin", "v1");
    await env.reconcile();
  }
  assert.match(env.api.status.artifact!.revision, /^v1@sha1:/);
  assert.ok(env.api.events.some((e) => e.startsWith("Warning TagMoved The tag v1 ")), env.api.events.join("\n"));
});

test("a client certificate is presented to servers that request one", async (env, url) => {
  await env.git.commit({ a: "1" });
  const server = await makeCertificate(env.git.folder, "server");
  const client = await makeCertificate(env.git.folder, "client");
  const tls = { ...server, ca: client.cert, requestCert: true, rejectUnauthorized: false };
  const before: Interceptor = ({ socket }, response) => {
    const { authorized } = socket as TLSSocket;
    if (!authorized) response.writeHead(403).end();
    return !authorized;
  };
  await using proxy = await startProxy(url, { tls, before });
  const reconcile = async (values: Record<string, string>) => {
    env.api.putSecret("s", { "ca.crt": server.cert, ...values });
    env.api.put({ url: `${proxy.url}/repo.git`, secretRef: { name: "s" } });
    await env.reconcile();
    return `${env.api.ready.reason}: ${env.api.ready.message}`;
  };
  assert.match(await reconcile({ "tls.crt": client.cert, "tls.key": client.key }), /^Succeeded/);
  assert.match(await reconcile({}), /^AuthFailed: .*spec\.secretRef/);
  assert.match(await reconcile({ "tls.crt": client.cert }), /^SecretMissing: .*"tls\.key"/);
  assert.match(await reconcile({ "tls.crt": "x", "tls.key": client.key }), /^SecretInvalid: .*"tls\.crt"/);
  assert.ok(!env.api.visibleOutput.includes(client.key.split("\n")[1]!));
});

test("files that are filtered out are not downloaded", async (env, url) => {
  await env.git.commit({ "apps/a.yaml": "a: 1\n", "media/film": randomBytes(2_000_000).toString("latin1") });
  await using proxy = await startProxy(url);
  env.api.put({ url: `${proxy.url}/repo.git`, include: ["apps"] });
  await env.reconcile();
  assert.deepEqual(await env.files(), { "apps/a.yaml": "a: 1\n" });
  assert.ok(proxy.bytes < 20_000, `${proxy.bytes} bytes`);
  // The history check for a force push must not download the excluded files either.
  await env.git.git("reset", "-q", "--hard", "HEAD");
  await env.git.git("commit", "-q", "--amend", "-m", "other");
  await env.git.commit({ "apps/a.yaml": "a: 2\n" });
  await env.reconcile();
  assert.deepEqual(await env.files(), { "apps/a.yaml": "a: 2\n" });
  assert.ok(env.api.events.some((e) => e.startsWith("Warning ForcePushed")), env.api.events.join("\n"));
  assert.ok(proxy.bytes < 50_000, `${proxy.bytes} bytes`);
});

test("path filters work with servers that lack partial clone or fetch by object ID", async (env, url) => {
  await env.git.commit({ "apps/a.yaml": "a: 1\n", "media/film": "x" });
  const reconcile = async (address: string, exclude: string) => {
    env.api.put({ url: `${address}/repo.git`, exclude: ["media", exclude] });
    await env.reconcile();
    assert.equal(env.api.ready.status, "True", env.api.ready.message);
    assert.deepEqual(await env.files(), { "apps/a.yaml": "a: 1\n" });
  };
  const useProtocolV0: Interceptor = (request) => (delete request.headers["git-protocol"], false);
  await using proxy = await startProxy(url, { before: useProtocolV0 });
  await reconcile(proxy.url, "x1");
  await env.git.run(env.git.bare, "config", "uploadpack.allowFilter", "false");
  await reconcile(url, "x2");
  await reconcile(proxy.url, "x3");
});

test("nested submodules are fetched and respect include and exclude", async (env, url) => {
  const inner = await env.git.createSibling("inner", { "i.yaml": "i: 1\n" });
  await env.git.createSibling("lib", { "l.yaml": "l: 1\n" });
  const lib = join(env.git.folder, "lib");
  await Deno.writeTextFile(join(lib, ".gitmodules"), `[submodule "i"]\npath = deep/inner\nurl = ../inner.git\n`);
  await Deno.mkdir(join(lib, "deep", "inner"), { recursive: true });
  await env.git.run(lib, "add", ".gitmodules");
  await env.git.run(lib, "update-index", "--add", "--cacheinfo", `160000,${inner},deep/inner`);
  await env.git.run(lib, "commit", "-q", "-m", "inner");
  await env.git.run(lib, "push", "-q", "../lib.git", "main");
  const commit = await env.git.run(lib, "rev-parse", "HEAD");
  await env.git.submodules({ "vendor/lib": { url: "../lib.git", commit }, gone: { url: "../gone.git", commit } });
  await env.git.commit({ "a.yaml": "a: 1\n" });
  const spec = { url: `${url}/repo.git`, exclude: [".gitmodules"] };
  env.api.put(spec);
  await env.reconcile();
  const skipped = [".convoy-skipped-submodules", "a.yaml"];
  assert.deepEqual(Object.keys(await env.files()), skipped, "submodules require recurseSubmodules");
  env.api.put({ ...spec, recurseSubmodules: true });
  await env.reconcile();
  assert.match(env.api.ready.message, /^Submodule "gone": .*no repository/);
  assert.equal(env.api.ready.reason, "NotFound");
  env.api.put({ ...spec, recurseSubmodules: true, exclude: [".gitmodules", "gone"] });
  await env.reconcile();
  const all = { "a.yaml": "a: 1\n", "vendor/lib/deep/inner/i.yaml": "i: 1\n", "vendor/lib/l.yaml": "l: 1\n" };
  assert.deepEqual(await env.files(), all, env.api.ready.message);
  env.api.put({ ...spec, recurseSubmodules: true, include: ["vendor/lib/deep/"] });
  await env.reconcile();
  assert.deepEqual(Object.keys(await env.files()), ["vendor/lib/deep/inner/i.yaml"]);
});

test(
  "only submodules on the same host receive credentials, and local submodule URLs are rejected",
  async (env, url) => {
    const commit = await env.git.createSibling("lib", { l: "1" });
    const seen: Record<string, Set<string>> = { own: new Set(), other: new Set() };
    const recordRequests = (name: string): Interceptor => (request) => {
      seen[name]!.add(`${request.url!.split("/")[1]} ${request.headers.authorization ?? "-"}`);
      return false;
    };
    await using own = await startProxy(url, { before: recordRequests("own") });
    await using other = await startProxy(url, { before: recordRequests("other") });
    await env.git.submodules({ a: { url: "../lib.git", commit }, b: { url: `${other.url}/lib.git`, commit } });
    await env.git.commit({ x: "1" });
    env.api.putSecret("s", { bearerToken: "t0ken" });
    const spec = { url: `${own.url}/repo.git`, secretRef: { name: "s" }, recurseSubmodules: true };
    env.api.put(spec);
    await env.reconcile();
    assert.equal(env.api.ready.status, "True", env.api.ready.message);
    assert.deepEqual([...seen.own!].sort(), ["lib.git Bearer t0ken", "repo.git Bearer t0ken"]);
    assert.deepEqual([...seen.other!], ["lib.git -"]);
    for (
      const bad of [`file://${env.git.folder}/lib.git`, `${env.git.folder}/lib.git`, "ext::sh -c x", "--upload-pack=x"]
    ) {
      await env.git.submodules({ a: { url: bad, commit } });
      await env.git.commit({ x: bad });
      await env.reconcile();
      assert.match(`${env.api.ready.reason}: ${env.api.ready.message}`, /^InvalidURL: Submodule "a": .*\.gitmodules/);
    }
  },
);

test("LFS pointers are reported in the status and an event until they are excluded", async (env, url) => {
  const files = Object.fromEntries(["a", "b", "c", "d"].map((name) => [`media/${name}.bin`, POINTER]));
  await env.git.commit({ ...files, "apps/a.yaml": "a: 1\n", "apps/like": POINTER.replace("size", "size is") });
  env.api.put({ url: `${url}/repo.git` });
  await env.reconcile();
  const expected =
    /; 4 files are Git LFS pointers whose content is not fetched: "media\/a\.bin", "media\/b\.bin", .*, …$/;
  assert.match(env.api.ready.message, expected);
  assert.equal(env.api.events.filter((e) => e.startsWith("Warning LFSPointers")).length, 1);
  const { writes } = env.api;
  await env.reconcile();
  env.restart();
  await env.reconcile();
  assert.equal(env.api.writes, writes, "the message must not change");
  env.api.put({ url: `${url}/repo.git`, exclude: ["media"] });
  await env.reconcile();
  assert.doesNotMatch(env.api.ready.message, /LFS/);
});
