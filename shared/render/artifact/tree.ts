/**
 * Represents an artifact as a list of entries. Symlinks exist only in the list and never on disk, so they cannot be
 * used to reach the host's files. Only {@link Tree.resolve} follows them.
 * @module
 */
import { Buffer } from "node:buffer";
import { formatNames } from "../../base/format/mod.ts";
import { createHash } from "node:crypto";
import { ArtifactError } from "./error.ts";
import { partitionPoint } from "../../base/runtime/mod.ts";
import { unlessThrown } from "../../base/errors/mod.ts";

/** A file or symlink. `sha256` is the hash of the file's content or of the symlink's target path. */
export interface TreeEntry {
  path: string;
  mode: "100644" | "100755" | "120000";
  sha256: string;
  size: number;
  /** The unresolved target of a symlink. */
  link?: string;
}

export interface TreeChanges {
  written: TreeEntry[];
  /** A modified file is both removed and written. */
  removed: string[];
}

/** Returns the SHA-256 hash in hexadecimal. */
export function sha256(data: Uint8Array | string): string {
  return createHash("sha256").update(data).digest("hex");
}

/** Compares two strings by their UTF-8 bytes. */
export function compareBytes(a: string, b: string): number {
  for (let at = 0; at < a.length && at < b.length; at++) {
    const left = a.charCodeAt(at);
    const right = b.charCodeAt(at);
    if (left === right) continue;
    // UTF-16 has the same order as UTF-8 only below the surrogates.
    return left < 0xd800 && right < 0xd800 ? left - right : Buffer.compare(Buffer.from(a), Buffer.from(b));
  }
  return a.length - b.length;
}

/** Returns the `sha256:HEX` digest of the entries' modes, content hashes and paths. */
export function treeDigest(sorted: readonly TreeEntry[]): string {
  const hash = createHash("sha256");
  let text = "";
  for (const e of sorted) {
    text += `${e.mode} ${e.sha256} ${e.path}\0`;
    // A call costs more than hashing one line.
    if (text.length < 16_384) continue;
    hash.update(text);
    text = "";
  }
  return `sha256:${hash.update(text).digest("hex")}`;
}

/** Validates an entry's path. @throws ArtifactError if it is absolute, contains `..` or is malformed */
export function checkPath(path: string): void {
  if (path.length > 4096 || path.includes("\0") || /(^|\/)\.{0,2}(\/|$)/.test(path)) {
    throw new ArtifactError(
      "Unsafe",
      `Cannot store the artifact: the entry "${path.slice(0, 200)}" points outside the root`,
    );
  }
}

/** Normalizes a user-supplied path such as `./apps/`. The root becomes "". @throws ArtifactError if it contains `..` */
export function normalizePath(path: string): string {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  if (parts.includes("..")) throw new ArtifactError("Unsafe", `Cannot read "${path}": a path must not contain ".."`);
  return parts.join("/");
}

/** Resolves `name` relative to a directory. Returns undefined if the result is outside the root. */
export function resolvePath(folder: string, name: string): string | undefined {
  const parts = folder.split("/").filter((part) => part !== "");
  for (const part of name.split("/")) {
    if (part === "" || part === ".") continue;
    if (part !== "..") parts.push(part);
    else if (parts.pop() === undefined) return undefined;
  }
  return parts.join("/");
}

const MAX_LISTED = 10;

/** The sorted entries of an artifact. Lookups use binary search, so a new revision needs no index. */
export class Tree {
  /** Builds a tree from entries in any order. @throws ArtifactError like {@link Tree.with} */
  static from(written: TreeEntry[]): Tree {
    return new Tree([]).with({ written, removed: [] });
  }

  readonly links: readonly TreeEntry[];

  constructor(readonly entries: readonly TreeEntry[]) {
    this.links = entries.filter((entry) => entry.link !== undefined);
  }

  #countBefore(bound: string): number {
    return partitionPoint(this.entries, ({ path }) => compareBytes(path, bound) < 0);
  }

  /** Returns the entry with exactly this path, without following symlinks. */
  find(path: string): TreeEntry | undefined {
    const entry = this.entries[this.#countBefore(path)];
    return entry?.path === path ? entry : undefined;
  }

  isFolder(path: string): boolean {
    return path === "" || this.entries[this.#countBefore(`${path}/`)]?.path.startsWith(`${path}/`) === true;
  }

  /**
   * Returns a tree that shares the unchanged entries with this one.
   * @throws ArtifactError if a path is duplicated or nested under a file or symlink
   */
  with({ written, removed }: TreeChanges): Tree {
    const gone = new Set(removed.filter((path) => this.find(path)).map((path) => this.#countBefore(path)));
    const entries: TreeEntry[] = [];
    let next = 0;
    const copyUntil = (end: number): void => {
      for (; next < end; next++) if (!gone.has(next)) entries.push(this.entries[next]!);
    };
    for (const entry of written.toSorted((a, b) => compareBytes(a.path, b.path))) {
      copyUntil(this.#countBefore(entry.path));
      entries.push(entry);
    }
    copyUntil(this.entries.length);
    const tree = new Tree(entries);
    const folders = new Set<string>();
    for (const { path } of written) tree.#checkConflicts(path, folders);
    return tree;
  }

  /** @param folders the directories that have already been checked */
  #checkConflicts(path: string, folders: Set<string>): void {
    const conflict = (entry: string, problem: string): ArtifactError =>
      new ArtifactError("Unsafe", `Cannot store the artifact: the entry "${entry}" ${problem}`);
    const nested = "is nested under a file or symlink";
    if (this.entries[this.#countBefore(path) + 1]?.path === path) throw conflict(path, "occurs twice");
    if (this.isFolder(path)) throw conflict(this.listEntries(path)[0]!.path, nested);
    for (let at = path.indexOf("/"); at >= 0; at = path.indexOf("/", at + 1)) {
      const folder = path.slice(0, at);
      if (!folders.has(folder) && this.find(folder)) throw conflict(path, nested);
      folders.add(folder);
    }
  }

  /** Returns what turns `base` into this tree. */
  changesSince(base: Tree): TreeChanges {
    const changes: TreeChanges = { written: [], removed: [] };
    let at = 0;
    for (const entry of this.entries) {
      let old = base.entries[at];
      for (; old && old !== entry && compareBytes(old.path, entry.path) < 0; old = base.entries[++at]) {
        changes.removed.push(old.path);
      }
      if (old?.path === entry.path) {
        at++;
        if (old.sha256 === entry.sha256 && old.mode === entry.mode) continue;
        changes.removed.push(old.path);
      }
      changes.written.push(entry);
    }
    for (const { path } of base.entries.slice(at)) changes.removed.push(path);
    return changes;
  }

  /** Like {@link resolve}, but returns undefined for an unsafe symlink. */
  tryResolve(path: string): ReturnType<Tree["resolve"]> {
    return unlessThrown(ArtifactError, () => this.resolve(path));
  }

  /**
   * Resolves a path to a file or directory, following symlinks. Returns undefined if the path does not exist.
   * @throws ArtifactError if a symlink points outside the root or forms a loop
   */
  resolve(path: string): { file: TreeEntry } | { folder: string } | undefined {
    let rest = path.split("/").filter((p) => p !== "");
    let resolved: string[] = [];
    for (let hops = 0; rest.length > 0;) {
      const part = rest[0]!;
      rest = rest.slice(1);
      if (part === ".") continue;
      if (part === "..") {
        if (resolved.length === 0) throw escapingLinkError(path);
        resolved = resolved.slice(0, -1);
        continue;
      }
      const entry = this.find([...resolved, part].join("/"));
      if (entry?.link === undefined) {
        resolved = [...resolved, part];
        continue;
      }
      if (++hops > 40) throw new ArtifactError("Unsafe", `Cannot read "${path}": its symlinks form a loop`);
      if (entry.link.startsWith("/")) throw escapingLinkError(path);
      rest = [...entry.link.split("/").filter((p) => p !== ""), ...rest];
    }
    const end = resolved.join("/");
    const file = this.find(end);
    return file ? { file } : this.isFolder(end) ? { folder: end } : undefined;
  }

  /** Lists the files and symlinks under a directory recursively, in byte order. */
  listEntries(folder: string): TreeEntry[] {
    if (folder === "") return [...this.entries];
    // "0" is the character after "/".
    return this.entries.slice(this.#countBefore(`${folder}/`), this.#countBefore(`${folder}0`));
  }

  /** For a missing path, lists the subdirectories of its closest existing parent. The most similar names come first. */
  describeNearest(path: string): string {
    const parts = path.split("/");
    let depth = 0;
    let folder = "";
    for (; depth < parts.length - 1; depth++) {
      const found = this.tryResolve(`${folder}/${parts[depth]}`);
      if (!found || !("folder" in found)) break;
      folder = found.folder;
    }
    const prefix = folder && `${folder}/`;
    const letters = new Set(parts[depth]);
    const distance = (name: string): number => new Set(name).symmetricDifference(letters).size;
    const nested = this.listEntries(folder).map((e) => e.path.slice(prefix.length)).filter((p) => p.includes("/"));
    const names = [...new Set(nested.map((p) => p.slice(0, p.indexOf("/"))))].sort().sort((a, b) =>
      distance(a) - distance(b)
    );
    const listed = formatNames(names.map((name) => `"${name}"`), MAX_LISTED);
    return `${depth > 0 ? `"${parts.slice(0, depth).join("/")}/"` : "the root"} contains ${listed || "only files"}`;
  }
}

function escapingLinkError(path: string): ArtifactError {
  return new ArtifactError(
    "Unsafe",
    `Cannot read "${path}": a symlink points outside the root of the artifact; remove the symlink`,
  );
}
