/** Loads modules while a server runs. Deno never retries a failed import, so only a restart repairs one. @module */
import { canOpenFiles, isOutOfFiles, OUT_OF_FILES } from "./open_files.ts";

/** Deno reads the files of a package concurrently. */
const IMPORT_FILES = 16;

let problem: string | undefined;

/** Calls `load`, unless a shortage of file descriptors would make its import fail. */
export async function importLazily<T>(load: () => Promise<T>): Promise<T> {
  if (!canOpenFiles(IMPORT_FILES)) throw new Error(`Cannot load a module: ${OUT_OF_FILES}`);
  try {
    return await load();
  } catch (error) {
    if (isOutOfFiles(error)) problem = "a module failed to load because too many files were open; restart the process";
    throw error;
  }
}

/** Returns the reason why the process needs a restart, if an import has failed in spite of the check. */
export function findImportProblem(): string | undefined {
  return problem;
}
