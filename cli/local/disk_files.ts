import { lstatSync, readdirSync, readFileSync, type Stats, statSync } from "node:fs";
import { posix } from "node:path";
import { toDiskPath } from "../../shared/base/paths/mod.ts";
import { createOversizedPointer, defaultLimits } from "../../shared/render/artifact/mod.ts";
import type { ManifestFile, SourceFiles } from "../../shared/render/pipeline/mod.ts";

/** Maximum directory depth, which stops symlink cycles. */
const MAX_DEPTH = 64;

/**
 * Looks up files by the result of `fromDiskPath`, because a kustomization may reference directories outside
 * its own. Symlinks are followed and `.git` is skipped.
 */
export class DiskFiles implements SourceFiles {
  file(path: string): ManifestFile | undefined {
    const info = this.#stat(path);
    return info?.isFile()
      ? {
        path,
        size: info.size > defaultLimits.fileBytes ? 0 : info.size,
        read: async () => this.#read(path, info.size),
      }
      : undefined;
  }

  isFolder(path: string): boolean {
    return this.#stat(path)?.isDirectory() ?? false;
  }

  listFiles(path: string): ManifestFile[] {
    const file = this.file(path);
    if (file) return [file];
    return this.isFolder(path) ? this.#listRecursively(path, 0) : [];
  }

  #listRecursively(folder: string, depth: number): ManifestFile[] {
    if (depth > MAX_DEPTH) return [];
    // Sort by full path to match the file order of an artifact.
    const names = readdirSync(toDiskPath(folder)).filter((n) => n !== ".git").map((name) => posix.join(folder, name));
    const isFolder = new Set(names.filter((path) => this.isFolder(path)));
    const sortKey = (path: string) => isFolder.has(path) ? `${path}/` : path;
    return names.sort((a, b) => sortKey(a) < sortKey(b) ? -1 : 1)
      .flatMap((path) => isFolder.has(path) ? this.#listFolder(path, depth + 1) : this.file(path) ?? []);
  }

  /** Marks the files behind a link, so that a render skips the same ones as in an artifact. */
  #listFolder(path: string, depth: number): ManifestFile[] {
    const files = this.#listRecursively(path, depth);
    return lstatSync(toDiskPath(path)).isSymbolicLink() ? files.map((file) => ({ linkedAt: path, ...file })) : files;
  }

  /** As in an artifact, a pointer stands for a file above the limit. */
  #read(path: string, size: number): Uint8Array {
    return size > defaultLimits.fileBytes ? createOversizedPointer(path, size) : readFileSync(toDiskPath(path));
  }

  #stat(path: string): Stats | undefined {
    try {
      return statSync(toDiskPath(path));
    } catch {
      // Treat any unresolvable path as missing. The caller reports it if the file is required.
      return undefined;
    }
  }
}
