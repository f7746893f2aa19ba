/** Finds evidence that a Release has run a commit, where its conditions do not name that commit. @module */
import { parseCommit, type Release, RELEASE_SET, type ReleaseSet } from "../../shared/api/mod.ts";
import {
  activePin,
  DesignedWaits,
  findRevisions,
  findUnsuccessfulAttempt,
  followsSource,
  getRolloutCondition,
  hasSucceededOnce,
  isCurrent,
  isReachedBySet,
  readProgress,
  readReleaseState,
  readSelectedProgress,
} from "../../shared/api/state/mod.ts";
import { addEqualRevisions } from "../../shared/hub/unaffected/mod.ts";
import type { BranchInput, BranchLookup } from "./branch_inputs.ts";

type Groups = readonly BranchInput[][];

/** Whether a commit that is no longer the newest has succeeded in the Release, as `convoy wait` decides that. */
export function hasSucceededWith(hub: BranchLookup, release: Release, groups: Groups, sha: string): boolean {
  if (readReleaseState(release).holds.includes("Stopped")) return false;
  const set = hub.findSet(release);
  if (release.metadata.labels?.[RELEASE_SET] !== undefined && !isSetDone(release, set)) return false;
  if (!set || set.spec.strategy.commits === "Follow") return hasRunCommit(hub, release, groups, sha);
  return groups.flat().every(({ kind }) => kind !== "Generator") && hasCommit(set, sha) &&
    readSelectedProgress(release).state === "Succeeded";
}

/** A parent learns of its children only through their health, which says nothing about a commit that they have yet to try. */
export function awaitsChild(hub: BranchLookup, child: Release, groups: Groups, sha: string): boolean {
  if (findUnsuccessfulAttempt(child, sha)) return true;
  const set = hub.findSet(child);
  if (set && set.spec.strategy.commits !== "Follow") return !hasCommit(set, sha) || !hasFinished(set);
  const isHeld = !followsSource(readReleaseState(child)) || new DesignedWaits().find(child) === "Held";
  return !isHeld && isReachedBySet(child) && !hasRunCommit(hub, child, groups, sha);
}

/** Whether the set has rolled its newest revision out to every Release, including this one. */
export function isSetDone(release: Release, set: ReleaseSet | undefined): boolean {
  const { clusters, unmatched } = set?.status ?? {};
  return clusters !== undefined && clusters.updated === clusters.total && (!unmatched || keepsUnmatched(set!)) &&
    hasFinished(set!) && !activePin(release) && !release.spec.suspend;
}

export function keepsUnmatched(set: ReleaseSet): boolean {
  const { spec: { onUnmatch, strategy }, status } = set;
  return onUnmatch === "Keep" && strategy.commits !== "Follow" && isCurrent(status, set) &&
    status?.unmatched !== undefined && status.unmatched.count === status.unmatched.releases.length;
}

function hasFinished(set: ReleaseSet): boolean {
  return isCurrent(set.status, set) && getRolloutCondition(set)?.status === "True";
}

/** Whether the set's newest revision has the content of the commit. */
function hasCommit(set: ReleaseSet, sha: string): boolean {
  const { sources = [], revision: newest } = set.status ?? {};
  return sources.some(({ revision }) => parseCommit(revision) === sha) ||
    (newest !== undefined && findRevisions(set, sha)[0]?.revision === newest);
}

function hasRunCommit(hub: BranchLookup, stored: Release, groups: Groups, sha: string): boolean {
  // The history of a Release does not name the revisions of its generators.
  const inputs = groups.flatMap((group) => group.find(({ kind }) => kind !== "Generator") ?? group);
  const release = inputs.every(({ selected }) => parseCommit(selected) === sha)
    ? stored
    : addEqualRevisions(hub, stored);
  const results = inputs.map((input) => readProgress(release, input, sha));
  // A later commit may have repaired a parent's child in another namespace, which the status does not cover.
  const isLate = inputs.some(({ followed }, index) => {
    const { revision, lastUpdateTime = "" } = followed.status?.artifact ?? {};
    return parseCommit(revision) !== sha &&
      Date.parse(results[index]!.rollout?.finishedAt ?? "") > Date.parse(lastUpdateTime);
  });
  return hasSucceededOnce(release, results) && !(release.spec.hub && isLate);
}
