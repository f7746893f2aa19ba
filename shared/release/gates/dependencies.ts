/** `spec.dependsOn` orders the rollout and the deletion of named Releases of one namespace. @module */
import { FINALIZER, listGenerators, type Release } from "../../api/mod.ts";
import { findMilestone } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { type Informer, keyOf } from "../../kube/client/mod.ts";
import { getWave } from "../../hub/mod.ts";
import {
  Blocked,
  dependencyKey,
  isPassive,
  releasesDependingOn,
  releasesOfTenant,
  releasesReadingFrom,
  SLOW_POLL_MS,
} from "../common/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import type { DescribeUnready } from "./cluster_wave.ts";

/** Limits the length of a cycle's path in a message. */
const MAX_PATH = 20;

type Dependency = NonNullable<Release["spec"]["dependsOn"]>[number];

/** One Release on a path of waits, and how the one before it waits for it. */
interface Link {
  release: Release;
  isLowerWave: boolean;
  isGenerator?: boolean;
  previous?: Link | undefined;
}

/** Returns `Blocked` while a dependency is missing or not ready. */
export function checkDependencies(
  releases: Informer<Release>,
  release: Release,
  describeUnready: DescribeUnready,
): Blocked | undefined {
  const unmet = (release.spec.dependsOn ?? []).flatMap((dependency) => {
    const other = releases.get(dependencyKey(release, dependency.name));
    const reason = describeUnmet(release, other, dependency, describeUnready);
    return reason ? [`${dependency.name} (${reason}${describeInvertedWaves(release, other)})`] : [];
  });
  if (unmet.length === 0) return undefined;
  return new Blocked("WaitingForDependency", `spec.dependsOn waits for ${formatList(unmet)}`, SLOW_POLL_MS);
}

function describeUnmet(
  release: Release,
  other: Release | undefined,
  { until }: Dependency,
  describeUnready: DescribeUnready,
): string | undefined {
  if (!other) return "not found in this namespace; create it or remove it from spec.dependsOn";
  if (other.metadata.deletionTimestamp) return "it is being deleted";
  const milestone = findMilestone(release, other, until);
  return milestone && describeUnready(other, milestone);
}

/**
 * Returns a hint if both Releases have the same parent, which applies the dependency in a later wave. That can
 * deadlock: the parent updates the dependency only once this Release is healthy, but this Release waits for it.
 */
function describeInvertedWaves(release: Release, other: Release | undefined): string {
  const parent = getOwner(release)?.release;
  if (!other || !parent || getOwner(other)?.release !== parent) return "";
  return getWave(other) > getWave(release)
    ? `; Release ${parent} applies the dependency only after this Release is healthy, so move it to the same wave as this Release or an earlier one`
    : "";
}

/** Returns the dependencies whose health a rollout relies on. */
export function listHealthDependencies(releases: Informer<Release>, release: Release): Release[] {
  return (release.spec.dependsOn ?? []).flatMap(({ name, until }) => {
    const other = releases.get(dependencyKey(release, name));
    const milestone = other && findMilestone(release, other, until);
    return milestone && (milestone !== "Applied" || other.spec.observeOnly && !other.spec.convertedFrom) ? [other] : [];
  });
}

/** Returns `Blocked` if the Release waits for itself, through dependencies, cluster waves and generated values. */
export function checkCycle(releases: Informer<Release>, release: Release): Blocked | undefined {
  const { dependsOn = [], clusterWave } = release.spec;
  if (dependsOn.length === 0 && (clusterWave === 0 || releasesReadingFrom(releases, release).length === 0)) {
    return undefined;
  }
  const parent = dependsOn.find(({ name, until }) =>
    until !== "Applied" && isManagedBy(release, releases.get(dependencyKey(release, name)))
  );
  if (parent) {
    const message =
      `spec.dependsOn waits for the health of ${parent.name}, which manages this Release and in turn waits for ` +
      "this Release to be healthy. Remove that entry, or set until: Applied";
    return new Blocked("DependencyCycle", message, SLOW_POLL_MS);
  }
  const path = findWaitPath(releases, release, release, (other) => !isPassive(other));
  if (!path) return undefined;
  const names = path.map(({ release: { metadata, spec }, isLowerWave, isGenerator }) =>
    metadata.name + (isLowerWave ? ` (in the lower cluster wave ${spec.clusterWave})` : "") +
    (isGenerator ? " (through generatedBy)" : "")
  );
  if (names.length > MAX_PATH) names.splice(MAX_PATH - 2, names.length - MAX_PATH + 1, "...");
  const fix = path.some((link) => link.isLowerWave) ? ", or change spec.clusterWave" : "";
  return new Blocked(
    "DependencyCycle",
    `These Releases wait for each other: ${names.join(" -> ")}. Remove an entry from spec.dependsOn${fix}`,
    SLOW_POLL_MS,
  );
}

function isManagedBy(release: Release, other: Release | undefined): boolean {
  return other !== undefined && !isPassive(other) && getOwner(release)?.release === keyOf(other) &&
    keyOf(other) !== keyOf(release);
}

/** Returns the dependents that are also being deleted. They are finalized first, unless that wait would be a cycle. */
export function findTerminatingDependents(releases: Informer<Release>, release: Release): Release[] {
  const isTerminating = ({ metadata }: Release) =>
    metadata.deletionTimestamp !== undefined && metadata.finalizers?.includes(FINALIZER) === true;
  return releasesDependingOn(releases, release)
    .filter((other) => isTerminating(other) && !findWaitPath(releases, release, other, isTerminating));
}

/** Returns the shortest chain of waits from one Release to another, through the Releases that `includes` accepts. */
function findWaitPath(
  releases: Informer<Release>,
  from: Release,
  to: Release,
  includes: (release: Release) => boolean,
): Link[] | undefined {
  const queue: Link[] = [{ release: from, isLowerWave: false }];
  const seen = new Set([keyOf(from)]);
  for (const previous of queue) {
    for (const link of listAwaited(releases, previous.release)) {
      const key = keyOf(link.release);
      if (key === keyOf(to)) return toPath({ ...link, previous });
      if (!seen.has(key) && includes(link.release)) queue.push({ ...link, previous });
      seen.add(key);
    }
  }
  return undefined;
}

function listAwaited(releases: Informer<Release>, release: Release): Link[] {
  const { dependsOn = [], clusterWave } = release.spec;
  const named = dependsOn.flatMap(({ name }) => releases.get(dependencyKey(release, name)) ?? []);
  // Sorted, so that the reported path does not depend on the order of the cache.
  const lower = (clusterWave > 0 ? releasesOfTenant(releases, release) : [])
    .filter((other) => other.spec.clusterWave < clusterWave)
    .sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  return [
    ...named.map((other) => ({ release: other, isLowerWave: false })),
    ...lower.map((other) => ({ release: other, isLowerWave: true })),
    // A deletion reads no values.
    ...listGenerators(releases, release).filter((other) =>
      keyOf(other) !== keyOf(release) && !release.metadata.deletionTimestamp
    )
      .map((other) => ({ release: other, isLowerWave: false, isGenerator: true })),
  ];
}

function toPath(last: Link): Link[] {
  const path: Link[] = [];
  for (let link: Link | undefined = last; link; link = link.previous) path.push(link);
  return path.reverse();
}
