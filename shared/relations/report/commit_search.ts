/** Finds recent commits by their hash, author or subject. @module */
import { GIT_REPOSITORIES, type GitRepository, ORIGINAL_REPOSITORY_ANNOTATION, parseCommit } from "../../api/mod.ts";
import type { CommitInfo } from "../../api/state/mod.ts";
import { type Branch, loadBranch } from "../../hub/unaffected/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { findBranch, type RevisionQuery } from "../queries.ts";
import { StoredHub } from "../stored_view.ts";
import type { Application } from "../view.ts";
import { isGranted, toCommitInfo } from "./commit_range.ts";

const MAX_FOUND = 10;

export interface CommitSearch extends Omit<RevisionQuery, "revision"> {
  /**
   * The words to search for. Each must occur in the commit's author or subject, or be a prefix of its hash with at
   * least 4 characters.
   */
  text: string;
  mayRead(repository: GitRepository): Promise<unknown>;
}

/**
 * Returns the matching commits, newest first. It searches the Git branch that the given Release or ReleaseSet deploys,
 * and the branches of all GitRepositories that the user may read.
 */
export async function searchCommits(
  client: KubeClient,
  application: Application,
  { text, mayRead, clock, signal }: CommitSearch,
): Promise<CommitInfo[]> {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const found = new Map<string, CommitInfo & { fetchedAt: string }>();
  function search(branch: Branch): void {
    const ages = branch.commits.keys().filter((age) => {
      const { revision, commit, isDropped } = branch.commits[age]!;
      const described = `${commit?.author ?? ""} ${commit?.subject ?? ""}`.toLowerCase();
      const sha = !isDropped && parseCommit(revision);
      return sha && words.every((word) => described.includes(word) || (word.length >= 4 && sha.startsWith(word)));
    });
    for (const age of ages.take(MAX_FOUND)) {
      const info = toCommitInfo(branch, age);
      found.getOrInsert(info.sha, { ...info, fetchedAt: branch.commits[age]!.fetchedAt });
    }
  }
  const namespace = application.metadata.namespace!;
  const hub = new StoredHub(client, namespace, signal);
  await hub.loadManagers(application);
  const own = await findBranch(hub.toView(), application);
  if (own && await isGranted(client, namespace, own)) search(own);
  for (const repository of (await client.list<GitRepository>(GIT_REPOSITORIES, { signal })).items) {
    // Snapshots, which are the copies of a GitRepository that ReleaseSets make, have no commits of their own.
    if (repository.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] || !await mayRead(repository)) continue;
    await clock.awaitTimeSlice?.();
    signal.throwIfAborted();
    search(await loadBranch(client, repository));
  }
  return [...found.values()].sort((a, b) => b.fetchedAt.localeCompare(a.fetchedAt)).slice(0, MAX_FOUND)
    .map(({ fetchedAt: _, ...info }) => info);
}
