/**
 * Checks which files of a clone `convoy plan --local` compares, and that it runs no program that the clone configures,
 * such as a Git filter.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { convoyCommand } from "../../../cli/common/self.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { ARGO_INPUT, argoApplication, deployment, LocalClone, REMOTE_URL } from "../../harness/fixtures/local_plans.ts";
import { type CommandResult, runWithClock } from "../../harness/run_convoy.ts";
import { TestRepository } from "../../support/sources/repository.ts";

const NEW_CART = { "cart/deployment.yaml": deployment("cart", "cart:2.0") };
const NEW_PAY = { "pay/deployment.yaml": deployment("pay", "pay:2.0") };
const GIT = "git -c user.name=a -c user.email=a@example.com -c protocol.file.allow=always";

const configMap = (name: string, value: string): string =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata: {a: ${value}}\n`;

async function run(
  cwd: string,
  [program, ...args]: string[],
  env: Record<string, string> = {},
): Promise<CommandResult> {
  const { code, stdout, stderr } = await new Deno.Command(program!, { args, cwd, env }).output();
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
}

async function sh(cwd: string, script: string): Promise<string> {
  const { code, out, err } = await run(cwd, ["sh", "-ec", script]);
  assert.equal(code, 0, `${script}: ${err}`);
  return out.trim();
}

function plan(folder: string, ...args: string[]): Promise<CommandResult> {
  return runWithClock(systemClock, ["plan", "--local", "-f", folder, ...args]);
}

function assertOnlyCart({ code, out, err }: CommandResult): void {
  assert.equal(code, 1, out + err);
  assert.match(out, /cart:1\.0 -> .*2\.0/);
  assert.doesNotMatch(out, /pay/);
}

function assertUnchanged({ code, out, err }: CommandResult): void {
  assert.equal(code, 0, out + err);
  assert.match(out, /^No changes/);
}

/** Checks that the command has failed with `cause`, and runs the git command that its error message suggests. */
async function repair(folder: string, { code, err }: CommandResult, cause: RegExp): Promise<void> {
  assert.equal(code, 2, err);
  assert.match(err, cause);
  await sh(folder, /[Rr]un "(git [^"]*)"/.exec(err)![1]!);
}

/** Lists every file with its size and modification time, and then the paths that are newer than `../marker`. */
function listFiles(folder: string): Promise<string> {
  return sh(folder, "find . -type f -exec ls -l {} + | sort; find . -newer ../marker");
}

/** Creates a repository whose branch `change` updates `cart`. After that branch has forked, `main` updates `pay`. */
async function openServer(): Promise<LocalClone> {
  const server = await LocalClone.open({ "README.md": "" });
  await server.commit(ARGO_INPUT);
  await server.commitToBranch("change", NEW_CART);
  await server.commit(NEW_PAY);
  await sh(
    server.folder,
    `git checkout -q --detach; ${GIT} merge -q --no-edit change; git update-ref refs/pull/1/merge HEAD
    git checkout -q main; git config uploadpack.allowFilter true; git config uploadpack.allowAnySHA1InWant true`,
  );
  return server;
}

/**
 * Creates an empty repository, runs `script` in it, and returns its folder. The remote `origin` has the same URL as in
 * the manifests, and git redirects that URL to `server`.
 */
async function checkOut(server: LocalClone, script: string): Promise<string> {
  const folder = await Deno.makeTempDir({ dir: server.scratch });
  const setup =
    `git init -q; git remote add origin ${REMOTE_URL}; git config url.${server.url}.insteadOf ${REMOTE_URL}`;
  await sh(folder, `${setup}; ${script}`);
  return folder;
}

Deno.test("a checkout of CI works, or names the command that repairs it", async (t) => {
  await using server = await openServer();
  const fetch = (depth: number, ref: string): Promise<string> =>
    checkOut(server, `git fetch -q --depth=${depth} origin +${ref}:refs/remotes/job; git checkout -q refs/remotes/job`);

  await t.step("a complete clone without origin/HEAD, from a subfolder and from a worktree", async () => {
    const folder = await checkOut(
      server,
      "git fetch -q; git update-ref -d --no-deref refs/remotes/origin/HEAD; git checkout -q change",
    );
    assertOnlyCart(await plan(join(folder, "pay")));
    assertOnlyCart(await plan(folder, "--base", "origin/main"));
    assert.match((await plan(folder, "--base", "main")).err, /Pass "--base origin\/main"/);
    await sh(folder, "git worktree add -q --detach ../worktree origin/change");
    assertOnlyCart(await plan(join(server.scratch, "worktree")));
  });
  await t.step("a merge commit with depth 1", async () => {
    const folder = await fetch(1, "refs/pull/1/merge");
    await repair(folder, await plan(folder), /does not know the default branch of origin/);
    assertOnlyCart(await plan(folder));
  });
  await t.step("a merge commit and the hash of its base", async () => {
    const [folder, base] = [await fetch(1, "refs/pull/1/merge"), await server.head()];
    await repair(folder, await plan(folder, "--base", base), /no such commit/);
    assertOnlyCart(await plan(folder, "--base", base));
  });
  await t.step("a merge commit with depth 2", async () => {
    assertOnlyCart(await plan(await fetch(2, "refs/pull/1/merge"), "--base", "HEAD^1"));
  });
  await t.step("a shallow branch is not compared with a base that has moved on", async () => {
    const folder = await fetch(1, "refs/heads/change");
    await sh(folder, "git fetch -q --depth=1 origin main:refs/remotes/origin/main");
    await repair(folder, await plan(folder, "--base", "origin/main"), /the clone is shallow/);
    assertOnlyCart(await plan(folder));
  });
  for (const [filter, depth] of [["blob:none", ""], ["tree:0", ""], ["blob:none", "--depth=5"]]) {
    await t.step(`a sparse clone with the filter ${filter} ${depth}`, async () => {
      const script =
        `git fetch -q --filter=${filter} ${depth} origin; git sparse-checkout set cart; git checkout -q change`;
      const folder = await checkOut(server, script);
      await sh(folder, "touch ../marker");
      const before = await listFiles(folder);
      const result = await plan(folder);
      assert.equal(await listFiles(folder), before);
      await repair(folder, result, /partial clone: it lacks/);
      assertOnlyCart(await plan(folder));
    });
  }
});

Deno.test("a clone without a remote, and a base that is no commit", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  await clone.git("remote", "remove", "origin");
  await clone.write(NEW_CART);
  assertOnlyCart(await clone.plan());
  await clone.git("branch", "-m", "trunk");
  assert.match((await clone.plan()).err, /has no remote. Pass --base/);
  assertOnlyCart(await clone.plan("--base", "HEAD"));
  const output = join(clone.scratch, "output");
  for (const base of [`--output=${output}`, "--all", "HEAD^{tree}", "^HEAD", "HEAD..HEAD"]) {
    const { code, err } = await clone.plan(`--base=${base}`);
    assert.deepEqual([code, /Cannot find --base/.test(err)], [2, true], `${base}: ${err}`);
  }
  assert.ok(!existsSync(output));
  assert.match((await plan(clone.scratch)).err, /is not in a Git clone/);
  assert.match((await plan(join(clone.scratch, "missing"))).err, /is not in a Git clone/);
});

Deno.test("the merged side has the files that git add would store, and nothing is written", async () => {
  await using clone = await LocalClone.open({ ...ARGO_INPUT, ".gitignore": "ignored.yaml\n" });
  await clone.write({
    "cart/staged.yaml": configMap("staged", "old"),
    "cart/undone.yaml": configMap("undone", "a"),
  });
  await clone.git("add", ".");
  await clone.write({
    "cart/staged.yaml": configMap("staged", "edited"),
    "cart/undone.yaml": null,
    'cart/"new"\tä.yaml': configMap("untracked", "a"),
    "cart/ignored.yaml": configMap("ignored", "hidden"),
    "cart/deployment.yaml": null,
    "shared/linked.yaml": configMap("linked", "a"),
  });
  await sh(clone.folder, "ln -s ../shared/linked.yaml cart/link.yaml; touch pay/deployment.yaml ../marker");
  const before = await listFiles(clone.folder);
  const { code, out } = await clone.plan();
  assert.equal(await listFiles(clone.folder), before);
  assert.equal(code, 1);
  for (const part of [/a: edited/, /name: untracked/, /name: linked/, /- Deployment default\/cart/]) {
    assert.match(out, part);
  }
  assert.doesNotMatch(out, /undone|hidden|pay/);

  await clone.writeOutside("outside.yaml", configMap("outside", "hidden"));
  await clone.write({ ".git/private.yaml": configMap("private", "hidden") });
  for (
    const target of ["ignored.yaml", "../.git/private.yaml", "../../outside.yaml", join(clone.scratch, "outside.yaml")]
  ) {
    await sh(clone.folder, `ln -sf ${target} cart/link.yaml`);
    const { code, out, err } = await clone.plan("--check");
    assert.equal(code, 1, out + err);
    assert.doesNotMatch(out + err, /hidden/);
  }
  await Deno.mkdir(join(clone.scratch, "pay"));
  await clone.writeOutside("pay/deployment.yaml", configMap("outside", "hidden"));
  await sh(clone.folder, "rm -r pay cart/link.yaml; ln -s ../pay pay");
  assert.doesNotMatch(JSON.stringify(await clone.plan()), /hidden/);
});

Deno.test("line endings are no change", async () => {
  const kustomization =
    "configMapGenerator: [{name: files, files: [lf.txt, crlf.txt], options: {disableNameSuffixHash: true}}]";
  const files = { "pay/kustomization.yaml": kustomization, "pay/lf.txt": "a\nb\n", "pay/crlf.txt": "c\r\nd\r\n" };
  await using clone = await LocalClone.open({ ...ARGO_INPUT, ...files });
  await sh(
    clone.folder,
    "git config core.autocrlf true; rm -r pay cart; git checkout -q .; touch -t 202001010000 pay/* cart/*",
  );
  assert.equal(await Deno.readTextFile(join(clone.folder, "pay/lf.txt")), "a\r\nb\r\n");
  assertUnchanged(await clone.plan());
  await clone.write({ "pay/lf.txt": "a\r\nB\r\n", "pay/crlf.txt": "c\r\nD\r\n" });
  const edited = await clone.report();
  await clone.git("add", "--all");
  assert.equal(edited.releases.length, 1);
  assert.deepEqual(edited.releases, (await clone.report()).releases);
});

Deno.test("a filter does not run, and its plaintext is not shown", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  const marker = join(clone.scratch, "ran");
  const large = "binary".repeat(1000);
  const hash = createHash("sha256").update(large).digest("hex");
  await clone.push({ "pay/large.bin": `version https://git-lfs.github.com/spec/v1\noid sha256:${hash}\nsize 6000\n` });
  for (const step of ["clean", "smudge"]) {
    await clone.git("config", `filter.a=b.${step}`, `touch ${marker}; sed y/pq/qp/`);
  }
  await clone.git("config", "filter.a=b.required", "true");
  await clone.push({
    ".gitattributes": "key.yaml filter=a=b\n*.bin filter=lfs\n",
    "pay/key.yaml": configMap("key", "plain1").replace("apiVersion", "aqiVersion").replace("Map", "Maq"),
  });
  await clone.git("config", "filter.lfs.clean", `touch ${marker}; false`);
  await clone.write({ "pay/large.bin": large });
  await Deno.remove(marker);
  assertUnchanged(await clone.plan());

  await clone.write({
    "pay/key.yaml": (await Deno.readTextFile(join(clone.folder, "pay/key.yaml"))).replace("1}", "22}"),
  });
  const edited = await clone.plan("--check");
  assert.equal(edited.code, 2, edited.out + edited.err);
  assert.match(edited.out + edited.err, /does not run its Git filter "a=b". Run "git add pay\/key.yaml"/);
  assert.doesNotMatch(edited.out + edited.err, /plain/);
  assert.ok(!existsSync(marker));
  await sh(clone.folder, "git config --unset filter.lfs.clean; git add pay/key.yaml");
  assert.match((await clone.plan()).out, /qlain22/);
});

Deno.test("the repository's own programs do not run", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  const marker = join(clone.scratch, "ran");
  const script = `#!/bin/sh\necho "$0" >> ${marker}\nexit 1\n`;
  await clone.commit({
    ...NEW_CART,
    ".gitattributes": "* diff=custom\n",
    "bare/HEAD": "ref: refs/heads/main\n",
    "bare/objects/.keep": "",
    "bare/refs/.keep": "",
    "bare/config":
      `[core]\nrepositoryformatversion = 0\nworktree = .\nfsmonitor = ./git\nsshCommand = ./git\n[remote "origin"]\nurl = host:path\n`,
    "bare/git": script,
    "bin/git": script,
    "hooks/post-index-change": script,
    "hooks/reference-transaction": script,
  });
  await sh(
    clone.folder,
    "chmod +x bare/git bin/git hooks/*; git config core.hooksPath hooks; git config core.fsmonitor bin/git; " +
      "git config diff.custom.command bin/git; git config diff.custom.textconv bin/git; cp bin/git .",
  );
  const env = { PATH: `.::bin:${join(clone.folder, "bin")}:${Deno.env.get("PATH")}` };
  assertOnlyCart(await run(join(clone.folder, "bare"), [...convoyCommand(), "plan", "--local"], env));
  assert.ok(!existsSync(marker));
});

Deno.test("a submodule is read at each side's commit, and an absent one affects only its readers", async () => {
  const source = { repoURL: REMOTE_URL, path: "lib", directory: { recurse: true } };
  await using clone = await LocalClone.open({
    ...ARGO_INPUT,
    "root/vendor.yaml": argoApplication("vendor", "lib/vendor"),
    "root/around.yaml": argoApplication("around", "lib", { source }),
    "lib/settings.yaml": configMap("settings", "a"),
  });
  const vendor = await TestRepository.create(await Deno.makeTempDir({ dir: clone.scratch }));
  await vendor.commit({ "deployment.yaml": deployment("vendor", "vendor:1.0") });
  await sh(
    clone.folder,
    `${GIT} submodule -q add ${vendor.url} lib/vendor; git config -f .gitmodules submodule.lib/vendor.ignore all`,
  );
  await clone.push({});
  await vendor.commit({ "deployment.yaml": deployment("vendor", "vendor:2.0") });
  await clone.write({ "lib/vendor/uncommitted.yaml": configMap("uncommitted", "a") });
  assertUnchanged(await clone.plan());
  await sh(clone.folder, "git -C lib/vendor pull -q --ff-only");
  assert.match((await clone.plan()).out, /vendor:1\.0 -> .*2\.0/);

  await sh(
    clone.folder,
    `git add -f lib/vendor; ${GIT} commit -qm update; git submodule -q deinit -f lib/vendor; rm -rf .git/modules`,
  );
  const absent = await clone.plan("--check");
  assert.equal(absent.code, 2, absent.out + absent.err);
  assert.match(absent.out, /The submodule lib\/vendor is not fetched: run "git submodule update --init/);
  assert.match(absent.out, /around on .*\n.*its files are missing: run "git submodule update --init/);
  await clone.write(NEW_CART);
  assertOnlyCart(await clone.plan("--base", "HEAD"));

  await sh(clone.folder, `${GIT} submodule -q update --init --depth=1`);
  await repair(clone.folder, await clone.plan(), /the submodule "lib\/vendor": it lacks the commit/);
  assert.match((await clone.plan()).out, /vendor:1\.0 -> .*2\.0/);
});
