import { randomUUID } from "node:crypto";
import { Buffer } from "node:buffer";
import { mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { systemClock } from "../../base/runtime/mod.ts";
import { ArtifactError, isMissing } from "./error.ts";
import { Packs } from "./packs.ts";
import { sha256, type TreeEntry } from "./tree.ts";

/** Reading or writing a file of up to this size takes less time than a round trip to the thread pool. */
const SMALL_BYTES = 64 * 1024;
const BLOBS_PER_PACK = 256;

export interface BlobBatch {
  put(hash: string, data: Uint8Array): Promise<void>;
  /** The blobs can be read only after this. */
  finish(): Promise<void>;
}

/** Blobs named by the SHA-256 of their content. Each has its own file, or is in a pack. */
export class Blobs {
  readonly #packs: Packs;
  /**
   * The hashes of the blobs that {@link verify} has found intact. Most blobs belong to many artifacts, so this saves
   * reading them again.
   */
  readonly #verified = new Set<string>();
  #verifying: Promise<unknown> = Promise.resolve();

  constructor(private readonly root: string, packsDir: string, private readonly tempDir: string) {
    this.#packs = new Packs(packsDir);
  }

  #path(hash: string): string {
    return join(this.root, hash.slice(0, 2), hash.slice(2));
  }

  /**
   * Stores a blob, and updates its modification time so that {@link sweep} retains it. The write is not synced to the
   * disk. If a power loss damages the blob, {@link verify} detects that, and the next fetch repairs all blobs of the
   * artifact.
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

  /** Like {@link put}, for the blobs of one artifact. If many are small and new, they go into packs. */
  async startBatch(now: () => Date): Promise<BlobBatch> {
    const packs = this.#packs;
    let pending = new Map<string, Uint8Array>();
    let writing: Promise<void> | undefined;
    await packs.refresh();
    return {
      put: async (hash, data) => {
        await systemClock.awaitTimeSlice!();
        if (data.length > SMALL_BYTES || packs.has(hash)) {
          const packed = packs.read(hash, now());
          if (!packed || Buffer.compare(packed, data) !== 0) await this.put(hash, data, now());
          return;
        }
        // A view would keep its whole buffer in memory.
        pending.set(hash, data.buffer.byteLength > 2 * SMALL_BYTES ? new Uint8Array(data) : data);
        if (pending.size < BLOBS_PER_PACK) return;
        await writing;
        writing = packs.write(pending, now());
        // The next pack or `finish` reports a failure.
        writing.catch(() => {});
        pending = new Map();
      },
      finish: async () => {
        await writing;
        for (const [hash, data] of pending) await this.put(hash, data, now());
      },
    };
  }

  /** Reads a blob and verifies its hash. @throws ArtifactError (Corrupt) if it is missing or corrupt */
  get(hash: string, size = Infinity): Promise<Uint8Array> {
    return this.#read(hash, size).catch(async (error) => {
      await this.#packs.refresh();
      if (!this.#packs.has(hash)) throw error;
      return await this.#read(hash, size);
    });
  }

  /** Whether the blobs of all entries are intact. Calls run one at a time, so that no blob is read twice. */
  verify(entries: readonly TreeEntry[]): Promise<boolean> {
    const result = this.#verifying.then(async () => {
      for (const { sha256: hash, size, link } of entries) {
        if (link !== undefined || this.#verified.has(hash)) continue;
        await this.get(hash, size);
        this.#verified.add(hash);
      }
      return true;
    }).catch((error) => error instanceof ArtifactError ? false : Promise.reject(error));
    this.#verifying = result.catch(() => {});
    return result;
  }

  async #read(hash: string, size: number): Promise<Uint8Array> {
    await systemClock.awaitTimeSlice!();
    const packed = this.#packs.read(hash);
    if (packed && sha256(packed) === hash) return packed;
    const data = await readBlob(this.#path(hash), size).catch((error) => {
      throw isMissing(error) ? corruptError("a stored file is missing") : error;
    });
    if (sha256(data) === hash) return data;
    await rm(this.#path(hash), { force: true });
    throw corruptError("a stored file does not match its digest");
  }

  /** Deletes the blobs that are not in `keep` and were last stored earlier than `before`. */
  async sweep(keep: ReadonlySet<string>, before: Date): Promise<void> {
    await this.#packs.sweep(keep, before, async (hash, data) => {
      if (sha256(data) !== hash) return;
      // This may be the only copy, so it must reach the disk before the pack is deleted.
      await writeAtomically(this.#path(hash), data, this.tempDir);
      Deno.utimeSync(this.#path(hash), before, before);
    });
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
