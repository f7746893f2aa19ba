/**
 * Builds the split bundle: a folder from which a process reads only the code and assets that it uses. Deno holds two
 * copies of each loaded file in memory, and scans all of it at every start.
 * @module
 */
import { createHash } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { transform } from "esbuild";
import { CLIENT_PROGRAMS, getProgramName } from "./client_programs.ts";

/** The path of the entry point in the build's output folder. */
export const SPLIT_BUNDLE = "lib/mod.js";

/**
 * Writes the bundled JavaScript and `assets` below the folder `output`.
 * @param main The code of each chunk of the main program, by file name.
 * @param clients The code of each chunk of the small CLI programs (see client_programs.ts), by file name.
 */
export async function writeSplitBundle(
  output: string,
  assets: ReadonlyMap<string, Uint8Array>,
  main: ReadonlyMap<string, string>,
  clients: ReadonlyMap<string, string>,
): Promise<void> {
  const dir = dirname(join(output, SPLIT_BUNDLE));
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true });
  // Like the chunks, the folder is named by its content. A running process then cannot load parts of another version.
  const hash = assets.values().reduce((hash, content) => hash.update(content), createHash("sha256"));
  const folder = `assets-${hash.digest("hex").slice(0, 8)}/`;
  const define = { CONVOY_ASSETS: JSON.stringify(folder) };
  for (const [name, chunk] of addEntryPoint(main, clients)) {
    // Deno would read the target of every import with a literal specifier before it starts the program.
    const lazy = chunk.replace(/\bimport\(("\.\/[\w.-]+\.js")\)/g, "import(import.meta.resolve($1))");
    // Identifiers are preserved for readable stack traces.
    const { code } = await transform(lazy, { define, minifyWhitespace: true, legalComments: "eof" });
    await Deno.writeTextFile(join(dir, name), escapeUnicode(code));
  }
  for (const [path, content] of assets) {
    await mkdir(dirname(join(dir, folder, path)), { recursive: true });
    await Deno.writeFile(join(dir, folder, path), content);
  }
}

/** Returns the files of all programs, and an entry point that selects the program by the first CLI argument. */
function addEntryPoint(main: ReadonlyMap<string, string>, clients: ReadonlyMap<string, string>): Map<string, string> {
  const files = new Map([...main, ...clients]);
  const programs = CLIENT_PROGRAMS.flatMap((commands) => commands.map((name) => [name, getProgramName(commands)]));
  const program = `new Map(${JSON.stringify(programs)}).get(Deno.args[0]) ?? "main-program"`;
  return files
    .set("main-program.js", main.get("mod.js")!.replace("import.meta.main", "true"))
    .set("mod.js", `await import(import.meta.resolve(\`./\${${program}}.js\`));`);
}

/**
 * Escapes the characters that esbuild leaves in regular expressions and comments. V8 retains the source text, and a
 * single character outside Latin-1 doubles its size.
 */
export function escapeUnicode(code: string): string {
  return code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
