/** Installs Convoy with npm, from the package file and from Git, and runs it without Deno on the PATH. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { V8_FLAGS } from "../../../cli/common/self.ts";
import { VERSION } from "../../../shared/base/version/mod.ts";
import manifest from "../../../package.json" with { type: "json" };
import { run, withTempDir } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { ensurePackage, runSteps, startProgram } from "./artifacts.ts";

async function npmInstall(cwd: string, ...args: string[]): Promise<void> {
  const command = ["npm", "install", "--prefer-offline", "--no-audit", "--no-update-notifier", ...args];
  const { code, stderr } = await startProgram(command, cwd, Deno.env.toObject()).exited;
  assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
}

Deno.test("the npm package has the version, the Deno and the V8 flags of the checkout", async () => {
  assert.equal(manifest.version, VERSION);
  assert.deepEqual([...new Set(Object.values(manifest.optionalDependencies))], [Deno.version.deno]);
  for (const launcher of [manifest.bin.convoy, "scripts/package/convoy.js"]) {
    assert.ok((await Deno.readTextFile(join(ROOT, launcher))).includes(V8_FLAGS));
  }
});

Deno.test("npm installs Convoy without warnings", (t) =>
  withTempDir(async (dir) => {
    const project = join(dir, "my project");
    const tools = join(dir, "tools");
    for (const folder of [project, tools]) await Deno.mkdir(folder);
    for (const name of ["node", "git", "realpath"]) {
      await Deno.symlink((await run(["which", name], dir)).trim(), join(tools, name));
    }
    await Deno.writeTextFile(join(project, "package.json"), '{"type": "commonjs"}');
    await Deno.writeTextFile(join(project, "deno.json"), "{invalid");

    await runSteps(t, {
      "from the package file": async () => {
        const prefix = join(dir, "global");
        await npmInstall(dir, "--global", `--prefix=${prefix}`, await ensurePackage());
        const start = (...command: string[]) =>
          startProgram(command, project, { PATH: `${prefix}/bin:${tools}`, HOME: dir });

        const laptop = await start("node", join(ROOT, "tests/external/dist/laptop.mjs")).exited;
        assert.equal(laptop.code, 0, laptop.stderr);

        await using demo = start("convoy", "demo");
        await demo.untilOutput(/Press Ctrl-C/);
        const plugin = await start("kubectl-convoy", "get", "releases", "--kubeconfig=.convoy/demo/kubeconfig").exited;
        assert.match(plugin.stdout, /north-web/);
        assert.equal((await start("convoy", "--unknown").exited).code, 2);
        // Ctrl-C signals the process group. If the launcher forwarded a second signal, Convoy would exit with 130.
        Deno.kill(-demo.pid, "SIGINT");
        const { code, stdout, stderr } = await demo.exited;
        assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
        assert.match(stdout, /^ {2}convoy get releases/m);

        await Deno.remove(join(prefix, "lib/node_modules/convoy/node_modules"), { recursive: true });
        const broken = await start("convoy", "version").exited;
        assert.equal(broken.code, 1);
        assert.match(broken.stderr, /^error: .* is not installed\. Reinstall Convoy without --omit=optional/);
      },
      "from a Git URL": async () => {
        // A separate repository includes the uncommitted changes of the checkout.
        const repository = join(dir, "convoy.git");
        await run(["git", "init", "--bare", repository], dir);
        await run(["git", "--git-dir=.", "config", "core.compression", "0"], repository);
        const git = [
          "git",
          `--git-dir=${repository}`,
          "--work-tree=.",
          "-c",
          "user.name=Test",
          "-c",
          "user.email=test@example.org",
        ];
        await run([...git, "add", "--all"], ROOT);
        await run([...git, "commit", "--no-gpg-sign", "--message=Test"], ROOT);
        await npmInstall(project, `git+file://${repository}`);

        const convoy = join(project, "node_modules/.bin/convoy");
        const env = { ...Deno.env.toObject(), PATH: `${dirname(convoy)}:${tools}` };
        await using demo = startProgram([convoy, "demo", "--data-dir=from git"], project, env);
        await demo.untilOutput(/Press Ctrl-C/);
        Deno.kill(demo.pid, "SIGTERM");
        const { code, stdout, stderr } = await demo.exited;
        assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
        assert.ok(stdout.includes(`  '${convoy}' get releases`), stdout);
      },
    });
  }));
