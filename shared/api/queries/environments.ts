/** An environment is the Releases that ReleaseSets keep for one pull request. They run code that is not reviewed. @module */
import type { KubeObject } from "../../kube/client/mod.ts";
import type { ReleaseSet } from "../kinds/types.ts";
import { getPullRequestRef } from "./pull_requests.ts";
import { matchesRevision } from "./revision.ts";

/** Release annotation with the head commit for which the set has written the spec. */
export const PULL_REQUEST_COMMIT = "convoy.kumodo.io/pull-request-commit";
/** Release annotation with a JSON list of the labels that its pull request needed when the set last wrote it. */
export const PULL_REQUEST_SELECTOR = "convoy.kumodo.io/pull-request-selector";

type Annotated = Pick<KubeObject, "metadata">;

/** Identifies the pull request of a Release, whichever GitRepository lists it. */
export function getEnvironment(release: Annotated): string | undefined {
  const ref = getPullRequestRef(release);
  return ref && `${ref.target}#${ref.number}`;
}

export function getHeadCommit({ metadata }: Annotated): string | undefined {
  return metadata.annotations?.[PULL_REQUEST_COMMIT];
}

/** Whether a user's text names the head commit for which the Release's spec was written. */
export function isHeadCommit(release: Annotated, text: string): boolean {
  const commit = getHeadCommit(release);
  return commit !== undefined && matchesRevision(toCommitRevision(commit), text);
}

/** Returns the revision that a GitRepository reports if it is fixed at the commit. */
export function toCommitRevision(commit: string): string {
  return `${commit.length === 64 ? "sha256" : "sha1"}:${commit}`;
}

/** Whether `other` belongs to a pull request that `release` does not, so that it must not delay `release`. */
export function isInOtherEnvironment(other: Annotated, release: Annotated): boolean {
  const environment = getEnvironment(other);
  return environment !== undefined && environment !== getEnvironment(release);
}

/** Returns the GitRepository that the items of a set come from. */
export function getItemsRepository(
  { spec: { items } }: Pick<ReleaseSet, "spec">,
): { repository: string; namespace?: string | undefined } | undefined {
  return items?.git ?? items?.pullRequests;
}
