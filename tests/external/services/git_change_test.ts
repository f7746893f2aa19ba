/** Merges the changes of Plans with real git. @module */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type Change, fetchChange, type FetchContext, type Secrets } from "../../../controllers/sources/git/mod.ts";
import type { GitRepositorySpec } from "../../../shared/api/mod.ts";
import { type BaseArtifact, DiskArtifactStore, type NewEntry } from "../../../shared/render/artifact/mod.ts";
import { GitFixture } from "../../support/git/fixture.ts";
import { readArtifact } from "../../support/sources/read_artifact.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";

/**
 * An artifact store that records the path of each file written to it, which shows the files that were read from Git.
 */
class RecordingStore extends DiskArtifactStore {
  readonly written: string[] = [];

  override putEntries(entries: AsyncIterable<NewEntry>, base?: BaseArtifact): Promise<string> {
    const { written } = this;
    async function* record(): AsyncIterable<NewEntry> {
      for await (const entry of entries) yield (written.push(entry.path), entry);
    }
    return super.putEntries(record(), base);
  }
}

async function plan(
  git: GitFixture,
  change: Change,
  spec: Partial<GitRepositorySpec> = {},
  secrets: Secrets = {},
  deployed?: FetchContext["deployed"],
) {
  const artifacts = new RecordingStore(join(git.folder, "data"));
  const ctx = { artifacts, workDir: join(git.folder, "data", "git"), allowFile: true, deployed };
  const result = await fetchChange({ url: git.url, ...spec }, secrets, change, ctx, new AbortController().signal)
    .finally(() => assert.deepEqual(readdirSync(ctx.workDir), []));
  return {
    ...result,
    written: artifacts.written,
    before: await readArtifact(artifacts, result.base),
    after: await readArtifact(artifacts, result.merged),
  };
}

/** Pushes a commit on top of `main` to the branch `topic`, and returns to `main`. */
async function pushTopic(git: GitFixture, files: Record<string, string>): Promise<string> {
  await git.git("checkout", "-q", "-B", "topic");
  const commit = await git.commit(files, "topic");
  await git.git("checkout", "-q", "main");
  return commit;
}

async function addCommits(git: GitFixture, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await git.git("commit", "-q", "--allow-empty", "-m", `empty ${i}`);
}

const lines = (first: string, last: string): string => `${first}\n${"unchanged line\n".repeat(9)}${last}\n`;

for (const format of ["sha1", "sha256"] as const) {
  Deno.test(`a branch, a tag, a full ref and a commit are merged into a branch that has moved (${format})`, async () => {
    await using git = await GitFixture.create(format);
    await git.commit({ a: lines("1", "1") });
    const head = await pushTopic(git, { a: lines("2", "1"), added: "x" });
    await git.git("tag", "-a", "-m", "tag", "v2", head);
    await git.git("push", "-q", "origin", "v2", `${head}:refs/pull/1/head`);
    const base = await git.commit({ a: lines("1", "2") });
    for (const ref of ["topic", "v2", "refs/pull/1/head", head]) {
      const result = await plan(git, { ref });
      assert.deepEqual(result.before, { a: lines("1", "2") });
      assert.deepEqual(result.after, { a: lines("2", "2"), added: "x" });
      assert.deepEqual([result.base.revision, result.headCommit, result.holds], [`main@${format}:${base}`, head, []]);
    }
  });
}

Deno.test("a change that is already merged does not revert later commits", async () => {
  await using git = await GitFixture.create();
  const ref = await git.commit({ a: "1" });
  await git.commit({ a: "2" });
  const { base, merged } = await plan(git, { ref });
  assert.deepEqual(merged, base);
});

for (const protocol of ["2", "0"] as const) {
  Deno.test(`an old change is merged across a rename, with and without filters (protocol ${protocol})`, async () => {
    await using git = await GitFixture.create();
    await git.commit({ "apps/a": lines("1", "1"), "docs/b": lines("b", "b") });
    const commit = await pushTopic(git, { "apps/a": lines("2", "1"), "docs/b": lines("c", "b") });
    await git.git("checkout", "-q", "topic");
    await git.commit({}, "topic");
    await git.git("checkout", "-q", "main");
    await git.git("mv", "apps/a", "apps/renamed");
    await addCommits(git, 15);
    await git.commit({ "apps/renamed": lines("1", "2"), "docs/b": lines("b", "c") });
    const server = await startGitHttp(git.folder, { protocol });
    try {
      const url = `${server.url}/repo.git`;
      const apps = { "apps/renamed": lines("2", "2") };
      for (const ref of ["topic", commit]) {
        assert.deepEqual((await plan(git, { ref }, { url })).after, { ...apps, "docs/b": lines("c", "c") });
        const files = [{ path: "apps/new", content: btoa("x") }, { path: "docs/new", content: btoa("y") }];
        assert.deepEqual((await plan(git, { ref, files }, { url, include: ["apps/"] })).after, {
          ...apps,
          "apps/new": "x",
        });
      }
    } finally {
      await server.close();
    }
  });
}

Deno.test("only the files that differ from the deployed artifact are downloaded and read", async () => {
  await using git = await GitFixture.create();
  await git.commit({ a: lines("1", "1"), gone: "x", unread: "x".repeat(5 * 2 ** 20) });
  const unread = (await git.git("rev-parse", "main:unread")).trim();
  await pushTopic(git, { a: lines("2", "1") });
  const first = await plan(git, { ref: "topic" });
  assert.deepEqual(first.written, ["a", "gone", "unread", "a"]);
  assert.deepEqual((await plan(git, { ref: "topic" }, {}, {}, first.base)).written, ["a"]);

  await git.commit({ a: lines("1", "2"), b: "1" });
  const change = { ref: "topic", files: [{ path: "c", content: btoa("1") }, { path: "gone" }] };
  const { base, merged } = await plan(git, change);
  const check = async (deployed: FetchContext["deployed"], url = git.url): Promise<string[]> => {
    const result = await plan(git, change, { url }, {}, deployed);
    assert.deepEqual([result.base, result.merged], [base, merged]);
    return result.written;
  };
  // The result must be the same if the deployed artifact is lost, or if its commit is no longer in the history.
  await check({ ...first.base, digest: `sha256:${"0".repeat(64)}` });
  await check({ ...first.base, revision: `main@sha1:${"1".repeat(40)}` });
  const server = await startGitHttp(git.folder, { protocol: "0" });
  await check(base, `${server.url}/repo.git`).finally(() => server.close());
  // Delete the blob of the unchanged file `unread` from the Git server, to prove that the plan does not fetch it again.
  await Deno.remove(join(git.bare, "objects", unread.slice(0, 2), unread.slice(2)));
  assert.deepEqual(await check(first.base), ["a", "b", "a", "c"]);
});

Deno.test("an older common ancestor in the shallow history is not taken for the merge base", async () => {
  await using git = await GitFixture.create();
  const root = await git.commit({ a: "old" });
  await git.commit({ a: "new" });
  await pushTopic(git, { a: "old" });
  await addCommits(git, 15);
  await git.git("checkout", "-q", "-b", "side", root);
  await git.commit({ b: "side" }, "side");
  await git.git("checkout", "-q", "main");
  await git.git("merge", "-q", "--no-edit", "side");
  await git.commit({});
  assert.deepEqual((await plan(git, { ref: "topic" })).after, { a: "old", b: "side" });
});

Deno.test("branches that have merged each other are merged", async () => {
  await using git = await GitFixture.create();
  await git.commit({ a: lines("1", "1") });
  await pushTopic(git, { a: lines("2", "1") });
  await addCommits(git, 15);
  const main = await git.commit({ a: lines("1", "2") });
  await git.git("merge", "-q", "--no-edit", "topic");
  await git.commit({ a: lines("2", "3") });
  await git.git("checkout", "-q", "topic");
  await git.git("merge", "-q", "--no-edit", main);
  await git.commit({ a: lines("3", "2") }, "topic");
  assert.deepEqual((await plan(git, { ref: "topic" }, { include: ["a"] })).after, { a: lines("3", "3") });
});

Deno.test("a conflict names its files, even if they are excluded or the change selects a merge driver", async () => {
  await using git = await GitFixture.create();
  await git.commit({ "a b": "1\n", c: "1\n", d: "1\n" });
  const marker = join(git.folder, "ran");
  await pushTopic(git, {
    "a b": "2\n",
    c: "2\n",
    ".gitattributes": "* merge=own\nc merge=union\n",
    ".gitconfig": `[merge "own"]\ndriver = touch ${marker}\n`,
  });
  await git.commit({ "a b": "3\n", c: "3\n" });
  for (const spec of [{}, { include: ["d"] }]) {
    await assert.rejects(plan(git, { ref: "topic" }, spec), /conflicts with main in "a b"; "c"\. Merge main/);
  }
  assert.ok(!existsSync(marker));
});

Deno.test("an unusable ref is explained", async () => {
  await using git = await GitFixture.create();
  await git.commit({ a: "1" }, "main", "main:refs/tags/topic");
  await pushTopic(git, { a: "2" });
  await git.git("checkout", "-q", "--orphan", "other");
  await git.commit({ b: "1" }, "other");
  const expected = {
    missing: /no such branch/,
    HEAD: /no such branch/,
    "--all": /it is not a branch/,
    "a:b": /it is not a branch/,
    topic: /ambiguous; use refs\/tags\/topic or refs\/heads\/topic/,
    other: /no history in common with main/,
    ["1".repeat(40)]: /the commit 1+ was not found/,
  };
  for (const [ref, message] of Object.entries(expected)) await assert.rejects(plan(git, { ref }), message);
});

Deno.test("files that are not pushed are added before the merge", async () => {
  await using git = await GitFixture.create();
  const ref = await git.commit({ a: lines("1", "1"), gone: "x", file: "x", "folder/a": "x" });
  await git.commit({ a: lines("1", "2") });
  const written = { "file/a": "1", folder: "2", empty: "", 'ü "q"\\\nD a': "\ndone\n" };
  const files = [
    ...Object.entries({ ...written, a: lines("2", "1") }).map(([path, text]) => ({ path, content: btoa(text) })),
    { path: "link", content: btoa("file/a"), symlink: true },
    ...["gone", "file", "folder/a", "never"].map((path) => ({ path })),
  ];
  assert.deepEqual((await plan(git, { ref, files })).after, { ...written, a: lines("2", "2"), link: "1" });
  await assert.rejects(plan(git, { ref, files: [{ path: "a" }] }), /conflicts with main in "a"/);
});

Deno.test("invalid files are rejected", async () => {
  await using git = await GitFixture.create();
  await git.submodules({ lib: { url: "../lib.git", commit: "1".repeat(40) } });
  const ref = await git.commit({ a: "1" });
  const reject = (message: RegExp, ...paths: string[]) =>
    assert.rejects(plan(git, { ref, files: paths.map((path) => ({ path, content: "" })) }), message);
  for (const path of ["", "/a", "../a", "a//b", "b/.GIT/config", "a\0"]) {
    await reject(/files\[0\].*must be relative/, path);
  }
  await reject(/listed twice/, "b", "b");
  await reject(/also listed as a file/, "b", "b/c");
  await reject(/in a submodule/, "lib/a");
  await assert.rejects(plan(git, { ref, files: [{ path: "a", content: "a: 1" }] }), /base64/);
});

Deno.test("a change replaces a followed tag, range or commit, and is reported as held", async () => {
  await using git = await GitFixture.create();
  await git.commit({ a: "0" });
  await pushTopic(git, { a: "2" });
  const commit = await git.commit({ a: "1" }, "main", "main:refs/tags/v1.0.0");
  for (const ref of [{ tag: "v1.0.0" }, { semver: "1.x" }, { commit }]) {
    const { before, after, holds } = await plan(git, { ref: "topic" }, { ref });
    assert.deepEqual([before, after], [{ a: "1" }, { a: "2" }]);
    assert.deepEqual(holds, [`stays at ${ref.commit ?? "v1.0.0"} until its spec.ref selects the change`]);
  }
});

Deno.test("a submodule is fetched at a new commit, but not from a new URL", async () => {
  await using git = await GitFixture.create();
  await using lib = await GitFixture.create();
  await git.submodules({ lib: { url: lib.url, commit: await lib.commit({ a: "1" }) } });
  await git.commit({});
  const commit = await lib.commit({ a: "2" });
  await git.submodules({ lib: { url: lib.url, commit } });
  await pushTopic(git, {});
  await git.commit({ b: "1" });
  const spec = { recurseSubmodules: true };
  const { base, before, after } = await plan(git, { ref: "topic" }, spec);
  assert.deepEqual((await plan(git, { ref: "topic" }, spec, {}, base)).after, after);
  assert.deepEqual([before["lib/a"], after["lib/a"]], ["1", "2"]);

  const server = await startGitHttp(lib.folder);
  try {
    await git.submodules({ lib: { url: `${server.url}/repo.git`, commit } });
    await pushTopic(git, {});
    for (const deployed of [undefined, base]) {
      const planning = plan(git, { ref: "topic" }, spec, {}, deployed);
      await assert.rejects(planning, /Submodule "lib": A plan does not contact http:/);
    }
    assert.deepEqual(server.requests, []);
  } finally {
    await server.close();
  }
});

Deno.test("with spec.verify, only a signed fast-forward has no hold", async () => {
  await using git = await GitFixture.create();
  const key = join(git.folder, "key");
  await new Deno.Command("ssh-keygen", { args: ["-q", "-t", "ed25519", "-N", "", "-f", key] }).output();
  const data = { "ci.pub": btoa(await Deno.readTextFile(`${key}.pub`)) };
  const keys = { apiVersion: "v1", kind: "Secret", metadata: { name: "keys", namespace: "t" }, data };
  const readHolds = async (files: Change["files"] = []): Promise<string> =>
    (await plan(git, { ref: "topic", files }, { verify: { mode: "HEAD", secretRef: { name: "keys" } } }, { keys }))
      .holds.join();
  await git.commit({ a: "1" });
  await pushTopic(git, { a: "2" });
  assert.match(await readHolds(), /requires a trusted signature.*it has no signature/);

  const config = { "gpg.format": "ssh", "user.signingkey": key, "commit.gpgsign": "true" };
  for (const entry of Object.entries(config)) await git.git("config", ...entry);
  await pushTopic(git, { a: "2" });
  assert.equal(await readHolds(), "");
  assert.match(await readHolds([{ path: "a" }]), /resulting commit/);
  await git.commit({ b: "1" });
  assert.match(await readHolds(), /resulting commit/);
});
