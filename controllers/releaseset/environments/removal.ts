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
} from "../../../shared/api/mod.ts";
import { activePin, readFreeze } from "../../../shared/api/state/mod.ts";
import { findMissedProtection } from "../removal/protections.ts";
import { type ItemRemovalPlan, summarizeWaits, type Wait } from "../removal/removed_items.ts";
import type { CurrentInputs } from "../revisions/current_inputs.ts";

type FindCluster = (release: Release) => Cluster | undefined;

/** Whether a Release that the set no longer selects may be deleted without `maxDelete` and `deletionDelay`. */
export function hasEnded(
  set: ReleaseSet,
  { pullRequests, resolved }: Pick<CurrentInputs, "pullRequests" | "resolved">,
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
  { pullRequests }: Pick<CurrentInputs, "pullRequests">,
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

/** Selects the ended Releases that no hold applies to. Each is decided by itself. */
export function planEndedRemoval(
  { spec }: ReleaseSet,
  ended: readonly Release[],
  { findCluster, now, isWindowOpen }: { findCluster: FindCluster; now: number; isWindowOpen: boolean },
): { releases: Release[]; pending: ItemRemovalPlan["pending"] } {
  const releases: Release[] = [];
  const waits: Wait[] = [];
  for (const release of ended.filter(({ metadata }) => !metadata.deletionTimestamp)) {
    const cluster = findCluster(release);
    const wait = (reason: Wait["reason"], cause: string): void =>
      void waits.push({ reason, message: `The deletion of ${release.metadata.name} waits ${cause}` });
    if (release.spec.suspend || activePin(release, now)) {
      wait("ReleaseHeld", "because it is suspended or pinned: resume or unpin it");
    } else if (spec.suspend) wait("DeletionPaused", "while the set is suspended");
    else if (!isWindowOpen) wait("DeletionPaused", "for a window in spec.strategy.windows");
    else if (cluster && (cluster.spec.suspend || readFreeze(cluster, now))) {
      wait("DeletionPaused", `while Cluster ${cluster.metadata.name} is frozen or suspended`);
    } else releases.push(release);
  }
  return { releases, pending: summarizeWaits(waits) };
}
