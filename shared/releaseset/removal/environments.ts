/**
 * Removes the Releases of pull requests that have ended. Only a read of the pull request shows that. A Release that
 * leaves the set in any other way is unmatched, and passes the guards in `../removal`.
 * @module
 */
import {
  type Cluster,
  findRemovalReason,
  getPullRequestRef,
  PULL_REQUEST_SELECTOR,
  type Release,
  type ReleaseSet,
  SET_REVISION,
} from "../../api/mod.ts";
import { findMissedProtection } from "./protections.ts";
import type { PullRequestSelection, ResolvedReleaseSet } from "../resolve/mod.ts";

interface SetInputs {
  resolved: ResolvedReleaseSet;
  pullRequests?: PullRequestSelection | undefined;
}

export type FindCluster = (release: Release) => Cluster | undefined;

/** Whether a Release that the set no longer selects may be deleted without `maxDelete` and `deletionDelay`. */
export function hasEnvironmentEnded(
  set: ReleaseSet,
  { pullRequests, resolved }: SetInputs,
  release: Release,
  findCluster: FindCluster,
): boolean {
  const { annotations, deletionTimestamp } = release.metadata;
  const ref = getPullRequestRef(release);
  if (!pullRequests || !ref || set.spec.onUnmatch !== "Delete" || !annotations?.[SET_REVISION]) return false;
  const reason = findRemovalReason(pullRequests.listing, ref, pullRequests.labels);
  // After an edit of the required labels, a missing label does not show that a user has removed it.
  const hasSameSelector = annotations[PULL_REQUEST_SELECTOR] === JSON.stringify(pullRequests.labels);
  if (!reason || (reason === "Unlabeled" && !hasSameSelector)) return false;
  if (deletionTimestamp) return true;
  return !mayBeFromBackup(set, release) && !findMissedProtection(resolved, release, findCluster(release));
}

/** A user may have protected the Release after the backup was taken. */
function mayBeFromBackup({ status }: ReleaseSet, { metadata }: Release): boolean {
  const { afterRestore = false, releases = [], count = 0 } = status?.unmatched ?? {};
  return status?.restoreRevision !== undefined ||
    (afterRestore && (releases.includes(metadata.name) || count > releases.length));
}

/** Returns why the deletion of unmatched Releases needs an approval, if the state of a pull request is unknown. */
export function describeUnconfirmed(
  { pullRequests }: Pick<SetInputs, "pullRequests">,
  unmatched: readonly Release[],
): string | undefined {
  if (!pullRequests) return undefined;
  const { source, listing: { target, items, removed = [] } } = pullRequests;
  const known = new Set([...items, ...removed].map(({ number }) => number));
  const unknown = unmatched.find((release) => {
    const ref = getPullRequestRef(release);
    return ref && !release.metadata.deletionTimestamp && !(ref.target === target && known.has(ref.number));
  });
  return unknown &&
    `GitRepository ${source} has not confirmed that the pull request of ${unknown.metadata.name} has ended`;
}
