/** Checks the stored commits of a branch with real git. */
import assert from "node:assert/strict";
import { chmod, symlink } from "node:fs/promises";
import { join } from "node:path";
import { formatRevert } from "../../../shared/api/state/mod.ts";
import {
  loadBranch,
  loadCommitArtifact,
  MAX_BATCH,
  MAX_COMMITS,
  storeBranch,
} from "../../../shared/hub/unaffected/mod.ts";
import { toCommitInfo } from "../../../shared/relations/report/commit_range.ts";
import { type GitHarness, withGitHarness } from "../../../tests/support/git/harness.ts";
import { fetchSource } from "../git/mod.ts";

function test(name: string, run: (env: GitHarness) => Promise<void>): void {
  Deno.test(name, () =>
    withGitHarness(async (env) => {
      await env.git.commit({ "a/1": "0", "b/1": "0" });
      env.api.put({ url: env.git.url, ref: { branch: "main" } });
      await env.reconcile();
      await run(env);
    }));
}

const load = ({ api }: GitHarness) => loadBranch(api.client, api.repositories.get("t/r")!);

/** Fetches, and returns the paths of the commits after the first, oldest first. A head has a "*", a dropped commit a "!" and an unlinked one a "?". */
async function fetchPaths(env: GitHarness): Promise<string[]> {
  await env.requestFetch();
  return (await load(env)).commits.slice(0, -1).reverse().map(({ paths, isHead, isDropped, isUnlinked }) =>
    paths.join() + (isHead ? "*" : "") + (isDropped ? "!" : "") + (isUnlinked ? "?" : "")
  );
}

test("the commits between two heads are stored with their paths and subjects, in one Render", async (env) => {
  const first = await env.git.commit({ "a/1": "1", ":odd name\n": "" });
  await env.git.git("commit", "--allow-empty", "-qm", ":100644 empty");
  await env.git.commit({ "b/1": "1" });
  assert.deepEqual(await fetchPaths(env), [":odd name\n,a/1", "", "b/1*"]);
  await env.git.commit({ "a/2": "1" });
  assert.equal((await fetchPaths(env)).at(-1), "a/2*");
  const branch = await load(env);
  assert.deepEqual([branch.findAge(first.slice(0, 7)), branch.commits[2]!.commit!.subject, env.api.renders.size], [
    3,
    ":100644 empty",
    1,
  ]);
});

test("a merge counts as one commit, also in a long push", async (env) => {
  const { git } = env;
  await git.git("checkout", "-qb", "topic");
  for (const path of ["a/1", "a/2"]) await git.commit({ [path]: "1" }, "topic");
  await git.git("checkout", "-q", "main");
  await git.commit({ "b/1": "1" });
  await git.git("merge", "-q", "--no-edit", "topic");
  for (let i = 0; i < 20; i++) await git.git("commit", "--allow-empty", "-qm", "empty");
  await git.commit({ c: "" });
  assert.deepEqual(await fetchPaths(env), ["b/1", "a/1,a/2", ...Array(20).fill(""), "c*"]);
});

test("a revert is recognized by its files, also in a merge, until it is reverted too", async (env) => {
  const { git } = env;
  await git.commit({ "a/1": "1", "a/2": "1" });
  await git.commit({ "b/1": "1" });
  await env.requestFetch();
  await git.git("checkout", "-qb", "topic");
  await git.git("revert", "--no-edit", "HEAD~");
  await git.git("checkout", "-q", "main");
  await git.git("merge", "-q", "--no-ff", "--no-edit", "topic");
  await git.commit({ "a/1": "1", "a/2": "1" });
  await env.requestFetch();
  const branch = await load(env);
  assert.deepEqual([2, 1, 0].map((until) => branch.findRevert(3, until)), [undefined, 1, undefined]);
  assert.equal(branch.findRevert(2, 0), undefined);
});

test("a revert is recognized by its message after a colleague has edited the same file", async (env) => {
  const { git } = env;
  const write = (first: string, last: string) => git.commit({ "a/1": `${first}\n\n\n\n${last}\n` });
  await write("good", "1");
  await write("bad", "1");
  await write("bad", "2");
  for (const commit of ["HEAD~", "HEAD", "HEAD"]) await git.git("revert", "--no-edit", commit);
  await git.commit({ "b/1": "1" });
  await env.requestFetch();
  const branch = await load(env);
  assert.deepEqual([4, 3, 2, 0].map((until) => branch.findRevert(5, until)), [undefined, 3, undefined, 1]);
  assert.equal(branch.findRevert(4, 0), undefined);
});

test("the command that reverts a merge names the parent on the branch", async (env) => {
  const { git } = env;
  await git.git("checkout", "-qb", "topic");
  await git.commit({ "a/1": "1" });
  await git.git("checkout", "-q", "main");
  await git.git("merge", "-q", "--no-ff", "--no-edit", "topic");
  await git.commit({ "b/1": "1" });
  await env.requestFetch();
  const branch = await load(env);
  for (const age of [0, 1]) await git.git(...formatRevert(toCommitInfo(branch, age)).split(" ").slice(1), "--no-edit");
  assert.equal(await git.git("diff", "--name-only", "HEAD~4"), "");
});

test("the record of a commit does not depend on what is fetched with it, or on a restart", async (env) => {
  const { git, api } = env;
  const spec = { url: git.url, ref: { branch: "main" }, exclude: ["b/notes"] };
  const start = await git.git("rev-parse", "HEAD");
  await git.commit({ "a/1": "1", "b/notes": "1" }, "HEAD:refs/heads/topic");
  await git.git("reset", "-q", "--hard", start);
  await git.git("merge", "-q", "--no-ff", "--no-edit", "origin/topic");
  await git.git("revert", "--no-edit", "-m", "1", "HEAD");
  await git.commit({ "b/notes": "2" }, "HEAD:refs/heads/all");
  const ids = (await git.git("rev-list", "--first-parent", "--reverse", "HEAD")).split("\n");
  const record = async (heads: string[], restarts = false): Promise<object[]> => {
    api.repositories.delete("t/r");
    api.put(spec);
    for (const head of heads) {
      await git.git("push", "-qf", "origin", `${head}:main`);
      if (restarts) env.restart();
      await env.requestFetch();
    }
    return (await load(env)).commits.slice(0, -1).map((
      { revision, commit, paths, digests, reverts, mainline, merged },
    ) => (
      { revision, commit, paths, digests, reverts, mainline, merged }
    ));
  };
  const together = await record([start, ids.at(-1)!]);
  assert.deepEqual(await record(ids), together);
  assert.deepEqual(await record(ids, true), together);
  const branch = await load(env);
  const [notes, revert, merge] = branch.commits;
  assert.deepEqual([notes!.paths, notes!.digests, revert!.reverts, merge!.mainline, branch.findRevert(2, 0)], [
    [],
    undefined,
    [ids[1]!.slice(0, 12)],
    1,
    1,
  ]);
});

test("a force push marks the commits that it drops, and a commit that returns is recorded again", async (env) => {
  const { git } = env;
  const kept = await git.commit({ k: "1" });
  const dropped = await git.commit({ "a/1": "1" });
  await env.requestFetch();
  await git.git("reset", "-q", "--hard", kept);
  for (const path of ["b/1", "c"]) await git.commit({ [path]: "1" });
  assert.deepEqual(await fetchPaths(env), ["k", "a/1*!", "a/1,b/1", "c*"]);
  await git.git("push", "-qf", "origin", `${dropped}:main`);
  assert.deepEqual((await fetchPaths(env)).slice(1), ["a/1*!", "a/1,b/1!", "c*!", "a/1,b/1,c*"]);
  await git.git("push", "-qf", "origin", `${kept}:main`);
  assert.deepEqual((await fetchPaths(env)).slice(4), ["a/1,b/1,c*!", "a/1,b/1,c*"]);
  const branch = await load(env);
  assert.deepEqual([0, 1, 2, 4].map((age) => branch.listAncestors(age)), [[0, 5, 6], [1, 5, 6], [2, 3, 5, 6], [
    4,
    5,
    6,
  ]]);
});

test("a long push is no force push, although a merged branch leads to an older commit first", async (env) => {
  const { git } = env;
  await git.git("checkout", "-qb", "topic");
  await git.commit({ t: "1" }, "topic");
  await git.git("checkout", "-q", "main");
  await git.commit({ "b/1": "1" });
  await env.requestFetch();
  for (let i = 0; i < MAX_BATCH; i++) await git.git("commit", "--allow-empty", "-qm", "empty");
  await git.git("merge", "-q", "--no-edit", "topic");
  await git.git("push", "-q", "origin", "main");
  assert.deepEqual(await fetchPaths(env), ["b/1*", ...Array(MAX_BATCH).fill(""), "t*"]);
  assert.equal(await loadCommitArtifact(env.store, await load(env), 1), undefined);
});

test("another ref is unlinked unless its parents show the previous head, and a new history drops all", async (env) => {
  const { git, api } = env;
  const follow = async (ref: object): Promise<string | undefined> => {
    api.put({ url: git.url, ref });
    return (await fetchPaths(env)).at(-1);
  };
  assert.equal(await follow({ commit: await git.commit({ c: "1" }) }), "c*");
  await git.commit({ d: "1" });
  await git.commit({ e: "1" }, "HEAD:main", "HEAD:refs/tags/v1");
  assert.equal(await follow({ tag: "v1" }), "d,e*?");
  assert.equal(await follow({ branch: "main" }), "*");
  await git.git("checkout", "-q", "--orphan", "new");
  await git.commit({ f: "1" });
  assert.deepEqual(await fetchPaths(env), ["c*", "d,e*!?", "*!", "d,e,f*"]);
});

for (const [kind, spec] of Object.entries({ complete: {}, partial: { exclude: ["skip"] } })) {
  test(`the files of each commit of a batch in a ${kind} clone equal those of its own fetch`, async (env) => {
    const { git, api, store } = env;
    api.put({ url: git.url, ref: { branch: "main" }, ...spec });
    await env.requestFetch();
    const ids = [await git.commit({ "a/1": "1", run: "1", link: "-> a", skip: "1" })];
    await chmod(join(git.folder, "work/run"), 0o755);
    await git.git("rm", "-qr", "b");
    ids.unshift(await git.commit({ "a/1": "2", b: "file", link: "-> b", skip: "2" }));
    ids.unshift(await git.commit({ "a/1": "3", run: "2", added: "1" }));
    await env.requestFetch();
    const branch = await load(env);
    const ctx = { artifacts: store, workDir: join(git.folder, "scratch"), allowFile: true };
    for (const [age, commit] of ids.entries()) {
      const { digest } = await loadCommitArtifact(store, branch, age) ?? {};
      const own = { ...branch.repository.spec, ref: { commit } };
      assert.equal(digest, (await fetchSource(own, {}, undefined, ctx, new AbortController().signal)).digest);
    }
    await env.clock.advance(700_000);
    await store.prune(new Set([api.status.artifact!.digest]));
    assert.equal(await loadCommitArtifact(store, branch, 1), undefined);
  });
}

test("a commit changes the files of a submodule that differ, and none of its versions is derived", async (env) => {
  const { git, api } = env;
  const use = async (name: string, files: Record<string, string>): Promise<void> => {
    await git.submodules({ lib: { url: `../${name}.git`, commit: await git.createSibling(name, files) } });
    await git.commit({});
  };
  await use("one", { same: "1", other: "1" });
  api.put({ url: git.url, ref: { branch: "main" }, recurseSubmodules: true });
  await env.requestFetch();
  await git.commit({ c: "1" });
  await use("two", { same: "1", other: "2" });
  assert.deepEqual((await fetchPaths(env)).slice(1), ["c", ".gitmodules,lib/other*"]);
  assert.equal(await loadCommitArtifact(env.store, await load(env), 1), undefined);
});

test("a commit also changes the paths of the symlinks to its files", async (env) => {
  await symlink("a", join((await env.git.git("rev-parse", "--show-toplevel")).trim(), "link"));
  await env.git.commit({});
  await env.requestFetch();
  for (const path of ["a/1", "c"]) await env.git.commit({ [path]: "1" });
  assert.deepEqual((await fetchPaths(env)).slice(1), ["a/1,link/1", "c*"]);
});

test("a restored repository gets the commits since the backup, and keeps the last 1,000", async (env) => {
  const branch = await load(env);
  const commitsRef = await storeBranch(env.api.client, branch, Array(MAX_COMMITS).fill(branch.commits[0]));
  env.api.repositories.set("t/r", { ...branch.repository, status: { commitsRef } });
  await env.git.commit({ c: "" });
  const paths = await fetchPaths(env);
  assert.deepEqual([paths.length, paths.at(-1)], [1_000, "c*"]);
});
