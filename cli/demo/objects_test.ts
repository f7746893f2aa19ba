import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { listAssets } from "../../shared/base/runtime/mod.ts";
import { BRANCH } from "./branch.ts";
import { git } from "./objects.ts";

/** It needs its own environment, and so its own process. */
const SCRIPT = `
import { commitFile, createDemoRepository } from "${import.meta.resolve("./objects.ts")}";
import { createDemoBranch } from "${import.meta.resolve("./branch.ts")}";
const [repository, variables] = Deno.args;
Object.assign(process.env, JSON.parse(variables));
await createDemoRepository(repository);
await createDemoBranch(repository);
await commitFile(repository, "apps/web/deployment.yaml", "", "Edit");`;

const HOME_FILES = {
  ".gitconfig": `[commit]\ngpgsign = true\n[gpg]\nprogram = false
    [core]\nhooksPath = ~/template/hooks\nautocrlf = true\nsafecrlf = true
    [init]\ntemplateDir = ~/template\ndefaultObjectFormat = sha256
    [protocol "file"]\nallow = never
    [url "/missing/"]\ninsteadOf = /\n`,
  ".config/git/ignore": "*.yaml\n",
  ".config/git/attributes": "* working-tree-encoding=UTF-16\n",
  "template/hooks/pre-commit": "#!/bin/sh\nexit 1\n",
};

Deno.test("the demo's repository does not depend on the user's git configuration or variables", async () => {
  await using cleanup = new AsyncDisposableStack();
  const home = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  for (const [path, text] of Object.entries(HOME_FILES)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text, { mode: 0o700 });
  }
  const repository = join(home, "repository");
  const variables = {
    HOME: home,
    XDG_CONFIG_HOME: join(home, ".config"),
    GIT_CONFIG_GLOBAL: join(home, ".gitconfig"),
    GIT_DIR: join(home, "other.git"),
    GIT_AUTHOR_NAME: "Ann",
    GIT_DEFAULT_HASH: "sha256",
  };
  const args = ["eval", SCRIPT, repository, JSON.stringify(variables)];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assert.ok(success, new TextDecoder().decode(stderr));
  const files = (await git(repository, "ls-tree", "-r", "--name-only", "main")).trim().split("\n");
  assert.deepEqual(files.map((file) => `examples/${file}`), listAssets("examples/apps"));
  assert.equal(
    await git(repository, "log", "--format=%an", "main", BRANCH),
    "Image updater\nConvoy demo\nConvoy demo\n",
  );
  await git(home, "init", "default");
  const readFormat = (folder: string): Promise<string> => git(folder, "rev-parse", "--show-object-format");
  assert.equal(await readFormat(repository), await readFormat(join(home, "default")));
});
