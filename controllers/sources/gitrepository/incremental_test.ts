import assert from "node:assert/strict";
import { ChildProcess } from "node:child_process";
import { chmod, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ListedFiles, prepareRender, renderObjects } from "../../../shared/render/pipeline/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { GitFixture } from "../../../tests/support/git/fixture.ts";
import { writeGit3Wrapper } from "../../../tests/support/git/git3.ts";
import { GitHarness, withGitHarness } from "../../../tests/support/git/harness.ts";
import { findProgram } from "../../../tests/support/node/run.ts";
import { reportProgress, withTimeLimit } from "../common/mod.ts";
import { fetchSource } from "../git/mod.ts";

const MAIN = { ref: { branch: "main" } };
const POINTER = `version https://git-lfs.github.com/spec/v1\noid sha256:${"0".repeat(64)}\nsize 1\n`;

function test(name: string, run: (env: GitHarness) => Promise<void>, limits: Record<string, number> = {}): void {
  Deno.test(name, () => withGitHarness(run, limits));
}

async function start(env: GitHarness, files: Record<string, string>, spec: object = {}): Promise<void> {
  await env.git.commit(files);
  env.api.put({ url: env.git.url, ...MAIN, ...spec });
  await env.reconcile();
}

/** Returns the git commands that `run` starts. */
async function listCommands(run: () => Promise<unknown>): Promise<string[]> {
  const prototype = ChildProcess.prototype as unknown as { spawn(options: { args: string[] }): unknown };
  const { spawn } = prototype;
  const commands: string[] = [];
  prototype.spawn = function (options) {
    commands.push(options.args.slice(1).find((arg) => /^\w[\w-]*$/.test(arg))!);
    return spawn.call(this, options);
  };
  await run().finally(() => prototype.spawn = spawn);
  return commands;
}

async function listCloneFiles({ git }: GitHarness, suffix: string): Promise<string[]> {
  const folder = join(git.folder, "data/git-clones");
  const names = await readdir(folder, { recursive: true }).catch(() => []);
  return names.filter((name) => name.endsWith(suffix)).map((name) => join(folder, name));
}

/** Requests a fetch, and compares its result with that of a fetch from scratch. */
async function fetchAndCompare(env: GitHarness, { readsAll = false } = {}): Promise<void> {
  const { api, git, store } = env;
  const commands = await listCommands(() => env.requestFetch());
  assert.equal(commands.includes("ls-tree"), readsAll, commands.join());
  const files = await env.files();
  const ctx = { artifacts: store, workDir: join(git.folder, "scratch"), allowFile: true, limits: env.limits };
  const full = await fetchSource(api.repositories.get("t/r")!.spec, {}, undefined, ctx, new AbortController().signal);
  assert.deepEqual([api.status.artifact!.digest, api.ready.message, files], [
    full.digest,
    full.message,
    await env.files(),
  ]);
}

test("a requested fetch of one changed file runs six commands and downloads no other file", async (env) => {
  await start(env, Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`app${i}/a`, `${i}`])));
  const [first] = await listCloneFiles(env, ".pack");
  const firstName = first!.slice(first!.lastIndexOf("/"));
  await env.clock.advance(300_000);
  assert.deepEqual(await listCommands(() => env.reconcile()), ["ls-remote"]);
  await env.git.commit({ "app7/a": "new" });
  const commands = await listCommands(() => env.requestFetch());
  assert.deepEqual(commands.sort(), ["cat-file", "cat-file", "diff-tree", "diff-tree", "fetch", "log"]);
  assert.equal((await env.files())["app7/a"], "new");
  const pack = (await listCloneFiles(env, ".pack")).find((path) => !path.endsWith(firstName))!;
  const objects = await env.git.git("verify-pack", "-v", pack);
  assert.equal(objects.match(/ blob /g)!.length, 1);
  assert.deepEqual(await listCommands(() => env.requestFetch()), ["fetch", "cat-file"]);
  assert.equal(env.api.writes, 2);
});

for (const [kind, spec] of Object.entries({ complete: {}, partial: { exclude: ["skip"] } })) {
  test(`every kind of change to a ${kind} clone gives the artifact of a fetch from scratch`, async (env) => {
    const { git, api } = env;
    await start(env, { a: "1", "b/c": "2", run: "3", link: "-> a", skip: "4", p: POINTER, q: POINTER }, spec);
    await git.git("rm", "-qr", "a", "b", "p");
    await chmod(join(git.folder, "work/run"), 0o755);
    await git.commit({ "a/x": "4", b: "-> ../outside", link: "", skip: "5", "é \t\n😀": "6", o: POINTER });
    await fetchAndCompare(env);
    const skipped = await git.commit({ run: "7" });
    await git.commit({ run: "8" });
    await fetchAndCompare(env);
    assert.doesNotMatch(api.events.join(), /ForcePushed/);
    await git.git("push", "-qf", "origin", `${skipped}:main`);
    await fetchAndCompare(env);
    assert.match(api.events.join(), /ForcePushed/);
  });

  test(`the packs of a ${kind} clone are combined, and it remains in use`, async (env) => {
    await start(env, { a: "1", skip: "1" }, spec);
    await env.git.commit({ a: "2" });
    const commands = await listCommands(async () => {
      for (let i = 0; i < 4; i++) await env.requestFetch();
    });
    assert.deepEqual(commands.filter((name) => name === "repack" || name === "init"), ["repack"]);
    assert.ok((await listCloneFiles(env, ".pack")).length <= 2);
    await env.git.commit({ a: "1" });
    await fetchAndCompare(env);
  }, { fetchesPerRepack: 4 });
}

test("submodules are fetched again only if they change", async (env) => {
  const { git } = env;
  const use = async (name: string) =>
    await git.submodules({ lib: { url: `../${name}.git`, commit: await git.createSibling(name, { [name]: "1" }) } });
  await use("one");
  await start(env, { a: "1" }, { recurseSubmodules: true });
  await git.commit({ a: "2" });
  await fetchAndCompare(env);
  await use("two");
  await git.commit({});
  await fetchAndCompare(env, { readsAll: true });
});

test("a damaged or deleted clone, or a new spec, causes a fetch from scratch and no failure", async (env) => {
  await start(env, { a: "1", b: "1" });
  const damage = async () => {
    const [pack] = await listCloneFiles(env, ".pack");
    await chmod(pack!, 0o600);
    await writeFile(pack!, (await readFile(pack!)).fill(7, 20, 150));
  };
  const remove = () => rm(join(env.git.folder, "data/git-clones"), { recursive: true });
  const exclude = () => env.api.put({ url: env.git.url, ...MAIN, exclude: ["b"] });
  for (const change of [damage, remove, exclude]) {
    await change();
    await env.git.commit({ a: change.name });
    await fetchAndCompare(env, { readsAll: true });
  }
  assert.doesNotMatch(env.api.events.join(), /Warning/);
});

test("a tag does not take the place of a deleted branch", async (env) => {
  await start(env, { a: "1" });
  await env.git.commit({ a: "2" }, "HEAD:refs/tags/refs/heads/main");
  await env.git.run(env.git.bare, "update-ref", "-d", "refs/heads/main");
  await env.requestFetch();
  assert.match(env.api.ready.message, /does not have the branch "main"; push it/);
  assert.deepEqual(await env.files(), { a: "1" });
});

for (const [limit, value] of Object.entries({ entries: 2, totalBytes: 4 })) {
  test(`the limit of ${limit} applies to a later commit, with its unchanged files`, async (env) => {
    await start(env, { a: "1" });
    await env.git.commit({ b: "22" });
    await env.requestFetch();
    assert.equal(env.api.ready.reason, "Succeeded");
    await env.git.commit({ c: "333" });
    await env.requestFetch();
    assert.deepEqual(await listCommands(() => env.reconcile()), ["ls-remote"], "the commit is not downloaded again");
    assert.equal(env.api.ready.reason, "TooLarge");
    await env.git.git("rm", "-q", "c");
    await env.git.commit({});
    await env.reconcile();
    assert.equal(env.api.ready.reason, "Succeeded");
  }, { [limit]: value });
}

test("an oversized file fails only a render that reads it", async (env) => {
  const object = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}";
  await start(env, { "app/a.yaml": object, "app/intro.mp4": "x".repeat(2000), "data/a.yaml": object });
  await env.git.commit({ "data/a.yaml": object.padEnd(3e6), z: "after" });
  await fetchAndCompare(env);
  assert.deepEqual([env.api.ready.reason, (await env.files()).z], ["Succeeded", "after"]);
  const files = new ListedFiles(await env.store.files(env.api.status.artifact!, ""));
  const render = async (path: string) =>
    await renderObjects(await prepareRender(files, path, {}, { releaseName: "r" }), { engines: undefined! });
  assert.equal((await render("app")).objects.length, 1);
  await assert.rejects(render("data"), /data\/a.yaml.*has 3000000 bytes/);
}, { fileBytes: 1000, totalBytes: 1000 });

Deno.test("progress extends the time limit of a fetch up to ten times", async () => {
  for (const [bytes, expected] of [[1000, 2], [5 * 2 ** 20, 20]] as const) {
    const clock = new FakeClock();
    const halves = await withTimeLimit(60_000, clock, new AbortController().signal, async (signal) => {
      let count = 0;
      for (; !signal.aborted; count++) await clock.advance(30_000).then(() => reportProgress(bytes));
      return count;
    });
    assert.equal(halves, expected);
  }
});

test("a clone that exceeds the cache is not retained", async (env) => {
  await start(env, { a: "1" });
  assert.deepEqual(await listCloneFiles(env, ""), []);
}, { cloneBytes: 1000 });

Deno.test("a clone is fetched, repacked and used again with the defaults of Git 3", async () => {
  await using git = await GitFixture.create("sha256");
  using stack = new DisposableStack();
  const path = stack.adopt(Deno.env.get("PATH")!, (path) => Deno.env.set("PATH", path));
  writeGit3Wrapper(git.folder, findProgram("git")!);
  Deno.env.set("PATH", `${git.folder}:${path}`);
  const env = new GitHarness(git, { fetchesPerRepack: 1 });
  await start(env, { a: "1" });
  assert.equal(env.api.ready.status, "True", env.api.ready.message);
  await git.commit({ a: "2" });
  await fetchAndCompare(env);
});
