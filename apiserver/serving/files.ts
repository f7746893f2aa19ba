/** Reads and atomically writes files that hold credentials. @module */
import { dirname } from "node:path";
import { describeReadError, readTextFile } from "../../shared/base/text/mod.ts";
import { unlessRejected } from "../../shared/base/errors/mod.ts";

/**
 * Writes a temporary file, syncs it and renames it to `path`. Missing directories are created. By default, only the
 * owner can read the file.
 * @throws Error that includes the path.
 */
export async function writeFileAtomic(path: string, text: string, mode = 0o600): Promise<void> {
  try {
    await write(path, text, mode);
  } catch (error) {
    throw new Error(`Cannot write ${path}: ${(error as Error).message}`, { cause: error });
  }
}

async function write(path: string, text: string, mode: number): Promise<void> {
  await Deno.mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const tempPath = `${path}.${crypto.randomUUID()}.new`;
  try {
    const file = await Deno.open(tempPath, { write: true, createNew: true, mode });
    try {
      const bytes = new TextEncoder().encode(text);
      for (let done = 0; done < bytes.length;) done += await file.write(bytes.subarray(done));
      await file.sync();
    } finally {
      file.close();
    }
    await Deno.rename(tempPath, path);
  } catch (error) {
    await Deno.remove(tempPath).catch(() => {});
    throw error;
  }
}

/** Reads a text file. @throws Error that names the file, after the optional `description`. */
export async function readRequiredFile(path: string, description?: string): Promise<string> {
  try {
    return await readTextFile(path);
  } catch (error) {
    const file = description ? `${description} ${path}` : path;
    throw new Error(`Cannot read ${file}: ${describeReadError(error)}`, { cause: error });
  }
}

export async function readFileIfExists(path: string): Promise<string | undefined> {
  return await unlessRejected(Deno.errors.NotFound, readTextFile(path));
}
