/** Reads the author, subject and parents of a fetched commit. @module */
import type { Commit } from "../../../shared/api/mod.ts";
import { printable } from "../common/mod.ts";
import { type GitOptions, runGit } from "./process.ts";

const MAX_AUTHOR = 64;
const MAX_SUBJECT = 120;

/** Returns undefined if git cannot read them. They are informational, so that never fails a fetch. */
export async function readCommit(git: GitOptions, id: string): Promise<Commit | undefined> {
  // Git truncates the fields, because a commit can be arbitrarily large.
  const format = `--format=%<(${MAX_AUTHOR + 9},trunc)%an%x00%<(${MAX_SUBJECT + 9},trunc)%s`;
  try {
    const { code, stdout } = await runGit(["log", "-1", "--encoding=UTF-8", format, id, "--"], git, 2 ** 16);
    if (code !== 0) return undefined;
    const [author = "", subject = ""] = stdout.toString("utf8").split("\0");
    return {
      author: printable(author, MAX_AUTHOR).toWellFormed(),
      subject: printable(subject, MAX_SUBJECT).toWellFormed(),
    };
  } catch {
    git.signal.throwIfAborted();
    return undefined;
  }
}

/** Returns false if git cannot read the commit. It reads the raw object, because a shallow clone hides parents. */
export async function hasParent(git: GitOptions, id: string, parent: string): Promise<boolean> {
  const result = await runGit(["cat-file", "commit", id], git).catch(() => git.signal.throwIfAborted());
  const [header = ""] = result?.stdout.toString("latin1").split("\n\n", 1) ?? [];
  return header.split("\n").includes(`parent ${parent}`);
}
