/** Builds the bundles in `dist`, then compiles the split bundle into the binary `dist/convoy`. @module */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { Option } from "commander";
import { compileBinary, DenortUnavailableError, TARGETS } from "./build/binary.ts";
import { buildBundle, DIST } from "./build/bundle.ts";
import { createCommand } from "./command.ts";

const { compile, target } = createCommand("build", "Build the bundle dist/convoy.js and the binary dist/convoy.")
  .option("--compile", "fail if Deno's runtime, denort, cannot be downloaded, instead of skipping the binary")
  .option("--no-compile", "build only the bundles")
  .addOption(
    new Option("--target <PLATFORM...>", "platforms to compile dist/convoy-PLATFORM for; implies --compile")
      .choices([...Object.keys(TARGETS), ...Object.values(TARGETS)]),
  )
  .parse(Deno.args, { from: "user" })
  .opts<{ compile?: boolean; target?: string[] }>();

try {
  // The binary must never be older than the bundle.
  await rm(join(DIST, "convoy"), { force: true });
  const bundle = await buildBundle();
  console.log(`bundle: ${bundle} (${Math.round((await Deno.stat(bundle)).size / 1024)} KiB)`);
  for (const platform of compile === false ? [] : target ?? [undefined]) {
    const binary = join(DIST, platform ? `convoy-${platform}` : "convoy");
    const { tested } = await compileBinary(DIST, binary, platform);
    console.log(`binary: ${binary}${tested ? "" : " (not tested, because it is for another platform)"}`);
  }
} catch (error) {
  if (error instanceof DenortUnavailableError && !compile && !target) {
    console.log(`binary: skipped. ${error.message}`);
  } else {
    console.error(`error: ${(error as Error).message}`);
    Deno.exit(1);
  }
}
