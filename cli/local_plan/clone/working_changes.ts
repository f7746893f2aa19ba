/**
 * Finds what `git add --all` would change in the index. It does not run that command, which writes objects and runs
 * filters.
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { createReadStream, lstatSync, readFileSync, readlinkSync } from "node:fs";
import { formatNames, quoteForShell } from "../../../shared/base/format/mod.ts";
import { join } from "../../../shared/base/paths/mod.ts";
import {
  ArtifactError,
  createOversizedPointer,
  defaultLimits,
  isLfsPointer,
  sha256,
} from "../../../shared/render/artifact/mod.ts";
import type { Checkout } from "../../plan/checkout.ts";
import { findCommit } from "./find_base.ts";
import type { ObjectReader } from "./object_reader.ts";
import { type Clone, openSubmodule } from "./open_clone.ts";

export const SYMLINK = "120000";
export const SUBMODULE = "160000";
const ABSENT = "000000";

/** A file, a symlink or a submodule. */
export interface GitEntry {
  mode: string;
  id: string;
  path: string;
  /**
   * Returns the entry's content. It is set only if the content is not read from the clone's own object database, as for
   * an edited file or a file in a submodule.
   * @throws ArtifactError
   */
  read?(): Uint8Array | Promise<Uint8Array>;
}

/** A path that may have changed. `id` is its blob ID before the change, and is empty for an untracked file. */
type Candidate = GitEntry & { newId?: string };

/**
 * Compares the working tree with `commit`. Maps each path that may differ to its entry in the working tree, or to
 * undefined if it was removed.
 * @throws Error if no files are checked out, there are merge conflicts, or a file name is not UTF-8
 */
export async function readWorkingChanges(
  clone: Clone,
  objects: ObjectReader,
  commit: string,
): Promise<Map<string, GitEntry | undefined>> {
  const { git } = clone;
  if (!lstatSync(await git.locate("index"), { throwIfNoEntry: false })) {
    throw new Error(`Cannot plan ${git.root}: no files are checked out. Run "git checkout"`);
  }
  const [staged, touched, untracked] = await Promise.all([
    listDifferences(git, "diff-index", "--cached", commit),
    listDifferences(git, "diff-files"),
    // Leave out .convoy, where `convoy run` stores its keys.
    git.list(["ls-files", "-z", "--others", "--exclude-standard", "--exclude=.convoy/"]),
  ]);
  const changes = new Map<string, GitEntry | undefined>();
  for (const { mode, path, newId } of staged) {
    changes.set(path, mode === ABSENT ? undefined : { mode, path, id: newId! });
  }
  const files: Candidate[] = [];
  // Git lists a nested repository with a trailing slash. Skip those.
  const added = untracked.filter((path) => !path.endsWith("/")).map((path) => ({ path, mode: "", id: "" }));
  for (const { mode, id, path } of [...touched, ...added]) {
    const file = join(git.root, path);
    const stat = mode === ABSENT ? undefined : lstatSync(file, { throwIfNoEntry: false });
    if (mode === SUBMODULE) {
      const submodule = openSubmodule(git, path);
      changes.set(path, { mode, path, id: submodule && await findCommit(submodule, "HEAD") || id });
    } else if (stat?.isSymbolicLink() || (stat?.isFile() && mode === SYMLINK)) {
      const target = stat.isFile() ? readFileSync(file) : readlinkSync(file, "buffer");
      changes.set(path, { mode: SYMLINK, path, id: hashBlob(target, commit), read: () => target });
    } else if (stat?.isFile()) files.push({ mode: mode || "100644", id, path });
    else if (mode !== ABSENT && !stat && path.includes("\ufffd")) {
      throw new Error(`Cannot plan the checkout: the name of the file "${path}" is not UTF-8. Rename the file`);
    } else changes.set(path, undefined);
  }
  for (const entry of await readFiles(clone, objects, files, commit)) changes.set(entry.path, entry);
  return changes;
}

async function listDifferences(git: Checkout, command: string, ...args: string[]): Promise<Candidate[]> {
  // `--ignore-submodules=dirty` keeps git from running inside a submodule, whose filters are not turned off.
  const text = await git.read(command, "-z", "--no-renames", "--ignore-submodules=dirty", ...args, "--");
  const rows = [...text.matchAll(/:\d+ (\d+) (\w+) (\w+) (\w+)\0([^\0]+)\0/g)];
  const unmerged = rows.filter((row) => row[4] === "U").map((row) => row[5]!);
  if (unmerged.length > 0) {
    throw new Error(
      `Cannot plan the checkout: it has merge conflicts (${formatNames(unmerged, 3)}). Resolve them, and run "git add"`,
    );
  }
  return rows.map(([, mode = "", id = "", newId = "", , path = ""]) => ({ mode, id, newId, path }));
}

async function readFiles(clone: Clone, objects: ObjectReader, files: Candidate[], commit: string): Promise<GitEntry[]> {
  const { git } = clone;
  const filters = await readFilters(clone, files);
  const entries: GitEntry[] = [];
  const plain: Candidate[] = [];
  const stamps = filters.size > 0 ? await readIndexStamps(git) : undefined;
  for (const file of files) {
    const { size, mtimeMs } = lstatSync(join(git.root, file.path));
    const filter = filters.get(file.path);
    if (filter !== undefined) {
      // Treat a file with a Git filter, such as git-crypt, as unchanged if its modification time and size match the
      // index. Git itself may report a false change: if a file is as new as the index, Git compares its content with
      // the stored blob. `openClone` has turned the filters off, so Git would compare plaintext with ciphertext.
      const isUntouched = stamps!.get(file.path) === `${Math.floor(mtimeMs)} ${size}`;
      entries.push(isUntouched ? file : await readFilteredFile(git, file, filter, commit));
    } else if (size > defaultLimits.fileBytes && !file.id) {
      entries.push(withContent(file, createOversizedPointer(`${file.path} ${mtimeMs}`, size), commit));
    } else plain.push(file);
  }
  if (plain.length === 0) return entries;
  const quote = (path: string): string =>
    `"${path.replace(/["\\\n\r]/g, (character) => JSON.stringify(character).slice(1, -1))}"\n`;
  const ids = await git.list(["hash-object", "--stdin-paths"], plain.map(({ path }) => quote(path)).join(""));
  for (const [i, file] of plain.entries()) {
    entries.push(ids[i] === file.id ? file : await readEditedFile(objects, file, ids[i]!));
  }
  return entries;
}

/**
 * Returns the entry of an edited file, with the content that `git add` would store.
 * @param id the hash of the content after Git's own conversions, such as that of line endings
 */
async function readEditedFile(objects: ObjectReader, file: Candidate, id: string): Promise<GitEntry> {
  const diskPath = join(objects.git.root, file.path);
  const { size } = lstatSync(diskPath);
  if (size > defaultLimits.fileBytes) return withContent(file, createOversizedPointer(id, size), id);
  const raw = readFileSync(diskPath);
  if (hashBlob(raw, id) === id) return { ...file, id, read: () => raw };
  // If the stored version of the file has CRLF line endings, `git add` does not convert the edited version to LF.
  const stored = file.id && await objects.read(file.id);
  if (stored instanceof Buffer && stored.includes("\r\n")) return withContent(file, raw, id);
  const converted = Buffer.from(raw.toString("latin1").replaceAll("\r\n", "\n"), "latin1");
  if (hashBlob(converted, id) === id) return { ...file, id, read: () => converted };
  return withoutContent(file, id, "git add would change its content, for example its encoding");
}

async function readFilteredFile(git: Checkout, file: Candidate, filter: string, commit: string): Promise<GitEntry> {
  if (filter !== "lfs") {
    return withoutContent(file, sha256(file.path), `Convoy does not run its Git filter "${filter}"`);
  }
  const diskPath = join(git.root, file.path);
  const { size } = lstatSync(diskPath);
  // Git LFS stores an empty file or an existing pointer unchanged.
  const small = size < 1024 && readFileSync(diskPath);
  if (small && (size === 0 || isLfsPointer(small))) return withContent(file, small, commit);
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(diskPath)) hash.update(chunk);
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${hash.digest("hex")}\nsize ${size}\n`;
  return withContent(file, Buffer.from(pointer), commit);
}

/** Maps the path of each file to the name of its Git filter. Files without a configured filter are left out. */
async function readFilters({ git, filters }: Clone, files: readonly Candidate[]): Promise<Map<string, string>> {
  if (filters.size === 0 || files.length === 0) return new Map();
  const output = await git.run(["check-attr", "-z", "--stdin", "filter"], files.map(({ path }) => path).join("\0"));
  const rows = String(output).matchAll(/([^\0]+)\0filter\0([^\0]*)\0/g);
  return new Map(rows.filter(([, , name]) => filters.has(name!)).map(([, path, name]) => [path!, name!]));
}

/** Maps each path in Git's index to `MTIME SIZE`, as the index records them. The time is in milliseconds. */
async function readIndexStamps(git: Checkout): Promise<Map<string, string>> {
  const text = await git.read("ls-files", "-z", "--debug");
  const rows = text.matchAll(/([^\0]+)\0.*\n +mtime: (\d+):(\d+)\n.*\n.*\n +size: (\d+).*\n?/g);
  return new Map(
    rows.map(([, path, s, ns, size]) => [path!, `${Number(s) * 1000 + Math.floor(Number(ns) / 1e6)} ${size}`]),
  );
}

function withContent(file: Candidate, data: Uint8Array, anyId: string): GitEntry {
  return { ...file, id: hashBlob(data, anyId), read: () => data };
}

/**
 * Returns an entry whose `read` throws. It is used when Convoy cannot reproduce how `git add` would convert a file. The
 * file on disk is no substitute, because it may be plaintext that Git would encrypt. The plan continues. If an
 * application reads the file, the plan reports that application as not checked.
 */
function withoutContent(file: Candidate, id: string, cause: string): GitEntry {
  const message = `Cannot read the modified file "${file.path}": ${cause}. Run "git add ${quoteForShell(file.path)}"`;
  return {
    ...file,
    id,
    read: () => {
      throw new ArtifactError("FetchFailed", message);
    },
  };
}

/**
 * Returns the ID that Git gives a blob with this content.
 * @param anyId any object ID of the repository. Its length shows whether the repository uses SHA-1 or SHA-256
 */
function hashBlob(data: Uint8Array, anyId: string): string {
  return createHash(anyId.length === 40 ? "sha1" : "sha256").update(`blob ${data.length}\0`).update(data).digest("hex");
}
