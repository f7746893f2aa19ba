/** Adds the commits of a fetch to the stored branch. @module */
import { basename } from "node:path/posix";
import type { GitRepository } from "../../../shared/api/mod.ts";
import { listDirectories, loadBranch, storeBranch } from "../../../shared/hub/unaffected/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import type { FetchResult, NewCommit } from "../git/mod.ts";

/**
 * Returns the new `status.commitsRef`. A first fetch needs none, because the status describes its only commit.
 * @param paths those in which the artifact differs from the previous one, if they are known
 */
export async function recordCommits(
  client: KubeClient,
  repository: GitRepository,
  { revision, commit, commits }: FetchResult,
  paths: readonly string[] | undefined,
  fetchedAt: string,
): Promise<string | undefined> {
  const branch = await loadBranch(client, repository);
  if ((branch.commits[0]?.revision ?? revision) === revision) return repository.status?.commitsRef;
  const added = commits
    ? addLinkedPaths(commits, paths ?? [])
    : [{ revision, ...commit && { commit }, paths: paths ?? ["."] }];
  return await storeBranch(client, branch, added.map((one, age) => ({ ...one, fetchedAt, isHead: age === 0 })));
}

/** Git does not list a file under the symlinks that show it. Such a path goes to the commits with a file of its name, or else to all. */
function addLinkedPaths(commits: readonly NewCommit[], paths: readonly string[]): NewCommit[] {
  const listed = new Set(commits.flatMap((commit) => commit.paths));
  const linked = paths.filter((path) => ![path, ...listDirectories(path)].some((one) => listed.has(one)));
  const names = commits.map((commit) => new Set(commit.paths.map((path) => basename(path))));
  const isFrom = (age: number, name: string): boolean => names[age]!.has(name) || !names.some((own) => own.has(name));
  return commits.map((commit, age) => ({
    ...commit,
    paths: [...commit.paths, ...linked.filter((path) => isFrom(age, basename(path)))],
  }));
}
