/** Runs .ci/install with stand-ins for apt and dpkg. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { run, withTempDir } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";

/** Returns the packages that are requested on a machine with these programs, which are given as shell commands. */
function listRequested(programs: Record<string, string>): Promise<string[]> {
  return withTempDir(async (dir) => {
    const defaults = { "apt-get": 'if [ "$1" = install ]; then echo "$@"; fi', "dpkg-query": "exit 1" };
    for (const [name, command] of Object.entries({ ...defaults, ...programs })) {
      await Deno.writeTextFile(join(dir, name), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
    }
    const output = await run(["env", `PATH=${dir}`, "/bin/bash", ".ci/install"], ROOT);
    return output.match(/(?<= )\w\S*/g) ?? [];
  });
}

Deno.test(".ci/install installs what is missing, and keeps Docker's containerd and the runner's Chromium", async () => {
  const debian = await listRequested({ "apt-cache": "echo Version: 1" });
  for (const name of ["zsh", "fish", "tmux", "redis-server"]) assert.ok(debian.includes(name), name);
  const browsers = ["chromium", "chromium-headless-shell"];
  const omitted = (requested: string[]): string[] => debian.filter((name) => !requested.includes(name)).sort();
  assert.deepEqual(omitted(await listRequested({ "apt-cache": "" })), browsers, "Ubuntu has only a snap");
  const runner = { "apt-cache": "", chromium: "", containerd: "", runc: "" };
  assert.deepEqual(omitted(await listRequested(runner)), [...browsers, "containerd", "runc"]);
  assert.deepEqual(await listRequested({ ...runner, "dpkg-query": "printf installed" }), []);
  await assert.rejects(listRequested({ ...runner, "apt-get": "exit 100" }), /exited with code 100/);
});
