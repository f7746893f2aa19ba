/** Retains the last shallow clone of each source, so that its next fetch downloads and reads only what changed. @module */
import { rename, rm } from "node:fs/promises";
import { LRUCache } from "lru-cache";
import { newWorkPath } from "../common/mod.ts";
import { runGit } from "./process.ts";
import { defaultFetchLimits, type RemoteRepository } from "./repository.ts";

/** A commit in a clone, and the artifact that was built from it. */
export interface StoredCommit {
  commit: string;
  digest: string;
  /** Paths of the artifact's Git LFS pointers. */
  pointers: string[];
  /** The number of fetches into the clone. */
  fetches: number;
}

interface Clone {
  stored: StoredCommit;
  /** A bare repository. It contains no credentials. */
  folder: string;
  /** Resolves when no command runs in the folder. */
  idle: Promise<unknown>;
}

interface CloneLimits {
  /** The disk space of all clones. Those that were fetched longest ago are deleted first. @default 2 GiB */
  cloneBytes?: number;
  /** Each fetch adds a pack, and every git command opens all packs. @default 32 */
  fetchesPerRepack?: number;
}

/** Allowances for the small files of a repository, and for the path of a pointer. */
const CLONE_BYTES = 128 * 1024;
const POINTER_BYTES = 4096;
const REPACK_TIMEOUT_MS = 45_000;

/** A clone is moved out of the cache while a fetch uses it, so a fetch that is killed leaves none behind. */
export class CloneCache {
  readonly #clones: LRUCache<string, Clone>;
  readonly #fetchesPerRepack: number;
  readonly #closed = new AbortController();
  #deleting: Promise<void> = Promise.resolve();

  constructor(
    private readonly folder: string,
    { cloneBytes = 2 * 2 ** 30, fetchesPerRepack = 32 }: CloneLimits = {},
  ) {
    this.#fetchesPerRepack = fetchesPerRepack;
    this.#clones = new LRUCache({ maxSize: cloneBytes, dispose: (clone) => this.#remove(clone) });
  }

  peek(key: string): StoredCommit | undefined {
    return this.#clones.peek(key)?.stored;
  }

  /** Moves a source's clone into `remote`. Returns undefined if it has been deleted. */
  async take(key: string, remote: RemoteRepository): Promise<StoredCommit | undefined> {
    const clone = this.#clones.get(key);
    if (!clone) return undefined;
    await clone.idle;
    const stored = await remote.adopt(clone.folder).then(() => clone.stored, () => undefined);
    this.delete(key);
    return stored;
  }

  /** Moves the clone out of `remote`, unless it is too large or cannot be moved. */
  async keep(key: string, remote: RemoteRepository, stored: StoredCommit): Promise<void> {
    const size = remote.bytes + CLONE_BYTES + stored.pointers.length * POINTER_BYTES;
    if (size > this.#clones.maxSize || this.#closed.signal.aborted) return;
    let folder: string;
    try {
      folder = await newWorkPath(this.folder);
      await rename(remote.git.cwd, folder);
    } catch {
      return;
    }
    const idle = stored.fetches % this.#fetchesPerRepack === 0 ? this.#repack(folder) : Promise.resolve();
    this.#clones.set(key, { stored, folder, idle }, { size });
  }

  delete(key: string): void {
    this.#clones.delete(key);
  }

  /** Deletes all clones. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    this.#clones.clear();
    await this.#deleting;
  }

  /** Combines the packs and drops earlier commits, or else deletes the clone. Nothing is compressed again. */
  async #repack(cwd: string): Promise<void> {
    const signal = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(REPACK_TIMEOUT_MS)]);
    const { memoryBytes } = defaultFetchLimits;
    const git = { cwd, isRepository: true, config: "/dev/null", protocols: "none", signal, memoryBytes };
    // The first setting lets git accept that a partial clone lacks files.
    const settings = ["remote.origin.promisor=true", "core.fsync=none"].flatMap((setting) => ["-c", setting]);
    const args = [...settings, "repack", "-adnq", "--window=0", "--no-write-bitmap-index"];
    const result = await runGit(args, git).catch(() => undefined);
    if (result?.code !== 0) await removeFolder(cwd);
  }

  #remove({ folder, idle }: Clone): void {
    this.#deleting = this.#deleting.then(() => idle).then(() => removeFolder(folder));
  }
}

/** Ignores errors, because the next start of the role removes what is left. */
function removeFolder(folder: string): Promise<void> {
  return rm(folder, { recursive: true, force: true }).catch(() => {});
}
