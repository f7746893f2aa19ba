/** Builds the bundle: one JavaScript file with Convoy, its dependencies, its assets and their licenses. @module */
import { join } from "node:path";
import { stop, transform, type TransformOptions } from "esbuild";
import { bundleUi, UI_ASSET } from "../../apiserver/ui/mod.ts";
import { bundleCommand } from "../../cli/common/self.ts";
import { listAssets, readAsset } from "../../shared/base/runtime/assets.ts";
import { ENGINES_ASSET, MEMORY_ASSET, WORKER_ASSET } from "../../shared/render/pipeline/engine/load.ts";
import { ROOT } from "../repository.ts";
import { findBundledPackages, formatNotices, formatSbom } from "./dependencies.ts";
import { run, smokeTest, withTempDir } from "./run.ts";
import { SPLIT_BUNDLE, writeSplitBundle } from "./split_bundle.ts";

export const DIST: string = join(ROOT, "dist");

/**
 * Writes convoy.js, the split bundle, their license files and their SBOM to `dir`. Smoke-tests both bundles and returns
 * the path of convoy.js.
 */
export async function buildBundle(dir: string = DIST): Promise<string> {
  const [linked, worker] = await Promise.all([link("mod.ts"), link(WORKER_ASSET)]);
  const packages = findBundledPackages(linked + (await bundleUi({ minify: false })).script);
  const compact = async (code: string, options: TransformOptions): Promise<string> => {
    // esbuild names modules by their path in Deno's cache, which differs between machines.
    for (const { folder, name } of packages) code = code.replaceAll(`"${folder}/`, `"${name}/`);
    // Identifiers are preserved for readable stack traces.
    const result = await transform(code, { ...options, minifyWhitespace: true, legalComments: "eof" });
    return escapeUnicode(result.code);
  };
  const assets = new Map(
    [ENGINES_ASSET, MEMORY_ASSET, ...listAssets("examples")].map((path) => [path, readAsset(path)]),
  )
    .set(WORKER_ASSET, new TextEncoder().encode(worker))
    .set(UI_ASSET, new TextEncoder().encode(JSON.stringify(await bundleUi())));
  const [code] = await Promise.all([compact(linked, { lineLimit: 200 }), writeSplitBundle(dir, assets, compact)])
    .finally(stop);

  const licenses = {
    "LICENSE": await Deno.readTextFile(join(ROOT, "LICENSE")),
    "NOTICE": await Deno.readTextFile(join(ROOT, "NOTICE")),
    "THIRD_PARTY_NOTICES.txt": formatNotices(packages),
  };
  const embedded = [...assets].map(([path, content]) => formatAsset(path, content));
  const comment = Object.values(licenses).join("\n").replace(/^/gm, "// ");

  const bundle = join(dir, "convoy.js");
  const text = `${listImports(code)}const CONVOY_ASSETS = {\n${embedded.join("")}};\n${code}${comment}\n`;
  await Deno.writeTextFile(bundle, escapeUnicode(text));
  for (const [name, text] of Object.entries(licenses)) await Deno.writeTextFile(join(dir, name), text);
  await Deno.writeTextFile(join(dir, "convoy.cdx.json"), formatSbom(packages));
  await Promise.all([bundle, join(dir, SPLIT_BUNDLE)].map((path) => smokeTest(bundleCommand(path))));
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
