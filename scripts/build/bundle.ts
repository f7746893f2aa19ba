/** Builds the bundle: one JavaScript file with Convoy, its dependencies, its assets and their licenses. @module */
import { readdirSync } from "node:fs";
import { cp, rm } from "node:fs/promises";
import { join, relative, resolve } from "node:path";
import { stop } from "esbuild";
import { bundleUi, UI_ASSET } from "../../apiserver/ui/mod.ts";
import { bundleCommand } from "../../cli/common/self.ts";
import manifest from "../../package.json" with { type: "json" };
import { listAssets, readAsset } from "../../shared/base/runtime/assets.ts";
import { ENGINES_ASSET, MEMORY_ASSET, WORKER_ASSET } from "../../shared/render/pipeline/engine/load.ts";
import { ROOT } from "../repository.ts";
import { writeClientPrograms } from "./client_programs.ts";
import { findBundledPackages, formatNotices, formatSbom } from "./dependencies.ts";
import { digestFiles } from "./digest.ts";
import { run, smokeTest, withTempDir } from "./run.ts";
import { joinModules, sealModule } from "./seal.ts";
import { escapeUnicode, SPLIT_BUNDLE, writeSplitBundle } from "./split_bundle.ts";

export const DIST: string = join(ROOT, "dist");

/** The `files` of package.json are all that Convoy needs to run from source. */
const INPUTS = [...manifest.files, "LICENSE", "scripts/build"];
const OUTPUTS = ["convoy.js", "lib", "convoy.cdx.json", "LICENSE", "NOTICE", "THIRD_PARTY_NOTICES.txt"];
/** The file that records the digests of a successful build. */
const STAMP = "build.stamp";

/**
 * Writes convoy.js, the split bundle, their license files and their SBOM to `dir`. Smoke-tests both bundles and returns
 * the path of convoy.js. The build in `dist` is reused if neither it nor its source has changed.
 */
export async function buildBundle(dir: string = DIST): Promise<string> {
  const source = digestFiles(ROOT, INPUTS);
  const formatStamp = (folder: string): string => `${Deno.version.deno} ${source} ${digestFiles(folder, OUTPUTS)}\n`;
  if (await Deno.readTextFile(join(DIST, STAMP)).catch(() => "") !== formatStamp(DIST)) {
    await writeBundles(dir).finally(stop);
    await Deno.writeTextFile(join(dir, STAMP), formatStamp(dir));
  } else if (dir !== DIST) {
    for (const name of OUTPUTS) {
      await rm(join(dir, name), { recursive: true, force: true });
      await cp(join(DIST, name), join(dir, name), { recursive: true });
    }
  }
  return join(dir, "convoy.js");
}

async function writeBundles(dir: string): Promise<void> {
  // The first `deno bundle` on a machine installs esbuild, which fails if several do that at once.
  const workerChunks = await link([WORKER_ASSET]);
  const [chunks, ui] = await Promise.all([link(["mod.ts"]), bundleUi({ minify: false })]);
  const packages = findBundledPackages([...chunks.values(), ui.script].join("\n"));
  const folders = new Map(packages.map(({ folder, name }) => [resolve(ROOT, folder), name]));
  renamePackages(chunks, folders, ROOT);
  const clientChunks = await withTempDir(async (work) => {
    const linked = await link(await writeClientPrograms(work), work);
    renamePackages(linked, folders, await Deno.realPath(work));
    return linked;
  });
  const [code, worker] = await Promise.all([joinModules("mod.js", chunks), joinModules("worker.js", workerChunks)]);
  const assets = new Map(
    [ENGINES_ASSET, MEMORY_ASSET, ...listAssets("examples")].map((path) => [path, readAsset(path)]),
  )
    .set(WORKER_ASSET, new TextEncoder().encode(worker))
    .set(UI_ASSET, new TextEncoder().encode(JSON.stringify(await bundleUi())));
  await writeSplitBundle(dir, assets, chunks, clientChunks);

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
}

/**
 * Bundles the entry points, and returns the code of each chunk by file name. {@link sealModule} restricts each chunk's
 * `require` to built-in modules. `deno bundle` runs esbuild with the package versions in deno.lock.
 */
function link(entries: readonly string[], cwd: string = ROOT): Promise<Map<string, string>> {
  return withTempDir(async (dir) => {
    const flags = ["--platform=deno", "--quiet", "--code-splitting", "--outdir", dir];
    await run([Deno.execPath(), "bundle", "--config", join(ROOT, "deno.json"), ...flags, ...entries], cwd);
    const chunks = new Map(readdirSync(dir).map((name) => [name, Deno.readTextFileSync(join(dir, name))]));
    return new Map(chunks.entries().map(([name, code]) => [name, sealModule(restoreNamedExports(code, chunks))]));
  });
}

/**
 * Replaces each package's folder in the chunks with the package's name. esbuild names modules by the path from `cwd` to
 * Deno's cache, and that path differs between machines.
 * @param folders maps each folder to the name of its package
 */
function renamePackages(chunks: Map<string, string>, folders: ReadonlyMap<string, string>, cwd: string): void {
  const names = new Map(folders.entries().map(([folder, name]) => [`"${relative(cwd, folder)}/`, `"${name}/`]));
  const pattern = new RegExp([...names.keys()].map(RegExp.escape).join("|"), "g");
  for (const [file, code] of chunks) chunks.set(file, code.replace(pattern, (folder) => names.get(folder)!));
}

/** Makes a dynamic import of a CommonJS package return its named exports. Its chunk has only a default export. */
function restoreNamedExports(code: string, chunks: ReadonlyMap<string, string>): string {
  const isCommonJs = (name: string): boolean => /^export default require_[\w$]+\(\);$/m.test(chunks.get(name) ?? "");
  return code.replace(
    /\bimport\("\.\/([\w.-]+\.js)"\)/g,
    (call, name) => isCommonJs(name) ? `${call}.then((chunk) => ({ ...chunk.default, ...chunk }))` : call,
  );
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
