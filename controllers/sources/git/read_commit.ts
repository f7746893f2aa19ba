/** Reads the messages, parents and changed files of fetched commits. @module */
import type { Commit } from "../../../shared/api/mod.ts";
import type { FileChange } from "../../../shared/hub/unaffected/mod.ts";
import { printable } from "../common/mod.ts";
import { type GitOptions, runGit } from "./process.ts";

const MAX_AUTHOR = 64;
const MAX_SUBJECT = 120;
/** Git truncates the fields, because a commit can be arbitrarily large. `git revert` names its commit early in the body. */
const FORMAT = [
  "%H",
  "%P",
  `%<(${MAX_AUTHOR + 9},trunc)%an`,
  `%<(${MAX_SUBJECT + 9},trunc)%s`,
  "%<(400,trunc)%b",
].join("%x00");
const REVERTS = /This reverts commit ([0-9a-f]{7,12})/g;
const MAX_OUTPUT_BYTES = 32 * 2 ** 20;

export interface CommitHeader {
  id: string;
  parents: string[];
  summary: Commit;
  /** Prefixes of the commits that its message says it reverts. */
  reverts: string[];
}

/** A commit, and the parent through which the branch has reached it. */
export interface LineCommit {
  id: string;
  parent: string;
}

export interface ChangedFile extends FileChange {
  /** Git's modes. A file that does not exist has only zeros. */
  modes: [before: string, after: string];
}

/** Returns undefined if git cannot read it. It is informational, so that never fails a fetch. */
export async function readCommit(git: GitOptions, id: string): Promise<CommitHeader | undefined> {
  return (await readCommits(git, [id]))?.[0];
}

/** Like {@link readCommit}, for several commits in this order. */
export async function readCommits(git: GitOptions, ids: readonly string[]): Promise<CommitHeader[] | undefined> {
  // A shallow clone hides the parents. With --no-walk, git does not look for their objects.
  const unshallow = { ...git, env: { ...git.env, GIT_SHALLOW_FILE: "/dev/null" } };
  const args = ["log", "--no-walk=unsorted", "--stdin", "-z", "--encoding=UTF-8", `--format=${FORMAT}`];
  const fields = (await readOutput(unshallow, args, ids))?.split("\0");
  if (fields?.length !== ids.length * 5 + 1) return undefined;
  return ids.map((_, index) => {
    const [id = "", parents = "", author = "", subject = "", body = ""] = fields.slice(index * 5, index * 5 + 5);
    const summary = {
      author: printable(author, MAX_AUTHOR).toWellFormed(),
      subject: printable(subject, MAX_SUBJECT).toWellFormed(),
    };
    const reverts = Array.from(body.matchAll(REVERTS), ([, prefix]) => prefix!);
    return { id, parents: parents.split(" ").filter(Boolean), summary, reverts };
  });
}

/** Returns the files in which each commit differs from its parent, or undefined if git lacks one of their trees. */
export async function readChangedFiles(
  git: GitOptions,
  line: readonly LineCommit[],
): Promise<ChangedFile[][] | undefined> {
  const args = ["diff-tree", "--stdin", "--always", "-r", "-z", "--no-renames", "--ignore-submodules=none"];
  const output = await readOutput(git, args, line.map(({ id, parent }) => `${id} ${parent}`));
  const fields = (output ?? "").split("\0").slice(0, -1).values();
  const commits: ChangedFile[][] = [];
  for (const field of fields) {
    // The modes and IDs of a file start with a colon, and precede its path. Any other field is a commit's hash.
    if (field.startsWith(":")) {
      const [oldMode = "", mode = "", before = "", after = ""] = field.slice(1).split(" ");
      commits.at(-1)?.push({ path: fields.next().value ?? "", before, after, modes: [oldMode, mode] });
    } else commits.push([]);
  }
  return commits.length === line.length ? commits : undefined;
}

/** Returns the parents of the commits that `git rev-list` selects. In a shallow clone, the oldest ones have none. */
export async function listParents(git: GitOptions, ...args: string[]): Promise<Map<string, string[]> | undefined> {
  const output = await readOutput(git, ["rev-list", "--parents", ...args, "--"]);
  const rows = output?.split("\n").filter(Boolean).map((row) => row.split(" "));
  return rows && new Map(rows.map(([id, ...parents]) => [id!, parents]));
}

async function readOutput(git: GitOptions, args: string[], lines?: readonly string[]): Promise<string | undefined> {
  try {
    const { code, stdout } = await runGit(args, git, MAX_OUTPUT_BYTES, lines?.map((line) => `${line}\n`).join(""));
    return code === 0 ? stdout.toString("utf8") : undefined;
  } catch {
    git.signal.throwIfAborted();
    return undefined;
  }
}
