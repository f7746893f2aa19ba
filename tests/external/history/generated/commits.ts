/** Reads the commits of a clone, and writes adapted copies of them. It starts git a few times, however many there are. @module */
import { Buffer } from "node:buffer";
import { spawnSync } from "node:child_process";

export interface File {
  /** As in a Git tree, such as `100644`. */
  mode: string;
  data: Buffer;
}

export interface Commit {
  /** The short hash in the clone, and the subject. */
  title: string;
  /** The minute of the commit, since the Unix epoch. */
  minute: number;
  isMerge: boolean;
  /** The author, the committer and the message, in the syntax of `git fast-import`. */
  header: string;
  /** By path, without a file for a deletion. The first commit has all files. */
  changes: Map<string, File | undefined>;
}

export const REGULAR_FILE = "100644";
export const SYMBOLIC_LINK = "120000";
const SUBMODULE = "160000";

/** Returns `count` first-parent commits up to `ref`, oldest first, after the commit to start at. */
export function readCommits(folder: string, ref: string, count: number): Commit[] {
  const format = "--format=%x01%H%x02%h %s%x02%ct%x02%P%x02%an <%ae> %ad%x02%cn <%ce> %cd%x02%B%x02";
  const flags = ["--first-parent", "--reverse", "--raw", "-z", "--no-abbrev", "--no-renames", "--date=raw", format];
  const records = runGit(folder, ["log", ...flags, `--max-count=${count + 1}`, ref, "--"]).toString().split("\x01")
    .slice(1).map((record) => record.split("\x02"));
  if (records.length < 2) throw new Error(`${ref} has fewer than two commits. Check --ref`);
  const tree = runGit(folder, ["ls-tree", "-rz", "--full-tree", records[0]![0]!]).toString();
  const entries = records.map((record, index) =>
    index === 0
      ? [...tree.matchAll(/(\d+) \w+ (\w+)\t([^\0]+)/g)]
      : [...record[7]!.matchAll(/:\d+ (\d+) \w+ (\w+) \w\0([^\0]+)/g)]
  );
  const blobs = readBlobs(folder, entries.flat().filter(([, mode]) => mode !== SUBMODULE).map(([, , id]) => id!));
  return records.map(([hash, title, time, parents, author, committer, message], index) => ({
    title: title!.replace(hash!, hash!.slice(0, 10)),
    minute: Math.floor(Number(time) / 60),
    isMerge: parents!.includes(" "),
    header: `author ${author}\ncommitter ${committer}\ndata ${Buffer.byteLength(message!)}\n${message}\n`,
    changes: new Map(
      entries[index]!.map((
        [, mode, id, path],
      ) => [path!, blobs.has(id!) ? { mode: mode!, data: blobs.get(id!)! } : undefined]),
    ),
  }));
}

/** Omits what the clone lacks, such as the large files of a partial clone. */
function readBlobs(folder: string, ids: readonly string[]): Map<string, Buffer> {
  const unique = [...new Set(ids)];
  // spawnSync writes all input before it reads, so the input must fit into a pipe while git writes.
  const batches = Array.from(
    { length: Math.ceil(unique.length / 200) },
    (_, i) => unique.slice(200 * i, 200 * (i + 1)),
  );
  const output = Buffer.concat(batches.map((batch) => runGit(folder, ["cat-file", "--batch"], batch.join("\n"))));
  const blobs = new Map<string, Buffer>();
  for (let offset = 0; offset < output.length;) {
    const start = output.indexOf("\n", offset) + 1;
    const [id, type, size] = output.toString("utf8", offset, start - 1).split(" ");
    if (type === "blob") blobs.set(id!, output.subarray(start, start + Number(size)));
    offset = type === "blob" ? start + Number(size) + 1 : start;
  }
  return blobs;
}

/** Stores the commits on the branch `history`, and returns their hashes. A merge gets a side branch of one commit. */
export function writeCommits(folder: string, commits: readonly Commit[]): string[] {
  const parts: (string | Buffer)[] = [];
  for (const [index, { header, changes, isMerge }] of commits.entries()) {
    const from = index > 0 ? `from :${index}\n` : "";
    const files = [...changes].flatMap(([path, file]) =>
      file
        ? [`M ${file.mode} inline ${JSON.stringify(path)}\ndata ${file.data.length}\n`, file.data, "\n"]
        : [`D ${JSON.stringify(path)}\n`]
    );
    const hasSide = isMerge && index > 0;
    if (hasSide) parts.push(`commit refs/heads/side\nmark :${commits.length + index}\n${header}${from}`, ...files);
    const merge = hasSide ? `merge :${commits.length + index}\n` : "";
    parts.push(`commit refs/heads/history\nmark :${index + 1}\n${header}${from}${merge}`, ...files);
  }
  runGit(folder, ["fast-import", "--quiet"], Buffer.concat(parts.map((part) => Buffer.from(part))));
  return runGit(folder, ["rev-list", "--first-parent", "--reverse", "history", "--"]).toString().trim().split("\n");
}

export function runGit(cwd: string, args: string[], input: string | Buffer = ""): Buffer {
  const { status, stdout, stderr, error } = spawnSync("git", args, { cwd, input, maxBuffer: 2 ** 31 });
  if (status !== 0) throw new Error(`git ${args[0]} in ${cwd}: ${error?.message ?? stderr}`);
  return stdout;
}
