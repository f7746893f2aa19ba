import { randomUUID } from "node:crypto";
import { Buffer } from "node:buffer";
import { mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { systemClock } from "../../base/runtime/mod.ts";
import { ArtifactError } from "./error.ts";
import { sha256 } from "./tree.ts";

/** Reading or writing a file of up to this size takes less time than a round trip to the thread pool. */
const SMALL_BYTES = 64 * 1024;

/** A folder of blobs named by the SHA-256 of their content. */
export class Blobs {
  constructor(private readonly root: string, private readonly tempDir: string) {}

  #path(hash: string): string {
    return join(this.root, hash.slice(0, 2), hash.slice(2));
  }

  /**
   * Stores a blob, and updates its modification time so that {@link sweep} retains it. It is not synced to the disk: a read
   * detects the damage of a power loss, and the fetch that follows repairs all blobs of the artifact.
   */
  async put(hash: string, data: Uint8Array, now: Date): Promise<void> {
    await systemClock.awaitTimeSlice!();
    const path = this.#path(hash);
    const isSmall = data.length <= SMALL_BYTES;
    // No stored tree has a new blob yet, so nothing reads it while it is incomplete.
    try {
      await (isSmall ? Deno.writeFileSync : Deno.writeFile)(path, data, { createNew: true, mode: 0o600 });
    } catch (error) {
      if (isMissing(error)) {
        await mkdir(dirname(path), { recursive: true });
        return await this.put(hash, data, now);
      }
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
      const isIntact = await readBlob(path, data.length).then(
        (stored) => Buffer.compare(stored, data) === 0,
        () => false,
      );
      if (!isIntact) await writeAtomically(path, data, this.tempDir);
    }
    Deno.utimeSync(path, now, now);
  }

  /** Reads a blob and verifies its hash. @throws ArtifactError (Corrupt) if it is missing or corrupt */
  async get(hash: string, size = Infinity): Promise<Uint8Array> {
    let data: Uint8Array;
    try {
      await systemClock.awaitTimeSlice!();
      data = await readBlob(this.#path(hash), size);
    } catch (error) {
      if (isMissing(error)) throw corruptError("a stored file is missing");
      throw error;
    }
    if (sha256(data) === hash) return data;
    await rm(this.#path(hash), { force: true });
    throw corruptError("a stored file does not match its digest");
  }

  /** Deletes the blobs that are not in `keep` and were last stored earlier than `before`. */
  async sweep(keep: ReadonlySet<string>, before: Date): Promise<void> {
    for (const folder of await readdir(this.root).catch(() => [])) {
      for (const name of await readdir(join(this.root, folder)).catch(() => [])) {
        if (keep.has(folder + name)) continue;
        const path = join(this.root, folder, name);
        const info = await stat(path).catch(() => undefined);
        if (info && info.mtime < before) await rm(path, { force: true });
      }
    }
  }
}

async function readBlob(path: string, size: number): Promise<Uint8Array> {
  return size <= SMALL_BYTES ? Deno.readFileSync(path) : await Deno.readFile(path);
}

function corruptError(reason: string): ArtifactError {
  return new ArtifactError(
    "Corrupt",
    `Cannot read the artifact: ${reason} on the local disk; the artifact will be fetched again`,
  );
}

/** Writes a file through a synced temporary file, so that a crash or power loss cannot leave partial content. */
export async function writeAtomically(path: string, data: Uint8Array | string, tempDir: string): Promise<void> {
  const temporary = join(tempDir, `${Deno.pid}-${randomUUID()}`);
  const handle = await open(temporary, "wx", 0o600);
  try {
    await handle.writeFile(data);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await mkdir(dirname(path), { recursive: true });
  await rename(temporary, path);
}

export function isMissing(error: unknown): boolean {
  return error instanceof Error && (error as { code?: string }).code === "ENOENT";
}
