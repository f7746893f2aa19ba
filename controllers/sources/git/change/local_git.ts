/** Runs the git commands of a merge, which contact no server. @module */
import { printable, SourceFailure } from "../../common/mod.ts";
import { type GitOptions, runGit } from "../process.ts";
import { isGitError } from "../failure.ts";

const MAX_OUTPUT_BYTES = 64 * 2 ** 20;
/** The author and time of generated commits. They are fixed, so that equal changes get equal commit IDs. */
export const COMMITTER = "Convoy <plan@convoy.invalid> 0 +0000";

/** Returns the output of a command that exits with one of `codes`. @throws SourceFailure */
export async function readGit(
  args: readonly string[],
  git: GitOptions,
  { input = "", codes = [0] }: { input?: string | Uint8Array; codes?: number[] } = {},
): Promise<{ code: number; text: string }> {
  const { code, stdout, stderr } = await runGit(args, git, MAX_OUTPUT_BYTES, input);
  if (code !== null && codes.includes(code)) return { code, text: stdout.toString("utf8").trim() };
  const cause = isGitError(stderr, "MergeTreeUnsupported")
    ? "plans require git 2.38 or later where Convoy runs"
    : `git ${args[0]} failed: ${printable(stderr.split("\n")[0]!)}`;
  throw mergeFailure(cause);
}

export function mergeFailure(cause: string): SourceFailure {
  return new SourceFailure("Unsupported", `Cannot merge the change: ${cause}`);
}
