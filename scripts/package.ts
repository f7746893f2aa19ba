/** Builds the npm package `dist/convoy-VERSION.tgz`. @module */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { buildBundle, DIST } from "./build/bundle.ts";
import { run, withTempDir } from "./build/run.ts";
import { createCommand } from "./command.ts";
import { ROOT } from "./repository.ts";

const FILES = ["dist/lib", "dist/THIRD_PARTY_NOTICES.txt", manifest.bin.convoy, "LICENSE", "NOTICE", "README.md"];

const { skipBuild } = createCommand("package", "Build the npm package dist/convoy-VERSION.tgz. Needs npm.")
  .option("--skip-build", "package the existing output of deno task build")
  .parse(Deno.args, { from: "user" })
  .opts<{ skipBuild?: boolean }>();

try {
  if (!skipBuild) await buildBundle();
  await withTempDir(async (dir) => {
    for (const file of FILES) await cp(join(ROOT, file), join(dir, file), { recursive: true });
    // The `files` of package.json are the sources, for an installation from Git.
    await Deno.writeTextFile(join(dir, "package.json"), JSON.stringify({ ...manifest, files: FILES }, null, 2));
    const name = await run(["npm", "pack", `--pack-destination=${DIST}`], dir);
    console.log(`package: ${join(DIST, name.trim())}`);
  });
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  Deno.exit(1);
}
