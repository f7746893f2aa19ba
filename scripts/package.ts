/** Builds the npm packages `dist/convoy-VERSION.tgz` and `dist/convoy-windows-VERSION.tgz`. @module */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { buildBundle, DIST } from "./build/bundle.ts";
import { run, withTempDir } from "./build/run.ts";
import { createCommand } from "./command.ts";
import { ROOT } from "./repository.ts";

const FILES = ["dist/lib", "dist/THIRD_PARTY_NOTICES.txt", "LICENSE", "NOTICE", "README.md"];

/** npm installs one launcher on every system. Windows needs one in Node.js, which would double the startup time elsewhere. */
const WINDOWS = {
  ...manifest,
  name: "convoy-windows",
  bin: { convoy: "scripts/package/convoy.js", "kubectl-convoy": "scripts/package/convoy.js" },
  dependencies: { "@deno/win32-x64": manifest.optionalDependencies["@deno/linux-x64-glibc"] },
  optionalDependencies: undefined,
};

const { skipBuild } = createCommand(
  "package",
  "Build the npm package dist/convoy-VERSION.tgz, and that for Windows. Needs npm.",
)
  .option("--skip-build", "package the existing output of deno task build")
  .parse(Deno.args, { from: "user" })
  .opts<{ skipBuild?: boolean }>();

try {
  if (!skipBuild) await buildBundle();
  for (const one of [manifest, WINDOWS]) {
    await withTempDir(async (dir) => {
      const files = [...FILES, one.bin.convoy];
      for (const file of files) await cp(join(ROOT, file), join(dir, file), { recursive: true });
      // The `files` of package.json are the sources, for an installation from Git.
      await Deno.writeTextFile(join(dir, "package.json"), JSON.stringify({ ...one, files }, null, 2));
      const name = await run(["npm", "pack", `--pack-destination=${DIST}`], dir);
      console.log(`package: ${join(DIST, name.trim())}`);
    });
  }
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  Deno.exit(1);
}
