/** Builds another commit of Convoy, so that a benchmark can measure both in one run. @module */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { cacheDir } from "../../../../tests/support/programs/cache.ts";
import { run } from "../../../build/run.ts";
import { ROOT } from "../../../repository.ts";
import { packagedCommand } from "../../convoy_process.ts";

export interface Build {
  name: string;
  command: string[];
}

/** The commit's own scripts build its bundle and select its V8 flags. */
const PRINT_COMMAND = `import { packagedCommand } from "./scripts/bench/convoy_process.ts";
console.log(JSON.stringify(await packagedCommand()));`;

/** Returns the build of the checkout, followed by that of `baseline`. */
export async function listBuilds(baseline: string | undefined): Promise<Build[]> {
  const current = { name: "Convoy", command: await packagedCommand() };
  if (!baseline) return [current];
  const commit = (await run(["git", "rev-parse", "--verify", `${baseline}^{commit}`], ROOT)).trim();
  const dir = join(cacheDir(), `baseline-${commit}`);
  if (!existsSync(dir)) await run(["git", "clone", "--quiet", "--no-checkout", ROOT, dir], ROOT);
  await run(["git", "checkout", "--quiet", commit], dir);
  const command = JSON.parse(await run([Deno.execPath(), "eval", PRINT_COMMAND], dir));
  return [current, { name: "baseline", command }];
}
