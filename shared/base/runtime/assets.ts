/** Reads the data files that ship with Convoy, from the checkout or from a bundle. @module */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "../paths/mod.ts";
import { fileURLToPath } from "node:url";

/**
 * Defined by scripts/build. The split bundle names a folder. The single file has base64 content by path, in functions
 * that keep unused assets off the heap.
 */
declare const CONVOY_ASSETS: string | Record<string, () => string>;

/** Whether this code runs from the bundle or from a binary compiled from it. */
export const IS_BUNDLED: boolean = typeof CONVOY_ASSETS !== "undefined";

const ASSETS = IS_BUNDLED ? CONVOY_ASSETS : "../../../";

const locate = (path: string): URL => new URL(`${ASSETS}${path}`, import.meta.url);

/** Slices the function's source text. Calling the function would leave a copy of its string on the heap. */
function readBase64(asset: () => string): string {
  const source = asset.toString();
  return source.slice(source.indexOf('return "') + 'return "'.length, source.lastIndexOf('"'));
}

/** Returns the content of an asset. Asset paths are relative to the root of the repository. */
export function readAsset(path: string): Uint8Array {
  return typeof ASSETS === "string" ? readFileSync(locate(path)) : Uint8Array.fromBase64(readBase64(ASSETS[path]!));
}

/** Returns the sorted paths of the assets in a folder and its subfolders. */
export function listAssets(folder: string): string[] {
  if (typeof ASSETS !== "string") return Object.keys(ASSETS).filter((path) => path.startsWith(`${folder}/`)).sort();
  const root = fileURLToPath(locate(""));
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name))).sort();
}

/** Returns the URL from which a Worker loads a script. Compiled binaries can load `data:` URLs too. */
export function getScriptUrl(path: string): URL {
  return IS_BUNDLED ? new URL(`data:text/javascript;base64,${readAsset(path).toBase64()}`) : locate(path);
}
