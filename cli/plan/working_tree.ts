/**
 * Finds the files of a local checkout that a render reads, in the same way as the server does for a fetched source.
 * @module
 */
import { Buffer } from "node:buffer";
import { lstatSync, readFileSync, realpathSync } from "node:fs";
import { posix } from "node:path";
import { unlessThrown } from "../../shared/base/errors/mod.ts";
import { fromDiskPath, join } from "../../shared/base/paths/mod.ts";
import {
  type InputStore,
  ListedFiles,
  type ManifestFile,
  recordSourceReads,
  recordValuesReads,
  type SourceFiles,
} from "../../shared/render/pipeline/mod.ts";
import type { Reader } from "./hub_readers.ts";

const ARTIFACT = { digest: "", revision: "", lastUpdateTime: "" };
/**
 * Matches the files that can affect a render just by being in its directory. If a chart's template uses `.Files`, any
 * other file can affect it too.
 */
const SOURCE_FILE = /\.(ya?ml|json|jsonnet|libsonnet|tgz|lock|helmignore)$|(^|\/)(templates|crds)\//i;

export class WorkingTree {
  readonly files: SourceFiles;
  /** Maps each path that is a symlink, or that leads through one, to the file's real path. */
  readonly #targets = new Map<string, string>();
  readonly #store: InputStore & { index(): Promise<SourceFiles> };
  #read = new Set<string>();
  #named = new Set<string>();

  /** @param paths the tracked and the untracked files */
  constructor(private readonly root: string, paths: readonly string[]) {
    const toFile = (path: string): ManifestFile => ({
      path,
      digest: join(root, path),
      read: async () => (this.#read.add(path), this.read(path)),
    });
    const plain = new ListedFiles(paths.map(toFile));
    const files = this.files = new ListedFiles(paths.flatMap((path) => {
      const target = this.#resolveLink(path);
      if (target === undefined) return plain.file(path)!;
      return plain.listFiles(target).map((file) => {
        const linked = path + file.path.slice(target.length);
        this.#targets.set(linked, file.path);
        return { ...toFile(linked), ...linked !== path && { linkedAt: path } };
      });
    }));
    const index: SourceFiles = {
      file: (path) => (this.#named.add(path), files.file(path)),
      isFolder: (path) => files.isFolder(path),
      listFiles: (path) => files.listFiles(path),
    };
    this.#store = {
      index: () => Promise.resolve(index),
      files: (_, path = "") => Promise.resolve(files.listFiles(path)),
      pathDigest: () => Promise.resolve(""),
    };
  }

  /** Reads a file. Returns an empty buffer if that fails, as for a deleted file or one outside a sparse checkout. */
  read(path: string): Buffer {
    return unlessThrown(Error, () => readFileSync(join(this.root, path))) ?? Buffer.of();
  }

  /**
   * Returns the files that can affect the render of one Release, including the targets of symbolic links. Call it once
   * for each Release.
   */
  async listInputs({ path, render }: Reader): Promise<string[]> {
    const read = this.#read = new Set<string>();
    const named = this.#named = new Set<string>();
    if (path === undefined) await recordValuesReads(this.#store, ARTIFACT, render.helm);
    else await recordSourceReads(this.#store, ARTIFACT, path, render);
    const usesFiles = read.values().some((file) =>
      /(^|\/)templates\//.test(file) && this.read(file).includes(".Files")
    );
    return [...read.union(named)]
      .filter((file) => this.files.file(file) && (usesFiles || named.has(file) || SOURCE_FILE.test(file)))
      .flatMap((file) => [file, this.#targets.get(file) ?? file]);
  }

  isLink(path: string): boolean {
    return unlessThrown(Error, () => lstatSync(join(this.root, path)).isSymbolicLink()) ?? false;
  }

  #resolveLink(path: string): string | undefined {
    if (!this.isLink(path)) return undefined;
    const resolve = (name: string): string => `/${fromDiskPath(realpathSync(join(this.root, name)))}`;
    const target = unlessThrown(Error, () => posix.relative(resolve(""), resolve(path)));
    return target && !target.startsWith("../") ? target : undefined;
  }
}
