/**
 * Reads a commit's files directly from the object store. Without a checkout, no hooks or filters run and no symlinks
 * are followed.
 * @module
 */
import { Buffer } from "node:buffer";
import { type ArtifactLimits, createOversizedPointer, type NewEntry } from "../../../shared/render/artifact/mod.ts";
import { reportProgress, SourceFailure } from "../common/mod.ts";
import { collectStderr, type GitOptions, runGit, startGit, waitForExit } from "./process.ts";

/** Limits of a tree, checked before any file is read. */
export type TreeLimits = Pick<ArtifactLimits, "fileBytes" | "totalBytes" | "entries">;

/** An entry of a commit: a file, a link or a submodule. */
export interface TreeEntry {
  mode: string;
  oid: string;
  /** Size in bytes, or 0 if it is unknown, as in a diff or for a blob that a partial clone omitted. */
  size: number;
  path: string;
}

/** The file mode of a submodule entry, whose `oid` is the submodule's commit. */
export const SUBMODULE = "160000";

/** Storing an empty file is as much progress as downloading this. */
const FILE_COST_BYTES = 4096;
/** Maximum size of the `git ls-tree` output, enough for about a million files. */
const MAX_LIST_BYTES = 256 * 2 ** 20;

/** Lists all entries of a commit recursively. @throws SourceFailure */
export async function listTree(commit: string, git: GitOptions): Promise<TreeEntry[]> {
  return parseList(await readListing(["ls-tree", "-r", "-z", "-l", "--full-tree", commit], git));
}

/** Lists the entries that only one of two commits has. A modified file is in both lists. @throws SourceFailure */
export async function diffTrees(
  from: string,
  to: string,
  git: GitOptions,
): Promise<{ removed: TreeEntry[]; written: TreeEntry[] }> {
  const args = ["diff-tree", "-r", "-z", "--no-renames", "--ignore-submodules=none", from, to, "--"];
  const output = await readListing(args, git);
  const removed: TreeEntry[] = [];
  const written: TreeEntry[] = [];
  // A record is ":OLD_MODE MODE OLD_OID OID STATUS NUL PATH NUL".
  for (let start = 0; start < output.length;) {
    const middle = output.indexOf(0, start);
    const end = output.indexOf(0, middle + 1);
    if (middle < 0 || end < 0) throw corruptTree();
    const [oldMode = "", mode = "", oldOid = "", oid = "", status] = output.toString("latin1", start + 1, middle).split(
      " ",
    );
    const path = decodePath(output.subarray(middle + 1, end));
    if (status !== "A") removed.push({ mode: oldMode, oid: oldOid, size: 0, path });
    if (status !== "D") written.push({ mode, oid, size: 0, path });
    start = end + 1;
  }
  return { removed, written };
}

async function readListing(args: readonly string[], git: GitOptions): Promise<Buffer> {
  const { code, stdout } = await runGit(args, git, MAX_LIST_BYTES);
  if (code !== 0) throw corruptTree();
  return stdout;
}

function corruptTree(): SourceFailure {
  return new SourceFailure("FetchFailed", "Cannot read the fetched commit: its tree is corrupt");
}

/**
 * Yields the content of files and symlinks, and a pointer for each file above the size limit.
 * @throws SourceFailure (TooLarge) if the other entries exceed a limit
 */
export async function* readEntries(
  entries: readonly TreeEntry[],
  limits: TreeLimits,
  git: GitOptions,
): AsyncGenerator<NewEntry> {
  checkLimits(entries, limits);
  if (entries.length === 0) return;
  const finished = new AbortController();
  const child = startGit(["cat-file", "--batch", "--buffer"], {
    ...git,
    signal: AbortSignal.any([git.signal, finished.signal]),
  });
  collectStderr(child.stderr);
  const end = waitForExit(child);
  end.catch(() => {});
  child.stdin.end(entries.filter((e) => e.size <= limits.fileBytes).map((e) => `${e.oid}\n`).join(""));
  const reader = new BatchReader(child.stdout[Symbol.asyncIterator]());
  try {
    for (const entry of entries) {
      const data = entry.size > limits.fileBytes ? entry.size : await reader.next(limits.fileBytes);
      git.signal.throwIfAborted();
      if (!data) throw missingObject(entry.path);
      reportProgress(FILE_COST_BYTES + (typeof data === "number" ? 0 : data.length));
      if (typeof data === "number") {
        yield { path: entry.path, executable: false, data: createOversizedPointer(entry.oid, data) };
      } else if (entry.mode === "120000") yield { path: entry.path, link: data.toString("utf8") };
      else yield { path: entry.path, executable: entry.mode === "100755", data };
    }
  } finally {
    // Kill git even if the consumer stops iterating early.
    finished.abort();
    // The child does not close while it has unread output.
    child.stdout.destroy();
    await end;
  }
}

function missingObject(path: string): SourceFailure {
  return new SourceFailure("FetchFailed", `Cannot read "${path}" of the fetched commit: the Git object is missing`);
}

function parseList(output: Buffer): TreeEntry[] {
  const out: TreeEntry[] = [];
  for (let start = 0, end = output.indexOf(0); end >= 0; start = end + 1, end = output.indexOf(0, start)) {
    const tab = output.indexOf(9, start);
    const [mode, , oid, size] = output.toString("latin1", start, tab).split(/ +/) as [string, string, string, string];
    out.push({ mode, oid, size: Number(size) || 0, path: decodePath(output.subarray(tab + 1, end)) });
  }
  return out;
}

function decodePath(bytes: Buffer): string {
  const path = bytes.toString("utf8");
  if (!path.includes("\ufffd")) return path;
  throw new SourceFailure(
    "Unsupported",
    `Cannot store the file "${path.slice(0, 200)}": its name is not valid UTF-8; rename the file`,
  );
}

function checkLimits(entries: readonly TreeEntry[], limits: TreeLimits): void {
  const tooLarge = (detail: string) =>
    new SourceFailure(
      "TooLarge",
      `Cannot store the commit: ${detail}; use spec.include or spec.exclude to select fewer files`,
    );
  if (entries.length > limits.entries) throw tooLarge(`it has more than ${limits.entries} files`);
  const total = entries.reduce((sum, { size }) => size > limits.fileBytes ? sum : sum + size, 0);
  if (total > limits.totalBytes) {
    throw tooLarge(`its files have ${total} bytes, but at most ${limits.totalBytes} are allowed`);
  }
}

/** Reads `OID TYPE SIZE LF content LF` records. */
export class BatchReader {
  #buffer: Buffer = Buffer.alloc(0);
  #offset = 0;
  constructor(private readonly source: AsyncIterator<Buffer>) {}

  /** Returns the content of the next blob, only its size if that exceeds `maxBytes`, or undefined if it is missing. */
  async next(maxBytes: number): Promise<Buffer | number | undefined> {
    let end: number;
    while ((end = this.#buffer.indexOf(10, this.#offset)) < 0) {
      if (!await this.#fill(this.#unread + 1)) return undefined;
    }
    const [, type, digits] = this.#buffer.toString("latin1", this.#offset, end).split(" ");
    if (type !== "blob") return undefined;
    this.#offset = end + 1;
    const size = Number(digits);
    if (size > maxBytes) return await this.#skip(size + 1) ? size : undefined;
    if (this.#unread <= size && !await this.#fill(size + 1)) return undefined;
    const start = this.#offset;
    this.#offset += size + 1;
    return this.#buffer.subarray(start, start + size);
  }

  get #unread(): number {
    return this.#buffer.length - this.#offset;
  }

  async #skip(count: number): Promise<boolean> {
    while (count > this.#unread) {
      count -= this.#unread;
      this.#offset = this.#buffer.length;
      if (!await this.#fill(1)) return false;
    }
    this.#offset += count;
    return true;
  }

  /** Reads until `count` bytes are unread. Returns false if the output ends first. */
  async #fill(count: number): Promise<boolean> {
    const parts = [this.#buffer.subarray(this.#offset)];
    for (let bytes = this.#unread; bytes < count; bytes += parts.at(-1)!.length) {
      const { value, done } = await this.source.next();
      if (done) return false;
      parts.push(value);
    }
    this.#buffer = Buffer.concat(parts);
    this.#offset = 0;
    return true;
  }
}
