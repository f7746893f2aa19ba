/**
 * Builds the split bundle: a folder from which a process reads only the code and assets that it uses. Deno holds two
 * copies of each loaded file in memory, and scans all of it at every start.
 * @module
 */
import { createHash } from "node:crypto";
import { mkdir, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { TransformOptions } from "esbuild";
import { ROOT } from "../repository.ts";
import { run } from "./run.ts";

/** The path of the entry point in the build's output folder. */
export const SPLIT_BUNDLE = "lib/mod.js";

/** @param compact Minifies a file. */
export async function writeSplitBundle(
  output: string,
  assets: ReadonlyMap<string, Uint8Array>,
  compact: (code: string, options: TransformOptions) => Promise<string>,
): Promise<void> {
  const dir = dirname(join(output, SPLIT_BUNDLE));
  await rm(dir, { recursive: true, force: true });
  const flags = ["--platform=deno", "--quiet", "--code-splitting", "--outdir", dir];
  await run([Deno.execPath(), "bundle", ...flags, "mod.ts"], ROOT);
  // Like the chunks, the folder is named by its content. A running process then cannot load parts of another version.
  const hash = assets.values().reduce((hash, content) => hash.update(content), createHash("sha256"));
  const folder = `assets-${hash.digest("hex").slice(0, 8)}/`;
  const define = { CONVOY_ASSETS: JSON.stringify(folder) };
  for (const name of await readdir(dir)) {
    // Deno would read the target of every import with a literal specifier before it starts the program.
    const code = (await Deno.readTextFile(join(dir, name)))
      .replace(/\bimport\(("\.\/[\w.-]+\.js")\)/g, "import(import.meta.resolve($1))");
    await Deno.writeTextFile(join(dir, name), await compact(code, { define }));
  }
  for (const [path, content] of assets) {
    await mkdir(dirname(join(dir, folder, path)), { recursive: true });
    await Deno.writeFile(join(dir, folder, path), content);
  }
}
