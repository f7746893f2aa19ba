/**
 * How controllers read the pull requests of a GitRepository.
 *
 * Absence from a listing proves nothing. A Release names its pull request in an annotation, the `gitrepository` role reads
 * that pull request, and only the result of that read allows a removal.
 *
 * @module
 */
import type { KubeObject } from "../../kube/client/mod.ts";
import type { PullRequestsStatus, RemovedPullRequest } from "../kinds/pull_requests.ts";
import type { GitRepository } from "../kinds/types.ts";

/** Condition of a GitRepository with `spec.pullRequests`. It does not affect Ready. */
export const PULL_REQUESTS_LISTED = "PullRequestsListed";

/** Annotation of a Release that belongs to the environment of a pull request. */
export const PULL_REQUEST = "convoy.kumodo.io/pull-request";

export interface PullRequestRef {
  /** The `namespace/name` of the GitRepository that lists it. */
  source: string;
  number: number;
  /** The value of `status.pullRequests.target`. The number means nothing in another repository. */
  target: string;
}

/** Returns the value of the {@link PULL_REQUEST} annotation. */
export function formatPullRequestRef({ source, number, target }: PullRequestRef): string {
  return `${source}#${number} ${target}`;
}

export function getPullRequestRef({ metadata }: Pick<KubeObject, "metadata">): PullRequestRef | undefined {
  const match = /^([^#]+)#([1-9]\d{0,14}) (.+)$/.exec(metadata.annotations?.[PULL_REQUEST] ?? "");
  return match ? { source: match[1]!, number: Number(match[2]), target: match[3]! } : undefined;
}

/** Returns the last listing for the current spec. Undefined means unknown, not that no pull request is open. */
export function getPullRequests(repository: GitRepository | undefined): PullRequestsStatus | undefined {
  if (!repository?.spec.pullRequests || repository.metadata.deletionTimestamp) return undefined;
  const listing = repository.status?.pullRequests;
  return listing?.observedGeneration === repository.metadata.generation ? listing : undefined;
}

/**
 * Returns why the environment of a pull request may be removed, or undefined without such evidence.
 * @param labels the labels that the environment requires
 */
export function findRemovalReason(
  listing: PullRequestsStatus | undefined,
  { number, target }: PullRequestRef,
  labels: readonly string[] = [],
): RemovedPullRequest["reason"] | undefined {
  if (listing?.target !== target) return undefined;
  const open = listing.items.find((item) => item.number === number);
  if (open) return hasAllLabels(open, labels) ? undefined : "Unlabeled";
  return listing.removed?.find((item) => item.number === number)?.reason;
}

export function hasAllLabels(pullRequest: { labels: readonly string[] }, labels: readonly string[] = []): boolean {
  return labels.every((label) => pullRequest.labels.includes(label));
}
