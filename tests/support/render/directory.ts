/** Stores a local directory as an artifact. @module */
import { readdir } from "node:fs/promises";
import { join, relative } from "node:path";
import type { ArtifactStore, NewEntry } from "../../../shared/render/artifact/mod.ts";

/** Stores the files and symlinks under `root` and returns the artifact's digest. */
export function putDirectory(store: ArtifactStore, root: string): Promise<string> {
  return store.putEntries(readEntries(root, root));
}

async function* readEntries(root: string, directory: string): AsyncGenerator<NewEntry> {
  for (const name of await readdir(directory)) {
    const file = join(directory, name);
    const path = relative(root, file);
    const info = await Deno.lstat(file);
    if (info.isDirectory) yield* readEntries(root, file);
    else if (info.isSymlink) yield { path, link: await Deno.readLink(file) };
    else yield { path, executable: Boolean(info.mode! & 0o100), data: await Deno.readFile(file) };
  }
}
