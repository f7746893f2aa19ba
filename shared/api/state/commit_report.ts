/** Where a commit is, as the API server reports it to `convoy status --revision` and to the web UI. @module */
import { formatNames } from "../../base/format/mod.ts";
import { MIN_HASH_LENGTH } from "../queries/revision.ts";
import type { SetCommand } from "./sets/set_commands.ts";

export interface CommitInfo {
  sha: string;
  subject?: string | undefined;
  author?: string | undefined;
  /** For a merge, the number of the parent that is on the branch. */
  mainline?: number | undefined;
}

/** The commits that an approval or a rollback adds or removes, newest first. */
export interface CommitRange {
  commits: CommitInfo[];
  omitted: number;
  /** Whether the application goes back, and loses them. */
  isUndone: boolean;
}

export const PLACEMENTS = {
  Deployed: "deployed",
  RollingOut: "rolling out",
  Waiting: "not deployed",
  Failed: "failed",
  RolledBack: "rolled back",
  RollingBack: "rolling back",
  /** The rollback has failed, so the cluster may run parts of both versions. */
  RollbackFailed: "rollback failed",
  /** The cluster was returned to earlier manifests, and Convoy 0.5.0 did not record which commit they came from. */
  Unknown: "unknown",
  /** A later commit has returned the cluster to what it had before this one. */
  Reverted: "reverted",
  /** The cluster needs no rollout for the commit. */
  Unchanged: "unchanged",
  Stopped: "stopped",
  /** Another tool deploys the application. */
  Observed: "observed, not deployed by Convoy",
} as const;
export type Placement = keyof typeof PLACEMENTS;

/** Clusters of one step with the same result. */
export interface CommitClusters {
  step?: number | undefined;
  stepName?: string | undefined;
  /** The first ten of `count`. */
  names: string[];
  count: number;
  state: Placement;
  /**
   * When the clusters reached `state`. For `Deployed`, this is when the commit arrived, even if a later commit has
   * followed.
   */
  since?: string | undefined;
  /** The later commit to the application that they run, which includes this one. For `Reverted`, it is the revert. */
  laterCommit?: CommitInfo | undefined;
  /** If `state` is `Deployed`, when the clusters got `laterCommit`. Unset if that commit needed no rollout on them. */
  laterSince?: string | undefined;
  /** The chart and the images that they have now. */
  version: string;
  /** Whether a rollback to a version without this commit is requested, but has not started on these clusters. */
  awaitsRollback?: boolean | undefined;
  /**
   * Whether these clusters are not expected to get the commit, because their Releases are retired, are being deleted or
   * only observe.
   */
  isExempt?: boolean | undefined;
  /** Why one of them is failing now. */
  problem?: string | undefined;
}

export interface CommitApplication {
  kind: "Release" | "ReleaseSet";
  namespace: string;
  name: string;
  /** For a Release converted from Argo CD or Flux, its name in that tool and its Cluster, as in `shop.web on prod`. */
  title?: string | undefined;
  state: Exclude<Placement, "Stopped"> | "Superseded" | "Removed";
  /** What the commit waits for, or why it has failed. */
  message: string;
  /** The step that the message is about. */
  step?: number | undefined;
  next?: SetCommand | undefined;
  /** The rollback that removes the commit from the last step that has it, unless later commits have followed. */
  undo?: SetCommand & { step?: number } | undefined;
  clusters: CommitClusters[];
}

export interface CommitReport extends CommitInfo {
  /** A GitRepository that has the commit. */
  repository?: { namespace: string; name: string } | undefined;
  /** The later commit on the branch that reverts this commit, whether or not it is deployed yet. */
  revertedBy?: CommitInfo | undefined;
  /** The most urgent first. */
  applications: CommitApplication[];
  omitted: number;
  /** Whether the user may not read some of the branch's applications. */
  isPartial: boolean;
  /** The other followed branches of the repository whose applications read a path that it changes. */
  otherBranches?: OtherBranch[] | undefined;
}

export interface MergeInfo {
  branch: string;
  /** The first commit of the branch that contains the one in question, if it has one. */
  commit?: CommitInfo | undefined;
}

export interface OtherBranch extends MergeInfo {
  /** The first ten of `count` applications. */
  names: string[];
  /** Maps an entry of `names` to its name in Argo CD or Flux and its Cluster, as in `shop.web on prod`. */
  titles?: Record<string, string> | undefined;
  count: number;
}

export interface KnownBranch {
  /** The namespace and name of the GitRepository. */
  repository: string;
  /** It is undefined for a tag or a fixed commit. */
  branch?: string | undefined;
  /** The oldest commit that Convoy knows. */
  since: CommitInfo;
}

/** It has the report, or else what is known of the branches. */
export interface CommitAnswer {
  report?: CommitReport | null;
  branches?: KnownBranch[];
}

export function describeOtherBranch({ branch, names, titles = {}, count, commit }: OtherBranch): string {
  const shown = names.map((name) => Object.hasOwn(titles, name) ? titles[name]! : name);
  const subject = `Branch ${branch} (${formatNames(shown, 3, count)})`;
  return commit
    ? `${subject} got it with ${describeCommit(commit)}.`
    : `${subject} does not have it: Convoy has recorded no merge that includes this commit.`;
}

export function describeKnownBranch({ repository, branch, since }: KnownBranch): string {
  return `Convoy knows ${branch ? `${branch} of ` : ""}GitRepository ${repository} since ${describeCommit(since)}.`;
}

/** Returns a text such as `4f2a9c1 "Fix the cart" by renovate`. */
export function describeCommit({ sha, subject, author }: CommitInfo): string {
  return [sha.slice(0, MIN_HASH_LENGTH), subject && `"${subject}"`, author && `by ${author}`].filter(Boolean).join(" ");
}

/** A later commit may have undone the change in a way that Convoy does not recognize, so only the newest one is "deployed". */
export function describePlacement(
  { state, laterCommit, awaitsRollback }: Pick<CommitClusters, "state" | "laterCommit" | "awaitsRollback">,
): string {
  const text = state === "Deployed" && laterCommit
    ? `included in ${describeCommit({ sha: laterCommit.sha })}`
    : PLACEMENTS[state];
  return awaitsRollback ? `${text} (rollback waits)` : text;
}

/**
 * Returns the times to show next to the text of {@link describePlacement}. If the clusters now run a later commit,
 * `since` is when the later commit arrived, and `firstDeployedAt` is when the reported commit arrived.
 */
export function readPlacementTimes(
  { state, laterCommit, since, laterSince }: CommitClusters,
): { since: string | undefined; firstDeployedAt?: string | undefined } {
  if (state !== "Deployed" || !laterCommit) return { since };
  return { since: laterSince, firstDeployedAt: since === laterSince ? undefined : since };
}

export function formatRevert({ sha, mainline }: CommitInfo): string {
  return `git revert ${mainline ? `-m ${mainline} ` : ""}${describeCommit({ sha })}`;
}

export function describeCommits({ commits, omitted }: CommitRange): string[] {
  return [...commits.map(describeCommit), ...omitted > 0 ? [`and ${omitted} more`] : []];
}

/** Whether a user may want to undo the commit in an application where no rollback does just that. */
export function needsRevert({ applications, revertedBy }: CommitReport): boolean {
  return !revertedBy &&
    applications.some(({ state, undo, clusters }) =>
      !undo && ["Deployed", "Removed", "Waiting", "Failed"].includes(state) &&
      !clusters.some(({ state }) => state === "Reverted")
    );
}
