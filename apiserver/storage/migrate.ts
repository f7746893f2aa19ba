/** Copies all objects from one store to an empty store and verifies the copy. @module */
import { createHash } from "node:crypto";
import type { Storage, StoredValue, WriteOptions } from "./contract.ts";

const PAGE_SIZE = 200;
const WRITE_CONCURRENCY = 32;

export interface MigrationSource {
  /** Yields all objects at a single revision, in key order. */
  pages(): AsyncIterable<StoredValue[]>;
  revision(): Promise<number>;
}

/** The store that a migration writes to. API servers cannot use it until `end()` is called. */
export interface MigrationTarget {
  /** Empties the target and raises its revision to at least `revision`. */
  begin(revision: number, onProgress: MigrationProgressCallback): Promise<void>;
  /** Checks the size of an object. @throws Error if the target cannot store it. */
  checkSize(key: string, value: string): void;
  put(key: string, value: string, options: WriteOptions): Promise<void>;
  pages(): AsyncIterable<StoredValue[]>;
  revision(): Promise<number>;
  /** Makes the target available to API servers. Clients that hold an earlier revision must relist. */
  end(): Promise<void>;
}

type MigrationPhase = "read" | "clear" | "raise" | "copy" | "compare";

/** Receives frequent progress updates during a migration. `total` is 0 while it is unknown. */
export type MigrationProgressCallback = (phase: MigrationPhase, done: number, total: number) => void;

interface StorageDigest {
  objects: number;
  /** The hex-encoded SHA-256 hash of all keys and values in key order. */
  digest: string;
}

export interface MigrationReport extends StorageDigest {
  /** The latest revision of the source, and the revision of the target when the migration completed. */
  revisions: { source: number; target: number };
}

interface MigrationOptions {
  /** Returns the options, such as the TTL, for writing this key to the target. */
  writeOptions(key: string): WriteOptions;
  onProgress?: MigrationProgressCallback;
}

/** Yields all objects of a store at a single revision, one page at a time. */
export async function* listStoragePages(store: Storage, prefix = ""): AsyncGenerator<StoredValue[]> {
  let after: string | undefined;
  let revision: number | undefined;
  do {
    const page = await store.list(prefix, { limit: PAGE_SIZE, after, revision });
    revision ??= page.revision;
    yield page.items;
    after = page.more ? page.items.at(-1)!.key : undefined;
  } while (after !== undefined);
}

/** Counts and hashes all objects, and calls `onItem` for each of them. */
export async function computeStorageDigest(
  pages: AsyncIterable<StoredValue[]>,
  onItem: (item: StoredValue, count: number) => void = () => {},
): Promise<StorageDigest> {
  const hash = createHash("sha256");
  let objects = 0;
  for await (const items of pages) {
    for (const item of items) {
      // Length prefixes make the boundaries between keys and values unambiguous.
      hash.update(`${item.key.length}:${item.key}${item.value.length}:`).update(item.value);
      onItem(item, ++objects);
    }
  }
  return { objects, digest: hash.digest("hex") };
}

/**
 * Migrates a store. The entire source is read first, so unreadable or oversized objects are found before the target is
 * modified.
 * @throws Error if an object cannot be read or written, or if verification fails. An incomplete target is not made
 * available to API servers.
 */
export async function migrateStorage(
  source: MigrationSource,
  target: MigrationTarget,
  options: MigrationOptions,
): Promise<MigrationReport> {
  const onProgress = options.onProgress ?? (() => {});
  const revision = await source.revision();
  const before = await computeStorageDigest(source.pages(), ({ key, value }, count) => {
    target.checkSize(key, value);
    onProgress("read", count, 0);
  });
  await target.begin(revision + 1, onProgress);
  let copied = 0;
  for await (const items of source.pages()) {
    for (let i = 0; i < items.length; i += WRITE_CONCURRENCY) {
      const batch = items.slice(i, i + WRITE_CONCURRENCY);
      await Promise.all(batch.map(({ key, value }) => target.put(key, value, options.writeOptions(key))));
      onProgress("copy", copied += batch.length, before.objects);
    }
  }
  const targetDigest = await computeStorageDigest(
    target.pages(),
    (_, count) => onProgress("compare", count, before.objects),
  );
  const after = await computeStorageDigest(source.pages());
  if (after.digest !== before.digest) {
    throw new Error(
      "Cannot migrate the store: the source changed during the migration. Stop all API servers that use it and try again",
    );
  }
  if (targetDigest.digest !== before.digest) {
    throw new Error(
      `Cannot migrate the store: the target (${targetDigest.objects} objects) differs from the source (${before.objects} objects). Stop any other client that writes to the target and try again`,
    );
  }
  await target.end();
  return { ...before, revisions: { source: revision, target: await target.revision() } };
}
