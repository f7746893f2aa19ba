/** Reads the author, subject and parents of a fetched commit. @module */
import type { Commit } from "../../../shared/api/mod.ts";
import { printable } from "../common/mod.ts";
import { type GitOptions, runGit } from "./process.ts";

const MAX_AUTHOR = 64;
const MAX_SUBJECT = 120;

/** Returns undefined if git cannot read them. They are informational, so that never fails a fetch. */
export async function readCommit(
  git: GitOptions,
  id: string,
): Promise<{ summary: Commit; parents: string[] } | undefined> {
  // Git truncates the fields, because a commit can be arbitrarily large.
  const format = `--format=%<(${MAX_AUTHOR + 9},trunc)%an%x00%<(${MAX_SUBJECT + 9},trunc)%s%x00%P`;
  // A shallow clone hides the parents. With --no-walk, git does not look for their objects.
  const unshallow = { ...git, env: { ...git.env, GIT_SHALLOW_FILE: "/dev/null" } };
  try {
    const { code, stdout } = await runGit(
      ["log", "--no-walk", "--encoding=UTF-8", format, id, "--"],
      unshallow,
      2 ** 16,
    );
    if (code !== 0) return undefined;
    const [author = "", subject = "", parents = ""] = stdout.toString("utf8").split("\0");
    const summary = {
      author: printable(author, MAX_AUTHOR).toWellFormed(),
      subject: printable(subject, MAX_SUBJECT).toWellFormed(),
    };
    return { summary, parents: parents.trim().split(" ") };
  } catch {
    git.signal.throwIfAborted();
    return undefined;
  }
}
