import { Buffer } from "node:buffer";
import { quoteForShell } from "../../../shared/base/format/mod.ts";
import {
  ArtifactError,
  compareBytes,
  createOversizedPointer,
  encodeSkippedSubmodules,
  sha256,
  SKIPPED_SUBMODULES,
  type TreeEntry,
} from "../../../shared/render/artifact/mod.ts";
import type { Checkout } from "../../plan/checkout.ts";
import { findCommit } from "./find_base.ts";
import { ObjectReader } from "./object_reader.ts";
import { openSubmodule } from "./open_clone.ts";
import { type GitEntry, SUBMODULE, SYMLINK } from "./working_changes.ts";

/**
 * Matches a path with a segment that is empty, `.`, `..` or `.git`. A commit can contain such a path, but Git refuses
 * to check it out.
 */
const UNSAFE_PATH = /(^|\/)(\.{0,2}|\.git)(\/|$)/i;

/**
 * Converts the files that Git lists to `TreeEntry` values, the form in which the artifact store keeps a source's files.
 * It reads a file's content only when it is needed. The `sha256` field of each file holds its Git blob ID.
 */
export class CloneFiles implements AsyncDisposable {
  readonly objects: ObjectReader;
  readonly #submodules = new Map<string, ObjectReader | undefined>();
  /**
   * Maps a blob ID to a function that reads its content. It has the blobs that are not in the clone's own object
   * database, such as edited files and the files of submodules.
   */
  readonly #elsewhere = new Map<string, () => Uint8Array | Promise<Uint8Array>>();
  /** The results of `buildEntries`, which are kept so that an error can name the path of a missing blob. */
  readonly #built: TreeEntry[][] = [];
  readonly #listings = new Map<string, GitEntry[]>();

  /** @param repair the advice that ends the error message about a missing blob */
  constructor(private readonly git: Checkout, private readonly repair: string) {
    this.objects = new ObjectReader(git);
  }

  /** @throws ArtifactError */
  async read(id: string): Promise<Uint8Array> {
    return await (this.#elsewhere.get(id)?.() ?? this.#readBlob(this.objects, id));
  }

  /**
   * Returns the entries for `listed`, sorted by path. A submodule that is checked out is replaced with its files. The
   * other submodules are named in an extra file at the path `SKIPPED_SUBMODULES`.
   * @throws Error if a submodule lacks the required commit, or the target of a symlink cannot be read
   */
  async buildEntries(listed: readonly GitEntry[]): Promise<TreeEntry[]> {
    const entries: TreeEntry[] = [];
    const skipped = new Map<string, string>();
    const queue = [...listed];
    for (const entry of queue) {
      const { mode, id, path, read } = entry;
      if (UNSAFE_PATH.test(path) || path === SKIPPED_SUBMODULES) continue;
      if (mode === SUBMODULE) {
        const files = await this.#listSubmodule(entry);
        if (!files) skipped.set(path, id);
        for (const file of files ?? []) queue.push(file);
        continue;
      }
      if (read) this.#elsewhere.set(id, read);
      // Record every regular file as non-executable, because no render depends on that bit. Use the size 0, because the
      // real size is unknown until the blob is read.
      entries.push(
        mode === SYMLINK
          ? { path, mode, sha256: id, size: 0, link: Buffer.from(await this.read(id)).toString() }
          : { path, mode: "100644", sha256: id, size: 0 },
      );
    }
    if (skipped.size > 0) {
      const { data } = encodeSkippedSubmodules(new Map([...skipped].sort())) as { data: Uint8Array };
      this.#elsewhere.set(sha256(data), () => data);
      entries.push({ path: SKIPPED_SUBMODULES, mode: "100644", sha256: sha256(data), size: data.length });
    }
    this.#built.push(entries);
    return entries.sort((a, b) => compareBytes(a.path, b.path));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const reader of [this.objects, ...this.#submodules.values()]) await reader?.[Symbol.asyncDispose]();
  }

  async #listSubmodule({ path, id }: GitEntry): Promise<GitEntry[] | undefined> {
    const reader = this.#submodules.getOrInsertComputed(path, () => {
      const git = openSubmodule(this.git, path);
      return git && new ObjectReader(git);
    });
    if (!reader) return undefined;
    const key = `${id} ${path}`;
    if (this.#listings.has(key)) return this.#listings.get(key);
    if (!await findCommit(reader.git, id)) {
      throw new Error(
        `Cannot read the submodule "${path}": it lacks the commit ${id.slice(0, 12)}. ` +
          `Run "git -C ${quoteForShell(reader.git.root)} fetch origin ${id}"`,
      );
    }
    const files = (await listCommit(reader.git, id))
      .map((file) => ({ ...file, path: `${path}/${file.path}`, read: () => this.#readBlob(reader, file.id) }));
    this.#listings.set(key, files);
    return files;
  }

  async #readBlob(reader: ObjectReader, id: string): Promise<Uint8Array> {
    const data = await reader.read(id);
    if (data !== undefined) return typeof data === "number" ? createOversizedPointer(id, data) : data;
    const path = this.#built.flat().find((entry) => entry.sha256 === id)?.path ?? id;
    const repair = reader === this.objects
      ? this.repair
      : `Run "git -C ${quoteForShell(reader.git.root)} fetch origin ${id}"`;
    throw new ArtifactError("FetchFailed", `Cannot read "${path}": the clone lacks its content. ${repair}`);
  }
}

export async function listCommit(git: Checkout, commit: string): Promise<GitEntry[]> {
  // A row is "MODE TYPE ID", a tab and the path.
  return (await git.list(["ls-tree", "-r", "-z", "--full-tree", commit])).map((row) => {
    const tab = row.indexOf("\t");
    return { mode: row.slice(0, 6), id: row.slice(tab - commit.length, tab), path: row.slice(tab + 1) };
  });
}
