import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, lstatSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { withConnection } from "../../../cli/common/connect.ts";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

const [program, ...leading] = await bundledConvoy() as [string, ...string[]];
const env = { ...process.env, KUBECONFIG: "/dev/null", CONVOY_KUBECONFIG: "" };

function git(cwd: string, line: string) {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  return execFileSync("git", [...identity, ...line.split(" ")], { cwd, encoding: "utf8", stdio: "pipe" });
}

function createCheckout(dir: string) {
  git(dir, "init clone");
  git(join(dir, "clone"), "commit --allow-empty -m first");
  return join(dir, "clone");
}

function convoy(cwd: string, line: string) {
  const { stdout, stderr } = spawnSync(program, [...leading, ...line.split(" ")], { cwd, env, encoding: "utf8" });
  return stdout + stderr;
}

async function serve(cwd: string, ...flags: string[]) {
  const args = [...leading, "run", "--role=apiserver", "--listen=127.0.0.1:0", "--metrics-listen=none", ...flags];
  const child = spawn(program, args, { cwd, env, stdio: ["ignore", "pipe", "ignore"] });
  const exited = once(child, "exit");
  assert.match(String(await Promise.race([once(child.stdout, "data"), exited])), /"ready":true/);
  return {
    async [Symbol.asyncDispose]() {
      child.kill();
      await exited;
    },
  };
}

function storeObject(cwd: string) {
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "default", name: "web" } };
  const kubeconfig = join(cwd, ".convoy/kubeconfig");
  return withConnection({ kubeconfig }, systemClock, ({ client }) => client.create(CONFIG_MAPS, object));
}

const expectObject = (cwd: string) => assert.match(convoy(cwd, "get configmaps -o name"), /\/web$/m);

Deno.test("the default store survives git clean and the removal of a worktree", () =>
  withTempDir(async (dir) => {
    const clone = createCheckout(dir);
    const worktree = join(dir, "worktree");
    git(clone, "worktree add ../worktree");
    {
      await using _ = await serve(worktree);
      assert.equal(git(worktree, "status --porcelain"), "");
      git(worktree, "clean -xffd");
      await storeObject(worktree);
      git(worktree, "clean -xffd");
      expectObject(worktree);
      for (const name of ["kubeconfig", "pki", "convoy.db"]) assert.ok(existsSync(join(worktree, ".convoy", name)));
    }
    git(worktree, "clean -xfd");
    assert.doesNotMatch(convoy(worktree, "get releases"), /\.convoy/, "A stopped server takes no precedence");
    assert.doesNotMatch(convoy(worktree, "backup ../saved --data-dir .convoy"), /error/);
    git(clone, "worktree remove ../worktree");
    {
      await using _ = await serve(clone);
      expectObject(clone);
    }

    rmSync(join(clone, ".git/convoy"), { recursive: true });
    assert.doesNotMatch(convoy(clone, "restore ../saved --data-dir .convoy"), /error/);
    git(clone, "clean -xfd");
    await using _ = await serve(clone);
    expectObject(clone);
  }));

Deno.test("an existing .convoy stays where it is, and git clean skips it", () =>
  withTempDir(async (dir) => {
    const clone = createCheckout(dir);
    mkdirSync(join(clone, ".convoy"));
    writeFileSync(join(clone, ".convoy/notes"), "");
    await using _ = await serve(clone);
    await storeObject(clone);
    assert.equal(git(clone, "status --porcelain"), "");
    git(clone, "clean -xfd");
    assert.ok(lstatSync(join(clone, ".convoy")).isDirectory() && existsSync(join(clone, ".convoy/notes")));
    expectObject(clone);
  }));

Deno.test("each folder of a checkout has its own store, and a folder without Git a plain one", () =>
  withTempDir(async (dir) => {
    const clone = createCheckout(dir);
    const folder = join(clone, "hubs/süd");
    mkdirSync(folder, { recursive: true });
    await using _top = await serve(clone);
    await using _inner = await serve(folder);
    await using _outside = await serve(dir);
    await storeObject(folder);
    assert.doesNotMatch(convoy(clone, "get configmaps -o name"), /web|error/);
    assert.equal(git(clone, "status --porcelain"), "");
    assert.ok(lstatSync(join(dir, ".convoy")).isDirectory());
  }));
