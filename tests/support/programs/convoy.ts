/** Provides Convoy for child processes as the split bundle, which starts faster than the source. @module */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { bundleCommand } from "../../../cli/common/self.ts";
import { SPLIT_BUNDLE } from "../../../scripts/build/split_bundle.ts";
import { findFiles, isProductSource, ROOT } from "../../../scripts/repository.ts";
import { cacheDir } from "../../external/kube/binaries.ts";

const MAX_AGE_MS = 86_400_000;

let building: Promise<string> | undefined;

/** Returns the program and the leading arguments that start `convoy`. */
export async function bundledConvoy(): Promise<string[]> {
  const bundle = await (building ??= cachedBundle());
  return [
    "env",
    // All tests share V8's code cache, which Deno stores in DENO_DIR.
    `DENO_DIR=${join(dirname(bundle), "deno")}`,
    "DENO_NO_UPDATE_CHECK=1",
    // The process ends before optimizing the render engines pays off. The children of `convoy up` inherit a variable.
    "DENO_V8_FLAGS=--wasm-tiering-budget=500000000",
    ...bundleCommand(bundle),
  ];
}

function digestSource(): string {
  const hash = createHash("sha256").update(Deno.version.deno);
  const isInput = (file: string): boolean =>
    file.startsWith("scripts/build/") || isProductSource(file) && !/^(docs|deploy)\/|\.md$/.test(file);
  for (const file of findFiles(/./).filter(isInput)) hash.update(`${file}\0`).update(readFileSync(join(ROOT, file)));
  return hash.digest("hex").slice(0, 16);
}

/** Returns the path of this checkout's bundle. It is built once and cached under a digest of the source. */
async function cachedBundle(): Promise<string> {
  const root = join(cacheDir(), "bundles");
  const dir = join(root, digestSource());
  const bundle = join(dir, SPLIT_BUNDLE);
  if (existsSync(bundle)) return bundle;
  await mkdir(root, { recursive: true });
  using lock = await Deno.open(`${root}.lock`, { create: true, write: true });
  await lock.lock(true);
  if (existsSync(bundle)) return bundle;
  for (const name of await readdir(root)) {
    const old = join(root, name);
    if (Date.now() - (await stat(old)).mtimeMs > MAX_AGE_MS) await rm(old, { recursive: true });
  }
  const { buildBundle } = await import("../../../scripts/build/bundle.ts");
  await buildBundle(`${dir}.partial`);
  await rename(`${dir}.partial`, dir);
  return bundle;
}
