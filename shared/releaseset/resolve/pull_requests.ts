/** Reads the pull requests that a ReleaseSet keeps environments for. @module */
import {
  formatPullRequestRef,
  getPullRequests,
  type GitRepository,
  hasAllLabels,
  PULL_REQUEST,
  PULL_REQUEST_COMMIT,
  PULL_REQUEST_SELECTOR,
  PULL_REQUESTS_LISTED,
  type PullRequestsStatus,
  type ReleaseSet,
} from "../../api/mod.ts";
import type { ReleaseContent } from "../../api/releaseset/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";

/** Leaves room for a prefix and the number in a DNS label. */
const MAX_SLUG_LENGTH = 50;
const SHORT_COMMIT_LENGTH = 7;

export interface PullRequestSelection {
  /** The `namespace/name` of the GitRepository. */
  source: string;
  listing: PullRequestsStatus;
  /** The labels that the set or its GitRepository requires, sorted. */
  labels: string[];
  /** Why the listing may be outdated or incomplete. What it contains was read from the Git host. */
  failure?: string | undefined;
}

export interface PullRequestItem {
  value: JsonObject;
  head: NonNullable<ReleaseContent["head"]>;
  /** The annotations of the item's Releases. */
  annotations: Record<string, string>;
}

/** Returns the last listing for the current spec, or a message if the open pull requests are not known. */
export function readListing(repository: GitRepository): PullRequestsStatus | string {
  const title = `GitRepository ${repository.metadata.name}`;
  const { pullRequests, suspend } = repository.spec;
  if (!pullRequests) return `Cannot list spec.items: ${title} lists no pull requests: set its spec.pullRequests`;
  const waiting = `Waiting for ${title} to list its pull requests`;
  if (suspend) return `${waiting}: it is suspended (spec.suspend)`;
  const failure = findListingFailure(repository);
  return getPullRequests(repository) ?? (failure ? `${waiting}: ${failure}` : waiting);
}

export function findListingFailure({ status }: Pick<GitRepository, "status">): string | undefined {
  const listed = findCondition(status?.conditions, PULL_REQUESTS_LISTED);
  return listed && listed.status !== "True" ? `${listed.reason}: ${listed.message}` : undefined;
}

export function selectPullRequests(
  { spec }: ReleaseSet,
  repository: GitRepository,
  listing: PullRequestsStatus,
): PullRequestSelection {
  const labels = new Set([...repository.spec.pullRequests?.labels ?? [], ...spec.items?.pullRequests?.labels ?? []]);
  return { source: keyOf(repository), listing, labels: [...labels].sort(), failure: findListingFailure(repository) };
}

export function toPullRequestItems({ source, listing, labels: required }: PullRequestSelection): PullRequestItem[] {
  const targetBranch = listing.target.slice(listing.target.indexOf("@") + 1);
  return listing.items.filter((item) => hasAllLabels(item, required)).map(({ number, commit, branch, labels }) => ({
    value: {
      name: String(number),
      number,
      commit,
      shortCommit: commit.slice(0, SHORT_COMMIT_LENGTH),
      branch,
      branchSlug: toSlug(branch) || `pr-${number}`,
      targetBranch,
      targetBranchSlug: toSlug(targetBranch),
      labels,
    },
    head: { repository: source, number, commit },
    annotations: {
      [PULL_REQUEST]: formatPullRequestRef({ source, number, target: listing.target }),
      [PULL_REQUEST_COMMIT]: commit,
      [PULL_REQUEST_SELECTOR]: JSON.stringify(required),
    },
  }));
}

function toSlug(text: string): string {
  return (text.toLowerCase().match(/[a-z0-9]+/g) ?? []).join("-").slice(0, MAX_SLUG_LENGTH).replace(/-$/, "");
}
