/** Identifies the inputs and outputs of a build, so that an unchanged build is not repeated. @module */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** Returns a digest of the names and contents of files and folders in `root`. Tests and missing paths are skipped. */
export function digestFiles(root: string, paths: readonly string[]): string {
  const hash = createHash("sha256");
  const add = (path: string): void => {
    const info = statSync(join(root, path), { throwIfNoEntry: false });
    if (info?.isDirectory()) {
      for (const name of readdirSync(join(root, path)).sort()) add(join(path, name));
    } else if (info && !/_test\.tsx?$/.test(path)) {
      hash.update(`${path}\0${info.size}\0`).update(readFileSync(join(root, path)));
    }
  };
  paths.forEach(add);
  return hash.digest("hex");
}
