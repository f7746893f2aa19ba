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

/** Returns the SHA-256 hash in hexadecimal. */
export function sha256(data: Uint8Array | string): string {
  return createHash("sha256").update(data).digest("hex");
}

/** Compares two strings by their UTF-8 bytes. */
export function compareBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** Sorts entries by path. @throws ArtifactError if a path is duplicated or nested under a file or symlink */
export function sortTree(entries: TreeEntry[]): TreeEntry[] {
  const keyed = entries.map((entry) => ({ entry, key: Buffer.from(entry.path) }));
  keyed.sort((a, b) => Buffer.compare(a.key, b.key));
  const paths = new Set(entries.map((e) => e.path));
  if (paths.size !== entries.length) {
    const duplicate = keyed.find(({ entry }, i) => entry.path === keyed[i - 1]?.entry.path)!;
    throw new ArtifactError("Unsafe", `Cannot store the artifact: the entry "${duplicate.entry.path}" occurs twice`);
  }
  for (const path of paths) {
    for (let at = path.indexOf("/"); at >= 0; at = path.indexOf("/", at + 1)) {
      if (paths.has(path.slice(0, at))) {
        throw new ArtifactError(
          "Unsafe",
          `Cannot store the artifact: the entry "${path}" is nested under a file or symlink`,
        );
      }
    }
  }
  return keyed.map(({ entry }) => entry);
}

/** Returns the `sha256:HEX` digest of the entries' modes, content hashes and paths. */
export function treeDigest(sorted: readonly TreeEntry[]): string {
  const hash = createHash("sha256");
  for (const e of sorted) hash.update(`${e.mode} ${e.sha256} ${e.path}\0`);
  return `sha256:${hash.digest("hex")}`;
}

/** Validates an entry's path. @throws ArtifactError if it is absolute, contains `..` or is malformed */
export function checkPath(path: string): void {
  const bad = path === "" || path.length > 4096 || path.includes("\0") ||
    path.split("/").some((part) => part === "" || part === "." || part === "..");
  if (bad) {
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

/** An index of an artifact's entries and their parent directories. */
export class Tree {
  readonly #byPath = new Map<string, TreeEntry>();
  readonly #folders = new Set<string>([""]);
  constructor(readonly entries: readonly TreeEntry[]) {
    for (const entry of entries) {
      this.#byPath.set(entry.path, entry);
      for (let at = entry.path.lastIndexOf("/"); at > 0; at = entry.path.lastIndexOf("/", at - 1)) {
        const folder = entry.path.slice(0, at);
        if (this.#folders.has(folder)) break;
        this.#folders.add(folder);
      }
    }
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
      const entry = this.#byPath.get([...resolved, part].join("/"));
      if (entry?.link === undefined) {
        resolved = [...resolved, part];
        continue;
      }
      if (++hops > 40) throw new ArtifactError("Unsafe", `Cannot read "${path}": its symlinks form a loop`);
      if (entry.link.startsWith("/")) throw escapingLinkError(path);
      rest = [...entry.link.split("/").filter((p) => p !== ""), ...rest];
    }
    const end = resolved.join("/");
    const file = this.#byPath.get(end);
    return file ? { file } : this.#folders.has(end) ? { folder: end } : undefined;
  }

  /** Lists the files and symlinks under a directory recursively, in byte order. */
  listEntries(folder: string): TreeEntry[] {
    if (folder === "") return [...this.entries];
    // A directory's entries are contiguous. Use binary search, because many Releases may share one large tree.
    const prefix = `${folder}/`;
    const from = partitionPoint(this.entries, ({ path }) => compareBytes(path, prefix) < 0);
    let end = from;
    while (end < this.entries.length && this.entries[end]!.path.startsWith(prefix)) end++;
    return this.entries.slice(from, end);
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
    const names = [...this.#folders].filter((f) => f.startsWith(prefix)).map((f) => f.slice(prefix.length))
      .filter((name) => name !== "" && !name.includes("/")).sort().sort((a, b) => distance(a) - distance(b));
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
