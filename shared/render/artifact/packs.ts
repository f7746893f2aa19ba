/** Stores many small blobs in one file, because creating a file costs more than fetching and hashing its content. @module */
import { Buffer } from "node:buffer";
import { randomUUID } from "node:crypto";
import { closeSync, mkdirSync, openSync, readFileSync, readSync, rmSync, statSync, utimesSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { isMissing } from "./error.ts";

interface Location {
  path: string;
  hash: string;
  offset: number;
  size: number;
}

/**
 * A pack is the file `NAME` with the contents in a row, and `NAME.json` with their hashes and sizes. Neither ever changes.
 * Other processes may add and delete packs, and a power loss can damage one, so callers verify what they read.
 */
export class Packs {
  readonly #indexes = new Map<string, Location[]>();
  readonly #locations = new Map<string, Location>();

  constructor(private readonly root: string) {}

  /** Learns which packs exist, and returns their paths. */
  async refresh(): Promise<string[]> {
    const known = [...this.#indexes.keys()];
    const names = await readdir(this.root).catch((error) => isMissing(error) ? [] : Promise.reject(error));
    const paths = new Set(names.map((name) => join(this.root, name.replace(/\.json$/, ""))));
    const deleted = known.filter((path) => !paths.has(path));
    if (deleted.length > 0) {
      for (const path of deleted) this.#indexes.delete(path);
      // Another pack may have a copy of a deleted blob.
      this.#locations.clear();
      for (const [path, locations] of this.#indexes) this.#remember(path, locations);
    }
    for (const path of paths) if (!this.#indexes.has(path)) this.#load(path);
    return [...paths];
  }

  #load(path: string): void {
    try {
      let end = 0;
      const rows: [string, number][] = JSON.parse(readFileSync(`${path}.json`, "utf8"));
      this.#remember(path, rows.map(([hash, size]) => ({ path, hash, offset: (end += size) - size, size })));
    } catch (error) {
      // The pack is still being written, or was never finished.
      if (!isMissing(error) && !(error instanceof SyntaxError)) throw error;
    }
  }

  #remember(path: string, locations: Location[]): void {
    this.#indexes.set(path, locations);
    for (const location of locations) this.#locations.set(location.hash, location);
  }

  has(hash: string): boolean {
    return this.#locations.has(hash);
  }

  /** @param retainAt makes the pack count as stored at this time */
  read(hash: string, retainAt?: Date): Uint8Array | undefined {
    const location = this.#locations.get(hash);
    return location && readAt(location, retainAt);
  }

  async write(blobs: ReadonlyMap<string, Uint8Array>, now: Date): Promise<void> {
    const path = join(this.root, randomUUID());
    const rows = Array.from(blobs, ([hash, data]) => [hash, data.length]);
    mkdirSync(this.root, { recursive: true });
    await Deno.writeFile(path, Buffer.concat([...blobs.values()]), { mode: 0o600 });
    Deno.writeTextFileSync(`${path}.json`, JSON.stringify(rows), { mode: 0o600 });
    utimesSync(path, now, now);
    this.#load(path);
  }

  /** Deletes the packs from earlier than `before` that are at most half used, after passing their used blobs to `rescue`. */
  async sweep(
    keep: ReadonlySet<string>,
    before: Date,
    rescue: (hash: string, data: Uint8Array) => Promise<void>,
  ): Promise<void> {
    for (const path of await this.refresh()) {
      const isRecent = (): boolean => (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? -1) >= before.getTime();
      const all = this.#indexes.get(path) ?? [];
      const used = all.filter(({ hash }) => keep.has(hash));
      if (used.length * 2 > all.length || isRecent()) continue;
      for (const location of used) {
        const data = readAt(location);
        if (data) await rescue(location.hash, data);
      }
      // A new artifact may have started to use the pack meanwhile.
      if (isRecent()) continue;
      for (const file of [path, `${path}.json`]) rmSync(file, { force: true });
    }
    await this.refresh();
  }
}

function readAt({ path, offset, size }: Location, retainAt?: Date): Uint8Array | undefined {
  using files = new DisposableStack();
  try {
    if (retainAt) utimesSync(path, retainAt, retainAt);
    const data = new Uint8Array(size);
    return data.subarray(0, readSync(files.adopt(openSync(path, "r"), closeSync), data, 0, size, offset));
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}
