/** Creates the directory of `--data-dir`. @module */
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";

export async function createDataDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true, mode: 0o700 }).catch((cause) => {
    throw new Error(`Cannot create the directory ${path} (--data-dir): ${cause.message}`, { cause });
  });
  // Convoy also runs with a directory that it cannot list or write.
  await hideFromGit(path).catch(() => {});
}

/** Keeps `git add` from committing the credentials. A directory that may have the user's own files is not hidden. */
async function hideFromGit(path: string): Promise<void> {
  if (basename(path) !== ".convoy" && (await readdir(path)).length > 0) return;
  await writeFile(join(path, ".gitignore"), "*\n", { flag: "wx", mode: 0o600 });
}
