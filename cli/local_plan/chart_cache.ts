/** Keeps downloaded charts and OCI artifacts in the user's cache directory. @module */
import { randomUUID } from "node:crypto";
import { lstat, mkdir, readdir, readFile, rename, rm, utimes, writeFile } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import process from "node:process";
import { type ArchiveCache, computeDigest } from "../../controllers/sources/registry/mod.ts";
import type { Environment } from "../../shared/base/net/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { sha256 } from "../../shared/render/artifact/mod.ts";

const MAX_BYTES = 2 ** 29;
/** Matches the file name of a cache entry, or of the temporary file from which an entry is created. */
const ENTRY = /^[0-9a-f]{64}(\.[0-9a-f-]{36})?$/;

/** Returns undefined if the user has no cache directory. */
export function findCacheFolder({ XDG_CACHE_HOME: xdg, HOME: home }: Environment): string | undefined {
  if (xdg && isAbsolute(xdg)) return join(xdg, "convoy", "charts");
  return home ? join(home, process.platform === "darwin" ? "Library/Caches" : ".cache", "convoy", "charts") : undefined;
}

/**
 * A cache of downloaded archives on disk. An archive is looked up by the digest that the registry or chart repository
 * has just reported for it, and is verified against that digest when it is read. If the cache cannot be read or
 * written, that costs a download but never changes a result.
 */
export class ChartCache {
  constructor(private readonly folder: string, private readonly clock: Clock, private readonly maxBytes = MAX_BYTES) {}

  /**
   * Returns the part of the cache that belongs to one chart or OCI repository.
   * @param owner identifies the download by its URL, its name and its trust level. Each cache key includes it.
   * Otherwise, another server could report the digest of a private chart, and the plan would load that chart from the
   * cache
   */
  open(owner: string): ArchiveCache {
    return {
      load: async (digest, path, download) => {
        const entry = join(this.folder, sha256(`${owner}\n${digest}`));
        const data = await this.#read(entry, digest).catch(() => undefined);
        if (data) return await writeFile(path, data, { mode: 0o600 });
        await download();
        await this.#store(entry, path).catch(() => {});
      },
    };
  }

  async #read(entry: string, digest: string): Promise<Uint8Array | undefined> {
    if (!(await lstat(entry)).isFile()) return undefined;
    const data = await readFile(entry);
    if (computeDigest(data, digest) !== digest) return undefined;
    await this.#touch(entry).catch(() => {});
    return data;
  }

  async #store(entry: string, path: string): Promise<void> {
    await mkdir(this.folder, { recursive: true, mode: 0o700 });
    const temporary = `${entry}.${randomUUID()}`;
    try {
      await writeFile(temporary, await readFile(path), { mode: 0o600 });
      await this.#touch(temporary);
      await rename(temporary, entry);
    } finally {
      await rm(temporary, { force: true });
    }
    await this.#prune();
  }

  #touch(path: string): Promise<void> {
    const now = new Date(this.clock.now());
    return utimes(path, now, now);
  }

  /** Deletes the least recently used entries until the cache fits into `maxBytes`. */
  async #prune(): Promise<void> {
    const paths = (await readdir(this.folder)).filter((name) => ENTRY.test(name)).map((name) =>
      join(this.folder, name)
    );
    const entries = await Promise.all(
      paths.map((path) => lstat(path).then(({ size, mtimeMs }) => [{ path, size, mtimeMs }], () => [])),
    );
    let bytes = 0;
    for (const { path, size } of entries.flat().sort((a, b) => b.mtimeMs - a.mtimeMs)) {
      if ((bytes += size) > this.maxBytes) await rm(path, { force: true });
    }
  }
}
