/** Reads the data files that ship with Convoy, from the checkout or from inside the bundle. @module */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";

/** Base64 content by path, defined by scripts/build/bundle.ts. The functions keep unused assets off the heap. */
declare const CONVOY_ASSETS: Record<string, () => string>;

/** Whether this code runs from the bundle or from a binary compiled from it. */
export const IS_BUNDLED: boolean = typeof CONVOY_ASSETS !== "undefined";

const locate = (path: string): URL => new URL(`../../../${path}`, import.meta.url);

/** Slices the function's source text. Calling the function would leave a copy of its string on the heap. */
function readBase64(path: string): string {
  const source = CONVOY_ASSETS[path]!.toString();
  return source.slice(source.indexOf('return "') + 'return "'.length, source.lastIndexOf('"'));
}

/** Returns the content of an asset. Asset paths are relative to the root of the repository. */
export function readAsset(path: string): Uint8Array {
  return IS_BUNDLED ? Uint8Array.fromBase64(readBase64(path)) : readFileSync(locate(path));
}

/** Returns the sorted paths of the assets in a folder and its subfolders. */
export function listAssets(folder: string): string[] {
  if (IS_BUNDLED) return Object.keys(CONVOY_ASSETS).filter((path) => path.startsWith(`${folder}/`)).sort();
  const root = fileURLToPath(locate(""));
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name))).sort();
}

/** Returns the URL from which a Worker loads a script. Compiled binaries can load `data:` URLs too. */
export function getScriptUrl(path: string): URL {
  return IS_BUNDLED ? new URL(`data:text/javascript;base64,${readBase64(path)}`) : locate(path);
}
