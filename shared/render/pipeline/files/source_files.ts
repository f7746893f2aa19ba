/** Indexes and reads the source files of a render. @module */
import { type FileFilter, resolvePath } from "../../artifact/mod.ts";
import type { Decryptor } from "../secrets/decryption.ts";
import type { EngineFile } from "../engine/contract.ts";
import type { ManifestFile } from "../common/documents.ts";
import { createFileError } from "../common/error.ts";
import { partitionPoint } from "../../../base/runtime/mod.ts";

/** The maximum total size of the files that one render reads. */
export const MAX_SOURCE_BYTES = 64 * 2 ** 20;

/** Looks up files without reading them. Paths are slash-separated and relative to the source root, which is "". */
export interface SourceFiles {
  file(path: string): ManifestFile | undefined;
  isFolder(path: string): boolean;
  /**
   * Lists the files under a directory recursively. For a file path, returns only that file.
   * @param hint a filter that the implementation may apply or ignore. Use {@link findFiles} to filter reliably
   */
  listFiles(path: string, hint?: FileFilter): ManifestFile[];
}

/**
 * Lists the files under a directory that `filter` accepts. For an artifact, this is cheaper than filtering the full
 * list, because no objects are created for the other files.
 */
export function findFiles(files: SourceFiles, folder: string, filter: FileFilter): ManifestFile[] {
  return files.listFiles(folder, filter).filter(({ path, digest }) => filter(path, digest));
}

/** Lists the files of a directory without those of its subdirectories. */
export function listOwnFiles(files: SourceFiles, folder: string): ManifestFile[] {
  // The read cache retains this filter. It must not capture `files`, or they would stay in memory too.
  return findFiles(files, folder, (path) => !path.includes("/", folder.length + 1));
}

export type FileDecryptor = Pick<Decryptor, "decryptFiles" | "decryptValues">;

/** Implements {@link SourceFiles} for a list of files, preserving their order. */
export class ListedFiles implements SourceFiles {
  readonly #files = new Map<string, ManifestFile>();
  readonly #folders = new Set<string>([""]);
  /** The files and their positions, sorted by path. Many Releases list their part of one large source. */
  #sorted: { file: ManifestFile; position: number }[] | undefined;

  constructor(files: readonly ManifestFile[]) {
    for (const file of files) {
      this.#files.set(file.path, file);
      for (let at = file.path.lastIndexOf("/"); at > 0; at = file.path.lastIndexOf("/", at - 1)) {
        const folder = file.path.slice(0, at);
        if (this.#folders.has(folder)) break;
        this.#folders.add(folder);
      }
    }
  }

  file(path: string): ManifestFile | undefined {
    return this.#files.get(path);
  }

  isFolder(path: string): boolean {
    return this.#folders.has(cleanPath(path));
  }

  listFiles(path: string): ManifestFile[] {
    const folder = cleanPath(path);
    if (folder === "") return [...this.#files.values()];
    const file = this.#files.get(folder);
    if (file) return [file];
    if (!this.#folders.has(folder)) return [];
    const sorted = this.#sorted ??= Array.from(this.#files.values(), (file, position) => ({ file, position }))
      .sort((a, b) => a.file.path < b.file.path ? -1 : 1);
    const countBefore = (bound: string): number => partitionPoint(sorted, ({ file }) => file.path < bound);
    // "0" is the character after "/".
    return sorted.slice(countBefore(`${folder}/`), countBefore(`${folder}0`))
      .sort((a, b) => a.position - b.position).map(({ file }) => file);
  }
}

/** Normalizes a path by removing `.` and empty components. The root becomes "". */
export function cleanPath(path: string): string {
  return resolvePath("", path) ?? "";
}

/**
 * Reads files concurrently, preserving order.
 * @param bytes the size of the files that the render has already read
 * @throws RenderError if the total size exceeds the limit
 */
export async function readFiles(files: readonly ManifestFile[], bytes = 0): Promise<EngineFile[]> {
  const out: EngineFile[] = new Array(files.length);
  let next = 0;
  const count = (path: string, size: number) => {
    bytes += size;
    if (bytes <= MAX_SOURCE_BYTES) return;
    const fix =
      "split the Release (plain manifests with spec.render.include), or move unrelated files out of the directory";
    throw createFileError(path, `the source files exceed the limit of ${MAX_SOURCE_BYTES / 2 ** 20} MiB; ${fix}`);
  };
  for (const { path, size = 0 } of files) count(path, size);
  const readRemaining = async () => {
    for (let i = next++; i < files.length && bytes <= MAX_SOURCE_BYTES; i = next++) {
      const { path, size = 0 } = files[i]!;
      const data = await files[i]!.read();
      count(path, data.length - size);
      out[i] = { path, data };
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_READS }, readRemaining));
  return out;
}

const CONCURRENT_READS = 8;
