/** Finds evidence that a Release has run a commit, where its conditions do not name that commit. @module */
import { getPullRequestRef, parseCommit, type Release, RELEASE_SET, type ReleaseSet } from "../../shared/api/mod.ts";
import {
  type BranchCommit,
  type BranchInput,
  type BranchLookup,
  deploysCommits,
  groupBranchInputs,
  hasItemsInBranch,
  listBranchSuppliers,
} from "../../shared/release/supply/mod.ts";
import { hasReadInputs } from "../../shared/releaseset/order/mod.ts";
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
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { isIgnored } from "../../shared/cluster/health/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import {
  addEqualRevisions,
  carryRevisions,
  hasRecordedCommits,
  NO_REGISTRIES,
} from "../../shared/hub/unaffected/mod.ts";

export interface FamilyLookup extends BranchLookup {
  /** Returns the Releases that a parent applies in any namespace, and those of its sets. */
  listChildren(parent: Release): Release[];
}

/** Returns the Releases below these, without themselves. */
export function listDescendants(hub: FamilyLookup, releases: readonly Release[]): Release[] {
  const family = new Map(releases.map((release) => [keyOf(release), release]));
  for (const parent of family.values().filter(({ spec }) => spec.hub)) {
    for (const child of hub.listChildren(parent).filter((one) => deploysCommits(one) && !getPullRequestRef(one))) {
      family.getOrInsertComputed(keyOf(child), () => carryRevisions(hub, child));
    }
  }
  return [...family.values()].slice(releases.length);
}

/** Whether the descendants of the Releases keep the commit from succeeding. */
export function awaitsChildren(
  hub: BranchLookup,
  releases: readonly Release[],
  descendants: readonly Release[],
  commit: BranchCommit,
): boolean {
  return releases.some(({ status }) => status?.healthSummary?.undeployed) ||
    descendants.some((child) => awaitsChild(hub, child, commit));
}

/** Whether a commit that is no longer the newest has succeeded in the Release, as `convoy wait` decides that. */
export function hasSucceededWith(
  hub: BranchLookup,
  release: Release,
  commit: BranchCommit,
): boolean {
  if (readReleaseState(release).holds.includes("Stopped")) return false;
  const set = hub.findSet(release);
  if (release.metadata.labels?.[RELEASE_SET] !== undefined && !isSetDone(release, set)) return false;
  if (!set || set.spec.strategy.commits === "Follow") return hasRunCommit(hub, release, commit);
  return listRead(hub, release, commit).flat().every(({ kind }) => kind !== "Generator") &&
    hasSetCommit(hub, release, commit) &&
    readSelectedProgress(release).state === "Succeeded";
}

/** A parent learns of its children only through their health, which says nothing about a commit that they have yet to try. */
function awaitsChild(hub: BranchLookup, child: Release, commit: BranchCommit): boolean {
  const { repository, sha } = commit;
  const set = hub.findSet(child);
  const inputs = listRead(hub, child, commit).flat();
  if (inputs.length === 0 && isIgnored({ metadata: (set ?? child).metadata } as unknown as JsonObject)) return false;
  const isPinnedBySet = set !== undefined && set.spec.strategy.commits !== "Follow";
  if (isPinnedBySet && !(hasSetCommit(hub, child, commit) && hasFinished(set))) return true;
  const isHeld = !followsSource(readReleaseState(child)) || new DesignedWaits().find(child) === "Held";
  if (!isHeld && isReachedBySet(child)) {
    return isPinnedBySet ? readSelectedProgress(child).state !== "Succeeded" : !hasRunCommit(hub, child, commit);
  }
  const isReplaced = !isPinnedBySet && parseCommit(repository.status?.artifact?.revision) !== sha;
  const parent = hub.releases.get(getOwner(set ?? child)?.release ?? "");
  const managers = [parent ?? [], listBranchSuppliers(hub, child, repository)].flat();
  const release = isReplaced ? addEqualRevisions(hub, child) : child;
  return findUnsuccessfulAttempt(release, inputs, { revision: sha, source: repository, isReplaced, managers }) !==
    undefined;
}

/** Whether a parent has applied the commit's objects, and still has them. */
export function hasObjects(hub: BranchLookup, stored: Release, commit: BranchCommit): boolean {
  const manager = carryRevisions(hub, stored);
  const isApplied = readReleaseState(manager).conditions.Applied.current?.status === "True" &&
    listRead(hub, manager, commit).every((group) => group.some(({ applied }) => parseCommit(applied) === commit.sha));
  return isApplied || hasSucceededWith(hub, manager, commit);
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

/** Whether the newest revision of the Release's set has the content of the commit. */
export function hasSetCommit(hub: BranchLookup, member: Release, commit: BranchCommit): boolean {
  const { repository, sha } = commit;
  const set = hub.findSet(member)!;
  const { sources = [], itemsRevision, revision: newest } = set.status ?? {};
  const readsFiles = listRead(hub, member, commit).length > 0;
  if (!readsFiles && !hasItemsInBranch(hub, set, repository)) {
    return hasReadInputs({ repositories: hub.repositories, registries: NO_REGISTRIES }, set);
  }
  const read = readsFiles ? sources.map(({ revision }) => revision) : [itemsRevision];
  return read.some((revision) => parseCommit(revision) === sha) ||
    (newest !== undefined && findRevisions(set, sha)[0]?.revision === newest);
}

function listRead(hub: BranchLookup, release: Release, { repository, sha }: BranchCommit): BranchInput[][] {
  return groupBranchInputs(hub, release, repository, sha);
}

function hasRunCommit(hub: BranchLookup, stored: Release, commit: BranchCommit): boolean {
  const { sha } = commit;
  const groups = listRead(hub, stored, commit);
  // The commit reaches such a Release through others, which must still have its objects.
  if (groups.length === 0) {
    return readSelectedProgress(stored).state === "Succeeded" && hasRecordedCommits(hub.repositories, stored);
  }
  // The history of a Release does not name the revisions of its generators.
  const inputs = groups.flatMap((group) => group.find(({ kind }) => kind !== "Generator") ?? group);
  const release = inputs.every(({ selected }) => parseCommit(selected) === sha)
    ? stored
    : addEqualRevisions(hub, stored);
  const results = inputs.map((input) => readProgress(release, input, sha));
  // A later commit may have repaired the child of a parent that is not selected, which the status does not cover.
  const isLate = inputs.some(({ followed }, index) => {
    const { revision, lastUpdateTime = "" } = followed.status?.artifact ?? {};
    return parseCommit(revision) !== sha &&
      Date.parse(results[index]!.rollout?.finishedAt ?? "") > Date.parse(lastUpdateTime);
  });
  return hasSucceededOnce(release, results) && !(release.spec.hub && isLate);
}
