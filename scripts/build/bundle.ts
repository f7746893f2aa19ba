/** Builds the bundle: one JavaScript file with Convoy, its dependencies, its assets and their licenses. @module */
import { join } from "node:path";
import { stop, transform } from "esbuild";
import { bundleUi, UI_ASSET } from "../../apiserver/ui/mod.ts";
import { bundleCommand } from "../../cli/common/self.ts";
import { listAssets, readAsset } from "../../shared/base/runtime/assets.ts";
import { ENGINES_ASSET, MEMORY_ASSET, WORKER_ASSET } from "../../shared/render/pipeline/engine/load.ts";
import { ROOT } from "../repository.ts";
import { findBundledPackages, formatNotices, formatSbom } from "./dependencies.ts";
import { run, smokeTest, withTempDir } from "./run.ts";

export const DIST: string = join(ROOT, "dist");

/** Writes convoy.js, its license files and its SBOM to `dir`, smoke-tests the bundle and returns its path. */
export async function buildBundle(dir: string = DIST): Promise<string> {
  let [code, worker] = await Promise.all([link("mod.ts"), link(WORKER_ASSET)]);
  const packages = findBundledPackages(code + (await bundleUi({ minify: false })).script);
  // esbuild names modules by their path in Deno's cache, which differs between machines.
  for (const { folder, name } of packages) code = code.replaceAll(`"${folder}/`, `"${name}/`);
  // Identifiers are preserved for readable stack traces.
  ({ code } = await transform(code, { minifyWhitespace: true, lineLimit: 200, legalComments: "eof" }).finally(stop));

  const licenses = {
    "LICENSE": await Deno.readTextFile(join(ROOT, "LICENSE")),
    "NOTICE": await Deno.readTextFile(join(ROOT, "NOTICE")),
    "THIRD_PARTY_NOTICES.txt": formatNotices(packages),
  };
  const assets = [ENGINES_ASSET, MEMORY_ASSET, ...listAssets("examples")].map((path) =>
    formatAsset(path, readAsset(path))
  );
  assets.push(formatAsset(WORKER_ASSET, new TextEncoder().encode(worker)));
  assets.push(formatAsset(UI_ASSET, new TextEncoder().encode(JSON.stringify(await bundleUi()))));
  const comment = Object.values(licenses).join("\n").replace(/^/gm, "// ");

  const bundle = join(dir, "convoy.js");
  await Deno.mkdir(dir, { recursive: true });
  const text = `${listImports(code)}const CONVOY_ASSETS = {\n${assets.join("")}};\n${code}${comment}\n`;
  await Deno.writeTextFile(bundle, escapeUnicode(text));
  for (const [name, text] of Object.entries(licenses)) await Deno.writeTextFile(join(dir, name), text);
  await Deno.writeTextFile(join(dir, "convoy.cdx.json"), formatSbom(packages));
  await smokeTest(bundleCommand(bundle));
  return bundle;
}

/** Returns a module with its imports inlined. `deno bundle` runs esbuild with the versions in deno.lock. */
function link(entry: string): Promise<string> {
  return withTempDir(async (dir) => {
    const output = join(dir, "linked.js");
    await run([Deno.execPath(), "bundle", "--platform=deno", "--quiet", "-o", output, entry], ROOT);
    return await Deno.readTextFile(output);
  });
}

/**
 * Repeats the imports of built-in modules, for the start of the bundle. On every start, V8 counts the lines up to the
 * first import of each module, which takes a quarter of a second if they follow the assets.
 */
function listImports(code: string): string {
  const specifiers = new Set(code.match(/(?<=\bfrom\s*)"node:[\w/]+"/g));
  return [...specifiers].map((specifier) => `import ${specifier};\n`).join("");
}

function formatAsset(path: string, content: Uint8Array): string {
  return `${JSON.stringify(path)}() { return "${content.toBase64()}"; },\n`;
}

/**
 * Escapes the characters that esbuild leaves in regular expressions and comments. V8 retains the source text, and a
 * single character outside Latin-1 doubles its size.
 */
function escapeUnicode(code: string): string {
  return code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
