import { formatMissingPath } from "../../api/state/mod.ts";
import type { ArtifactFile, ArtifactIndex, ArtifactRef } from "./contract.ts";
import { ArtifactError } from "./error.ts";
import { expandDirectoryLinks, resolveDirectoryLink } from "./links.ts";
import { PathDigests } from "./path_digest.ts";
import {
  listChangedSubmodules,
  readSkippedSubmodules,
  SKIPPED_SUBMODULES,
  type SkippedSubmodules,
} from "./skipped_submodules.ts";
import { normalizePath, resolvePath, type Tree, type TreeEntry } from "./tree.ts";

/** Implements the read methods of an `ArtifactStore`. A subclass decides where file lists and content are kept. */
export abstract class TreeStore {
  readonly #paths = new PathDigests((hash) => this.readContent(hash));

  /** @param maxEntries the maximum number of files to list when following directory symlinks */
  constructor(private readonly maxEntries: number) {}

  /** Returns undefined if the tree is not stored locally. */
  protected abstract findTree(digest: string): Promise<Tree | undefined>;
  /** @throws ArtifactError */
  protected abstract requireTree(ref: ArtifactRef): Promise<Tree>;
  /** @throws ArtifactError */
  protected abstract readContent(hash: string, ref?: ArtifactRef, size?: number): Promise<Uint8Array>;

  async files(ref: ArtifactRef, path: string, { linked = false } = {}): Promise<ArtifactFile[]> {
    const normalized = normalizePath(path);
    const tree = await this.requireTree(ref);
    const found = tree.resolve(normalized);
    if (!found) {
      throw new ArtifactError(
        "NotFound",
        `${formatMissingPath(path, ref.revision)}; ${tree.describeNearest(normalized)}`,
      );
    }
    const entries = "file" in found ? [{ ...found.file, path: normalized }] : tree.listEntries(found.folder);
    return [...this.#listPlain(ref, tree, entries), ...linked ? this.#listLinked(ref, tree, entries) : []];
  }

  async index(ref: ArtifactRef): Promise<ArtifactIndex | undefined> {
    const tree = await this.requireTree(ref);
    if (tree.links.some((link) => resolveDirectoryLink(tree, link) !== undefined)) return undefined;
    const files = new Map<TreeEntry, ArtifactFile>();
    const toFile = (entry: TreeEntry): ArtifactFile =>
      files.getOrInsertComputed(entry, () => this.#file(ref, tree, entry));
    const clean = (path: string): string => resolvePath("", path) ?? "";
    return {
      file(path) {
        const entry = tree.find(path);
        return entry && toFile(entry);
      },
      isFolder: (path) => tree.isFolder(clean(path)),
      listFiles(path, filter) {
        const entry = tree.find(clean(path));
        const entries = entry ? [entry] : tree.listEntries(clean(path));
        const getDigest = (one: TreeEntry): string | undefined =>
          one.link === undefined ? one.sha256 : toFile(one).digest;
        return (filter ? entries.filter((one) => filter(one.path, getDigest(one))) : entries).map(toFile);
      },
    };
  }

  async pathDigest(ref: ArtifactRef, path: string, extraPaths: readonly string[] = []): Promise<string> {
    const tree = await this.requireTree(ref);
    return await this.#paths.get(tree, normalizePath(path), extraPaths) ?? ref.digest;
  }

  async changedPaths(before: ArtifactRef, after: ArtifactRef): Promise<string[] | undefined> {
    const old = await this.findTree(before.digest);
    if (!old) return undefined;
    const tree = await this.requireTree(after);
    const { written, removed } = tree.changesSince(old);
    const linked = this.#describeLinked(before, old).symmetricDifference(this.#describeLinked(after, tree));
    const linkedPaths = Array.from(linked, (text) => text.slice(0, text.indexOf("\0")));
    const submodules = removed.includes(SKIPPED_SUBMODULES)
      ? listChangedSubmodules(await this.#readSubmodules(before, old), await this.#readSubmodules(after, tree))
      : [];
    return [...new Set([...written.map(({ path }) => path), ...removed, ...linkedPaths, ...submodules])]
      .filter((path) => path !== SKIPPED_SUBMODULES);
  }

  #readSubmodules(ref: ArtifactRef, tree: Tree): Promise<SkippedSubmodules> {
    const found = tree.tryResolve(SKIPPED_SUBMODULES);
    return readSkippedSubmodules(found && "file" in found ? this.#file(ref, tree, found.file) : undefined);
  }

  /** Returns a string for each file that is reached through a symlink, made of its `path`, `linkedAt` and `digest`. */
  #describeLinked(ref: ArtifactRef, tree: Tree): Set<string> {
    const files = [...this.#listPlain(ref, tree, tree.links), ...this.#listLinked(ref, tree, tree.links)];
    return new Set(files.map(({ path, linkedAt, digest }) => [path, linkedAt, digest].join("\0")));
  }

  #listPlain(ref: ArtifactRef, tree: Tree, entries: readonly TreeEntry[]): ArtifactFile[] {
    return entries.filter((e) => resolveDirectoryLink(tree, e) === undefined).map((e) => this.#file(ref, tree, e));
  }

  #listLinked(ref: ArtifactRef, tree: Tree, entries: readonly TreeEntry[]): ArtifactFile[] {
    return expandDirectoryLinks(tree, entries, this.maxEntries)
      .map(({ entry, linkedAt }) => ({ ...this.#file(ref, tree, entry), linkedAt }));
  }

  #file(ref: ArtifactRef, tree: Tree, entry: TreeEntry): ArtifactFile {
    const known = entry.link === undefined ? { file: entry } : tree.tryResolve(entry.path);
    return {
      path: entry.path,
      size: known && "file" in known ? known.file.size : 0,
      digest: known && "file" in known ? known.file.sha256 : `symlink ${entry.sha256}`,
      read: async () => {
        const target = known ?? tree.resolve(entry.path);
        if (!target || !("file" in target)) {
          throw new ArtifactError("Unsafe", `Cannot read "${entry.path}": the symlink's target does not exist`);
        }
        return await this.readContent(target.file.sha256, ref, target.file.size);
      },
    };
  }
}
