/** Adds the commits of a fetch to the stored branch. @module */
import { basename } from "node:path/posix";
import { type GitRepository, parseCommit } from "../../../shared/api/mod.ts";
import {
  type Branch,
  type BranchCommit,
  containsPath,
  listDirectories,
  loadBranch,
  storeBranch,
} from "../../../shared/hub/unaffected/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import type { FetchResult, NewCommit } from "../git/mod.ts";

type ComparedCommit = NewCommit & Pick<BranchCommit, "paths">;

/** Returns the hashes of the commits that the newest one is known to contain, starting with its own. */
export async function listKnownCommits(client: KubeClient, repository: GitRepository): Promise<string[]> {
  const branch = await loadBranch(client, repository);
  return listKnownAges(branch).map((age) => parseCommit(branch.commits[age]!.revision)!);
}

function listKnownAges(branch: Branch): number[] {
  const ages = branch.listAncestors(0);
  return ages.slice(0, ages.findIndex((age) => branch.commits[age]!.isUnlinked) + 1 || undefined);
}

/**
 * Returns the new `status.commitsRef`. A first fetch needs none, because the status describes its only commit.
 * @param paths those in which the artifact differs from the previous one, if they are known
 */
export async function recordCommits(
  client: KubeClient,
  repository: GitRepository,
  { revision, digest, commit, history }: FetchResult,
  paths: readonly string[] | undefined,
  fetchedAt: string,
): Promise<string | undefined> {
  const branch = await loadBranch(client, repository);
  if ((branch.commits[0]?.revision ?? revision) === revision) return repository.status?.commitsRef;
  const { commits = [{ revision, ...commit && { commit } }], dropped: count, earlierFiles } = history ?? {};
  const known = listKnownAges(branch);
  const dropped = new Set(known.slice(0, count ?? 0));
  // The oldest commit stands for all that came before it, so its paths are unknown.
  const undone = [...dropped].flatMap((age) => age < branch.commits.length - 1 ? branch.commits[age]!.paths : []);
  const compared = commits.every(isCompared)
    ? assignPaths(commits, paths, undone)
    : commits.map((one) => ({ ...one, paths: paths ? [...paths, ...undone] : ["."] }));
  const added = compared.map((one): BranchCommit => ({ ...one, fetchedAt, isHead: false }));
  Object.assign(added[0]!, { isHead: true, artifact: digest }, earlierFiles && { earlierFiles });
  if (count === undefined) added[0]!.isUnlinked = true;
  if (count) added.at(-1)!.skips = known[count] ?? known.at(-1)! + 1 + (branch.commits[known.at(-1)!]!.skips ?? 0);
  return await storeBranch(client, branch, added, dropped);
}

function isCompared(commit: NewCommit): commit is ComparedCommit {
  return commit.paths !== undefined;
}

/**
 * Completes the paths that git lists.
 * @param paths those in which the artifact has changed, if they are known
 * @param undone those of the dropped commits, which the oldest commit changes back
 */
function assignPaths(
  commits: readonly ComparedCommit[],
  paths: readonly string[] | undefined,
  undone: readonly string[],
): ComparedCommit[] {
  const lists = commits.map((commit, age) => age < commits.length - 1 ? commit.paths : [...commit.paths, ...undone]);
  const complete = paths ? addLinkedPaths(expandSubmodules(lists, paths), paths) : lists;
  return commits.map((commit, age) => ({ ...commit, paths: complete[age]! }));
}

/** Git lists a submodule as one path. If only one commit has changed it, the artifacts show which of its files differ. */
function expandSubmodules(lists: readonly (readonly string[])[], paths: readonly string[]): string[][] {
  const directories = new Set(paths.flatMap(listDirectories)).difference(new Set(paths));
  const isAlone = (path: string): boolean => lists.flat().filter((other) => containsPath(path, other)).length === 1;
  return lists.map((own) =>
    own.flatMap((path) =>
      directories.has(path) && isAlone(path) ? paths.filter((inner) => containsPath(path, inner)) : [path]
    )
  );
}

/** Git does not list a file under the symlinks that show it. Such a path goes to the commits with a file of its name, or else to all. */
function addLinkedPaths(lists: readonly (readonly string[])[], paths: readonly string[]): string[][] {
  const listed = new Set(lists.flat());
  const linked = paths.filter((path) => ![path, ...listDirectories(path)].some((one) => listed.has(one)));
  const names = lists.map((own) => new Set(own.map((path) => basename(path))));
  const isFrom = (age: number, name: string): boolean => names[age]!.has(name) || !names.some((own) => own.has(name));
  return lists.map((own, age) => [...own, ...linked.filter((path) => isFrom(age, basename(path)))]);
}
