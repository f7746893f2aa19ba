/** Installs Convoy as the npm package does, for benchmarks that start it as a new process. @module */
import { cp, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { buildBundle, DIST } from "../build/bundle.ts";
import { ROOT } from "../repository.ts";

const LAUNCHER = "scripts/package/convoy.sh";

/** Builds the bundle, installs it in `dir` and returns the path of the `convoy` command. */
export async function installLauncher(dir: string): Promise<string> {
  await buildBundle();
  await mkdir(join(dir, "node_modules/@deno/runtime"), { recursive: true });
  await symlink(Deno.execPath(), join(dir, "node_modules/@deno/runtime/deno"));
  await symlink(DIST, join(dir, "dist"));
  await cp(join(ROOT, LAUNCHER), join(dir, LAUNCHER));
  return join(dir, LAUNCHER);
}
