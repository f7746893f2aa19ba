/**
 * Merges two commits in a shallow, bare repository. There is no checkout and no configuration from the repository, so
 * its hooks, filters and merge drivers never run.
 * @module
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { formatList, formatNumber } from "../../../../shared/base/format/mod.ts";
import { printable } from "../../common/mod.ts";
import type { GitOptions } from "../process.ts";
import type { ResolvedRef } from "../remote_refs.ts";
import type { FetchedCommit, RemoteRepository } from "../repository.ts";
import { SUBMODULE } from "../tree_reader.ts";
import { COMMITTER, mergeFailure, readGit } from "./local_git.ts";

/** The numbers of commits that are fetched per ref, until they include the common ancestors. */
const DEPTHS: readonly number[] = [10, 100, 1000, 10_000];
const MAX_LISTED_CONFLICTS = 20;

export interface History {
  base: FetchedCommit;
  head: FetchedCommit;
  /** The commits that the merge compares with: the merge bases and, if there are several, their own merge bases. */
  ancestors: string[];
}

/** Fetches as much history of a base and a head as their merge needs. @throws SourceFailure */
export async function fetchMergeHistory(
  remote: RemoteRepository,
  refs: [ResolvedRef, ResolvedRef],
  omit: "content" | undefined,
): Promise<History> {
  const branch = refs[0].name;
  for (const depth of DEPTHS) {
    const [base, head] = await remote.fetchHistory(refs, depth, omit) as [FetchedCommit, FetchedCommit];
    const ancestors = await findAncestors(base.commit, head.commit, remote.git);
    if (ancestors?.length === 0) throw mergeFailure(`it has no history in common with ${branch}; correct spec.ref`);
    if (ancestors) return { base, head, ancestors };
  }
  throw mergeFailure(`it diverged from ${branch} more than ${formatNumber(DEPTHS.at(-1)!)} commits ago; rebase it`);
}

/**
 * Returns undefined if the history is too short. Finding a common ancestor is not enough: a newer one can be hidden
 * behind a commit whose parents were not fetched, and a merge with the older one has another result.
 */
async function findAncestors(one: string, other: string, git: GitOptions): Promise<string[] | undefined> {
  const shallow = await readShallowCommits(git);
  const exclusive = await readGit(["rev-list", `${one}...${other}`, "--"], git);
  if (splitLines(exclusive.text).some((commit) => shallow.has(commit))) return undefined;
  const bases = splitLines((await readGit(["merge-base", "--all", one, other], git, { codes: [0, 1] })).text);
  const ancestors = [...bases];
  for (const [index, first] of bases.entries()) {
    for (const second of bases.slice(index + 1)) {
      const older = await findAncestors(first, second, git);
      if (!older) return undefined;
      ancestors.push(...older);
    }
  }
  return ancestors;
}

async function readShallowCommits({ cwd }: GitOptions): Promise<Set<string>> {
  try {
    return new Set(splitLines(await readFile(join(cwd, "shallow"), "latin1")));
  } catch (error) {
    if ((error as { code?: string }).code === "ENOENT") return new Set();
    throw error;
  }
}

function splitLines(text: string): string[] {
  return text.split("\n").filter(Boolean);
}

/** Downloads the files that a merge may read into a partial clone, including excluded ones, which can also conflict. */
async function fetchChangedFiles(remote: RemoteRepository, ancestors: string[], tips: string[]): Promise<void> {
  const input = ancestors.flatMap((ancestor) => tips.map((tip) => `${tip} ${ancestor}\n`)).join("");
  const { text } = await readGit(["diff-tree", "--stdin", "-r", "--no-renames"], remote.git, { input });
  const blobs = new Set<string>();
  for (const [, oldMode, newMode, oldId, newId] of text.matchAll(/^:(\d+) (\d+) (\w+) (\w+) /gm)) {
    for (const [mode, id] of [[oldMode, oldId], [newMode, newId]]) {
      if (mode !== SUBMODULE && mode !== "000000") blobs.add(id!);
    }
  }
  await remote.fetchFiles([...blobs]);
}

/**
 * Returns the commit that the base's branch has after the merge.
 * @param change the head, or a child of it
 * @throws SourceFailure that names the conflicting files
 */
export async function merge(
  remote: RemoteRepository,
  { base, ancestors }: History,
  change: string,
): Promise<string> {
  if (ancestors.includes(base.commit)) return change;
  if (ancestors.includes(change)) return base.commit;
  if (remote.isPartial) await fetchChangedFiles(remote, ancestors, [base.commit, change]);
  const args = ["merge-tree", "--write-tree", "-z", "--name-only", "--no-messages", base.commit, change];
  const { code, text } = await readGit(args, remote.git, { codes: [0, 1] });
  const [tree, ...conflicts] = text.split("\0").filter(Boolean);
  if (code !== 0) {
    // A file that is in the way of a directory gets the commit as a suffix.
    const paths = conflicts.map((path) => `"${printable(path.replace(/~[0-9a-f]{40,64}$/, ""))}"`);
    const location = formatList(paths, MAX_LISTED_CONFLICTS) || "a renamed directory";
    throw mergeFailure(`it conflicts with ${base.name} in ${location}. Merge ${base.name} into it, or rebase it`);
  }
  const parents = `parent ${base.commit}\nparent ${change}`;
  const input = `tree ${tree}\n${parents}\nauthor ${COMMITTER}\ncommitter ${COMMITTER}\n\n`;
  return (await readGit(["hash-object", "-t", "commit", "-w", "--stdin"], remote.git, { input })).text;
}
