import assert from "node:assert/strict";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { FakeApi } from "../../../tests/support/git/fake_api.ts";
import { GitFixture } from "../../../tests/support/git/fixture.ts";
import { GitHarness, withGitHarness } from "../../../tests/support/git/harness.ts";

function test(name: string, run: (env: GitHarness) => Promise<void>, limits: Record<string, number> = {}): void {
  Deno.test(name, () => withGitHarness(run, limits));
}

test("a branch is fetched, and polling it again does not write the status", async (env) => {
  const { git, api, clock } = env;
  const commit = await git.commit({ "a.yaml": "a: 1\n", "dir/b.sh": "b" });
  api.put({ url: git.url, ref: { branch: "main" } });
  assert.equal(await env.reconcile(), 60_000);
  assert.deepEqual(await env.files(), { "a.yaml": "a: 1\n", "dir/b.sh": "b" });
  const { artifact, ...rest } = api.status;
  assert.deepEqual(artifact, {
    digest: artifact!.digest,
    revision: `main@sha1:${commit}`,
    commit: { author: "T", subject: "change" },
    lastUpdateTime: "2026-01-01T00:00:00Z",
    url: `http://me:1/artifacts/${artifact!.digest}`,
  });
  assert.deepEqual(rest, {
    observedGeneration: 1,
    lastFetchTime: "2026-01-01T00:00:00Z",
    observedRef: "refs/heads/main",
    conditions: [{
      type: "Ready",
      status: "True",
      reason: "Succeeded",
      message: `Fetched main@sha1:${commit}`,
      observedGeneration: 1,
      lastTransitionTime: "2026-01-01T00:00:00Z",
    }],
  });
  assert.deepEqual(api.events, [`Normal NewArtifact Fetched main@sha1:${commit}`]);
  await clock.advance(60_000);
  assert.equal(await env.reconcile(), 60_000);
  assert.equal(api.writes, 1);
});

test("the commit's author and subject are truncated and have no control characters", async (env) => {
  const { git, api } = env;
  await git.commit({ a: "1" });
  const message = `Fix\x1b[31m it ${"x".repeat(100_000)}\n\nbody`;
  await git.git("commit", "-q", "--amend", `--author=${"Zoë ".repeat(50)}<z@example.org>`, "-m", message);
  await git.git("push", "-q", "--force", "origin", "HEAD:main");
  api.put({ url: git.url });
  await env.reconcile();
  assert.deepEqual(api.status.artifact!.commit, {
    author: `${"Zoë ".repeat(16)}…`,
    subject: `${"Fix [31m it ".padEnd(120, "x")}…`,
  });
});

test("an unset ref resolves to the remote's default branch", async (env) => {
  const { git, api } = env;
  const commit = await git.commit({ a: "1" });
  api.put({ url: git.url });
  await env.reconcile();
  assert.equal(api.status.artifact!.revision, `main@sha1:${commit}`);
});

test("a new commit is a new revision; the same tree has the same digest", async (env) => {
  const { git, api } = env;
  await git.commit({ a: "1" });
  api.put({ url: git.url, ref: { branch: "main" } });
  await env.reconcile();
  const { digest, revision } = api.status.artifact!;
  await git.commit({ a: "1" });
  await env.reconcile();
  assert.notEqual(api.status.artifact!.revision, revision);
  assert.equal(api.status.artifact!.digest, digest);
  await git.commit({ a: "2" });
  await env.reconcile();
  assert.notEqual(api.status.artifact!.digest, digest);
  assert.ok(api.events.every((e) => e.startsWith("Normal NewArtifact")), api.events.join());
});

test("a force push produces a new revision and a ForcePushed event", async (env) => {
  const { git, api } = env;
  await git.commit({ a: "0" });
  const old = await git.commit({ a: "1" });
  api.put({ url: git.url, ref: { branch: "main" } });
  await env.reconcile();
  await git.git("reset", "-q", "--hard", "HEAD~1");
  const now = await git.commit({ a: "2" });
  await env.reconcile();
  assert.equal(api.status.artifact!.revision, `main@sha1:${now}`);
  assert.ok(
    api.events.some((e) => e.startsWith("Warning ForcePushed") && e.includes(old.slice(0, 12))),
    api.events.join(),
  );
});

test("a moved tag produces a new revision and a TagMoved event", async (env) => {
  const { git, api } = env;
  const one = await git.commit({ a: "1" });
  await git.git("tag", "-a", "-m", "x", "v1");
  await git.git("push", "-q", "origin", "v1");
  api.put({ url: git.url, ref: { tag: "v1" } });
  await env.reconcile();
  assert.equal(api.status.artifact!.revision, `v1@sha1:${one}`);
  const two = await git.commit({ a: "2" });
  await git.git("tag", "-f", "-a", "-m", "x", "v1");
  await git.git("push", "-q", "-f", "origin", "v1");
  await env.reconcile();
  assert.equal(api.status.artifact!.revision, `v1@sha1:${two}`);
  assert.ok(api.events.some((e) => e.startsWith("Warning TagMoved The tag v1 was moved from")), api.events.join());
});

test("the newest commit wins among versions that differ only in build metadata", async (env) => {
  const { git, api } = env;
  const commits: string[] = [];
  for (const tag of ["3.0.0+b2", "3.0.0+b1"]) {
    commits.push(await git.commit({ a: tag }));
    await git.git("tag", tag);
  }
  await git.git("push", "-q", "--tags", "origin");
  api.put({ url: git.url, ref: { semver: "3.x" } });
  await env.reconcile();
  assert.equal(api.status.artifact!.revision, `3.0.0+b1@sha1:${commits[1]}`);
});

test("an older commit is fetched by its hash, and the remote is not contacted again", async (env) => {
  const { git, api } = env;
  const old = await git.commit({ a: "1" });
  await git.commit({ a: "2" });
  api.put({ url: git.url, ref: { commit: old } });
  await env.reconcile();
  assert.equal(api.status.artifact!.revision, `sha1:${old}`);
  assert.deepEqual(await env.files(), { a: "1" });
  assert.equal(api.status.observedRef, undefined);
  await Deno.remove(git.bare, { recursive: true });
  await env.reconcile();
  assert.equal(api.ready.status, "True");
  api.put({ url: git.url, ref: { commit: "d".repeat(40) } });
  await env.reconcile();
  assert.equal(api.ready.reason, "NotFound");
});

test("a missing commit fails with a suggested fix", async (env) => {
  const { git, api } = env;
  await git.commit({ a: "1" });
  api.put({ url: git.url, ref: { commit: "d".repeat(40) } });
  await env.reconcile();
  assert.equal(api.ready.reason, "RefNotFound");
  assert.match(api.ready.message, /correct spec\.ref/);
});

test("include and exclude filter the files, and changing them triggers a fetch", async (env) => {
  const { git, api } = env;
  await git.commit({ "apps/a.yaml": "a", "apps/secret.yaml": "s", "README.md": "r" });
  api.put({ url: git.url, include: ["apps"] });
  await env.reconcile();
  assert.deepEqual(Object.keys(await env.files()), ["apps/a.yaml", "apps/secret.yaml"]);
  api.put({ url: git.url, include: ["apps"], exclude: ["secret*"] });
  await env.reconcile();
  assert.deepEqual(Object.keys(await env.files()), ["apps/a.yaml"]);
});

test("a failure after a changed spec does not make the old artifact count as current", async (env) => {
  const { git, api } = env;
  await git.commit({ a: "1", b: "2" });
  api.put({ url: git.url });
  await env.reconcile();
  api.put({ url: git.url + "x", exclude: ["b"] });
  await env.reconcile();
  assert.equal(api.ready.reason, "NotFound");
  assert.deepEqual(Object.keys(await env.files()), ["a", "b"], "the previous artifact must be retained");
  const { spec } = api.repositories.get("t/r")!;
  spec.url = git.url;
  await env.reconcile();
  assert.deepEqual(Object.keys(await env.files()), ["a"]);
});

test("a symlink that points outside the tree is stored but never followed, and hooks and filters do not run", async (env) => {
  const { git, api } = env;
  const markerFile = join(git.folder, "ran");
  await git.commit({
    "chart/values.yaml": "-> ../../../../etc/passwd",
    "chart/ok.yaml": "-> real.yaml",
    "chart/real.yaml": "ok",
    ".gitattributes": "* filter=evil text eol=crlf\n",
    ".gitmodules": `[submodule "x"]\n\tpath = x\n\turl = file:///etc\n\tupdate = !touch ${markerFile}\n`,
  });
  api.put({ url: git.url });
  await env.reconcile();
  const got = await env.files();
  assert.match(got["chart/values.yaml"]!, /^! .*"chart\/values\.yaml": a symlink points outside the root/);
  assert.equal(got["chart/ok.yaml"], "ok");
  assert.equal(got[".gitattributes"], "* filter=evil text eol=crlf\n");
  await assert.rejects(Deno.stat(markerFile));
});

test("an artifact missing from the store is fetched again without a status write", async (env) => {
  const { git, api, clock, store } = env;
  await git.commit({ a: "1" });
  api.put({ url: git.url });
  await env.reconcile();
  await clock.advance(3_600_000);
  await store.prune(new Set());
  assert.equal(await store.has(api.status.artifact!.digest), false);
  await env.reconcile();
  assert.equal(await store.has(api.status.artifact!.digest), true);
  assert.equal(api.writes, 1);
});

test("a repeated failure is retried with backoff and reported only once", async (env) => {
  const { git, api } = env;
  await git.commit({ a: "1" });
  api.put({ url: git.url, ref: { branch: "nope" }, interval: "1h" });
  assert.deepEqual([await env.reconcile(), await env.reconcile(), await env.reconcile()], [10_000, 20_000, 40_000]);
  assert.equal(api.ready.reason, "RefNotFound");
  assert.match(api.ready.message, /the branch "nope"; push it or correct spec\.ref\.branch/);
  assert.equal(api.writes, 1);
  assert.equal(api.events.length, 1);
  api.put({ url: git.url, ref: { branch: "main" }, interval: "1h" });
  assert.equal(await env.reconcile(), 3_600_000);
  assert.equal(api.ready.status, "True");
});

test("invalid URLs, Secrets and patterns are reported without leaking credentials", async (env) => {
  const { git, api } = env;
  const reason = async (spec: Parameters<FakeApi["put"]>[0]) => {
    api.put(spec);
    await env.reconcile();
    assert.equal(api.ready.status, "False");
    return `${api.ready.reason}: ${api.ready.message}`;
  };
  assert.match(await reason({ url: "https://user:hunter2@127.0.0.1/x" }), /^InvalidURL: .*secretRef/);
  assert.match(await reason({ url: git.url, secretRef: { name: "gone" } }), /^SecretMissing: .*t\/gone.*create it/);
  assert.match(await reason({ url: "git@127.0.0.1:x" }), /^SecretMissing: .*identity and known_hosts/);
  api.putSecret("s", { password: "hunter2", username: "a:b", identity: "hunter2", known_hosts: " " });
  assert.match(await reason({ url: "git@127.0.0.1:x", secretRef: { name: "s" } }), /^SecretMissing: .*"known_hosts"/);
  assert.match(
    await reason({ url: "http://127.0.0.1:1/x", secretRef: { name: "s" } }),
    /^SecretInvalid: .*"username" has a colon/,
  );
  api.putSecret("s", { bearerToken: "hunter2\r\nX-Evil: 1" });
  assert.match(
    await reason({ url: "http://127.0.0.1:1/x", secretRef: { name: "s" } }),
    /^SecretInvalid: .*"bearerToken"/,
  );
  api.putSecret("s", { other: "x" });
  assert.match(
    await reason({ url: "http://127.0.0.1:1/x", secretRef: { name: "s" } }),
    /^SecretMissing: .*has no credentials/,
  );
  assert.match(await reason({ url: "http://127.0.0.1:1/x" }), /^HostUnreachable: .*127\.0\.0\.1:1/);
  assert.match(await reason({ url: git.url, include: ["!x"] }), /^InvalidPattern/);
  const verify = { mode: "HEAD" as const, secretRef: { name: "gone" } };
  assert.match(await reason({ url: git.url, verify }), /^SecretMissing: .*t\/gone.*spec\.verify\.secretRef\.name/);
  assert.doesNotMatch(api.visibleOutput.replaceAll("https://user:hunter2@", ""), /hunter2/);
});

test("suspended and deleted repositories are not reconciled", async (env) => {
  const { git, api } = env;
  api.put({ url: git.url, suspend: true });
  assert.equal(await env.reconcile(), "change");
  api.repositories.clear();
  assert.equal(await env.reconcile(), "change");
  assert.equal(api.writes, 0);
});

test("an unusable data directory is reported, and the fetch succeeds once it is fixed", async (env) => {
  await env.git.commit({ a: "1" });
  await mkdir(join(env.git.folder, "data"));
  await writeFile(join(env.git.folder, "data", "artifacts"), "in the way");
  env.api.put({ url: env.git.url });
  assert.equal(await env.reconcile(), 10_000);
  assert.match(env.api.ready.message, /data directory is not usable \(E[A-Z]+\)/);
  await rm(join(env.git.folder, "data", "artifacts"));
  await env.reconcile();
  assert.equal(env.api.ready.status, "True");
});

Deno.test("a repository with SHA-256 object names is fetched too", async () => {
  await using git = await GitFixture.create("sha256");
  const env = new GitHarness(git);
  const commit = await git.commit({ a: "1" });
  env.api.put({ url: git.url, ref: { branch: "main" } });
  await env.reconcile();
  assert.equal(commit.length, 64);
  assert.equal(env.api.status.artifact?.revision, `main@sha256:${commit}`, env.api.ready.message);
  assert.deepEqual(await env.files(), { a: "1" });
});
