/** Reuses a result for every artifact in which the files that it read, listed or looked for are the same. @module */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { type Clock, ExpiringCache, limitEntries, systemClock } from "../../../base/runtime/mod.ts";
import {
  type ArtifactIndex,
  type ArtifactRef,
  type ArtifactStore,
  type FileFilter,
  sha256,
} from "../../artifact/mod.ts";
import type { ManifestFile } from "../common/documents.ts";
import { cleanPath, findFiles, ListedFiles, type SourceFiles } from "./source_files.ts";

type FileStore = Pick<ArtifactStore, "files" | "index">;

/**
 * Records the paths that a computation has passed to each method of {@link SourceFiles}. The lists are arrays, because
 * `Set` objects would need several times the memory.
 */
interface Reads extends Record<keyof SourceFiles, readonly string[]> {
  /** The directories that were listed with a filter. The result depends only on the files that the filter accepts. */
  filtered?: readonly [folder: string, filter: FileFilter][];
}

export interface ReadResult<T> {
  value: T;
  /** Covers the reads and their results, including the paths that do not exist. */
  digest: string;
  /** The digest stays the same while nothing changes at or below these paths. */
  paths: readonly string[];
}

/** Limits the memory of the recorded reads, in paths. */
const MAX_PATHS = 1_000_000;
/** Every commit adds a result for each path. This is longer than the default resync, so only unused results expire. */
const UNUSED_MS = 900_000;

const listings = new WeakMap<FileStore, LRUCache<string, Promise<SourceFiles>>>();

/** Returns all files of an artifact. Many Releases read the same one, so the list is shared. @throws ArtifactError */
export function listArtifact(artifacts: FileStore, artifact: ArtifactRef): Promise<SourceFiles> {
  const cache = listings.get(artifacts) ?? new LRUCache({ max: 8 });
  listings.set(artifacts, cache);
  // A listed file that is lost is downloaded from this URL, which changes with a failover.
  const key = `${artifact.digest} ${artifact.url}`;
  let files = cache.get(key);
  if (!files) {
    files = indexArtifact(artifacts, artifact);
    cache.set(key, files);
    files.catch(() => cache.delete(key));
  }
  return files;
}

async function indexArtifact(artifacts: FileStore, artifact: ArtifactRef): Promise<SourceFiles> {
  return await artifacts.index?.(artifact) ?? new ListedFiles(await artifacts.files(artifact, ".", { linked: true }));
}

export class ReadCache<T> {
  /** By artifact and key. */
  readonly #results: LRUCache<string, Promise<ReadResult<T>>>;
  /**
   * The last result for each key, and the files that were read to compute it. The result is reused for another artifact
   * if those files are the same there.
   */
  readonly #latest = new LRUCache<string, { reads: Reads; result: ReadResult<T> }>({ maxSize: MAX_PATHS });

  constructor(private readonly artifacts: FileStore, clock: Clock = systemClock) {
    this.#results = new ExpiringCache({ ...limitEntries(100_000), ttl: UNUSED_MS, updateAgeOnGet: true }, clock);
  }

  get size(): number {
    return this.#results.size;
  }

  /**
   * Returns the result of `compute` for the artifact. An error is not cached.
   * @param key identifies everything that `compute` depends on, other than its argument
   * @throws ArtifactError if the artifact is unavailable
   */
  get(artifact: ArtifactRef, key: string, compute: (files: SourceFiles) => Promise<T>): Promise<ReadResult<T>> {
    const id = `${artifact.digest} ${key}`;
    let result = this.#results.get(id);
    if (!result) {
      result = this.#load(artifact, key, compute);
      this.#results.set(id, result);
      result.catch(() => this.#results.delete(id));
    }
    return result;
  }

  async #load(artifact: ArtifactRef, key: string, compute: (files: SourceFiles) => Promise<T>): Promise<ReadResult<T>> {
    const files = await listArtifact(this.artifacts, artifact);
    const latest = this.#latest.get(key);
    if (latest && await digestReads(files, latest.reads) === latest.result.digest) return latest.result;
    const { value, reads: { filtered = [], ...others } } = await recordReads(files, compute);
    // Compute the digest from all files of each listed directory, even if `compute` has filtered the list. Releases
    // store this digest, so it must not change when a new version of Convoy changes a filter.
    const reads = { ...others, listFiles: [...new Set([...others.listFiles, ...filtered.map(([folder]) => folder)])] };
    const result = { value, digest: await digestReads(files, reads), paths: listReadPaths(files, reads) };
    this.#latest.set(key, { reads, result }, { size: 10 + reads.file.length + reads.isFolder.length });
    return result;
  }
}

/** Like {@link ReadCache}, for any view of the files, and for results that are large. */
export class ReadMemo<T> {
  /** The latest results of each key. A plan alternates between two commits. */
  readonly #results: LRUCache<string, { reads: Reads; digest: string; value: T }[]>;

  constructor(maxSize: number, measure: (value: T) => number) {
    this.#results = new LRUCache({
      maxSize,
      sizeCalculation: (all) =>
        all.reduce((sum, { reads, value }) => sum + measure(value) + 100 * reads.file.length, 1000),
    });
  }

  /** An error is not cached. @param key identifies everything that `compute` depends on, other than its argument */
  async get(key: string, files: SourceFiles, compute: (files: SourceFiles) => Promise<T>): Promise<T> {
    const known = this.#results.get(key) ?? [];
    for (const { reads, digest, value } of known) if (await digestReads(files, reads) === digest) return value;
    const { value, reads } = await recordReads(files, compute);
    this.#results.set(key, [{ reads, digest: await digestReads(files, reads), value }, ...known.slice(0, 2)]);
    return value;
  }
}

async function recordReads<T>(
  files: SourceFiles,
  compute: (files: SourceFiles) => Promise<T>,
): Promise<{ value: T; reads: Reads }> {
  const [found, probed, listed] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const filtered: [string, FileFilter][] = [];
  const value = await compute({
    file: (path) => (found.add(path), files.file(path)),
    isFolder: (path) => (probed.add(path), files.isFolder(path)),
    listFiles: (path, hint) => {
      if (!hint) return (listed.add(path), files.listFiles(path));
      filtered.push([path, hint]);
      return findFiles(files, path, hint);
    },
  });
  return { value, reads: { file: [...found], isFolder: [...probed], listFiles: [...listed], filtered } };
}

/** Omits a directory that was only looked for, if a file that was read shows that it exists. */
function listReadPaths(files: SourceFiles, reads: Reads): string[] {
  const listed = reads.listFiles.map(cleanPath);
  const probed = [...reads.file, ...reads.isFolder].map(cleanPath)
    .filter((path) => !listed.some((folder) => path.startsWith(`${folder}/`)));
  const existing = [...listed, ...probed].filter((path) => files.file(path) || files.isFolder(path));
  const isImplied = (path: string): boolean =>
    path === "" || (files.isFolder(path) && existing.some((inner) => inner.startsWith(`${path}/`)));
  return [...new Set([...listed, ...probed.filter((path) => !isImplied(path))])];
}

/** Repeats the reads on the files. A file counts with its content as soon as it is found or listed. */
async function digestReads(files: SourceFiles & Pick<ArtifactIndex, "identity">, reads: Reads): Promise<string> {
  const hash = createHash("sha256");
  const add = async (request: string, found: readonly ManifestFile[]): Promise<void> => {
    let text = JSON.stringify([request, found.length]);
    for (const file of found) {
      text += JSON.stringify([file.path, file.linkedAt, file.digest ?? sha256(await file.read())]);
      // Hash the text in batches, because a call of `update` costs more than hashing one file's entry.
      if (text.length < 16_384) continue;
      hash.update(text);
      text = "";
    }
    hash.update(text);
  };
  for (const path of reads.isFolder.toSorted()) hash.update(JSON.stringify([path, files.isFolder(path)]));
  for (const path of reads.file.toSorted()) await add(`file ${path}`, [files.file(path) ?? []].flat());
  for (const path of reads.listFiles.toSorted()) {
    if (path === "" && files.identity) hash.update(files.identity);
    else await add(`list ${path}`, files.listFiles(path));
  }
  for (const [path, filter] of reads.filtered ?? []) await add(`find ${path}`, findFiles(files, path, filter));
  return `sha256:${hash.digest("hex")}`;
}
