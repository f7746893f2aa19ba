/** Triggers for changes of Releases. A status write never enqueues the Release that was written. @module */
import {
  GROUP,
  isDeletionPaused,
  isDeletionPostponed,
  isOrphaned,
  type Release,
  SET_NEXT,
} from "../../../shared/api/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import {
  dependencyKeys,
  releasesDependingOn,
  releasesInLaterWaves,
  releasesOfTenant,
} from "../../../shared/release/common/mod.ts";
import { relatedReleases } from "../../../shared/release/peers/foreign_releases.ts";
import { appliedOrHealthyChanged, applyChanged, readinessChanged, restoreChanged, type Trigger } from "./predicates.ts";

/** Enqueues the Releases that wait for the changed one: other cluster waves, its children, and peers in a handover. */
export const onReleaseProgress: Trigger = ({ releases, inventories, peers, commits }, enqueue) => {
  peers.waits.enqueue = (key) => enqueue.add(key);
  const enqueueHigherWaves = (lower: Release): void => {
    for (const other of releasesInLaterWaves(releases, lower)) {
      if (other.spec.clusterWave > lower.spec.clusterWave) enqueue.add(keyOf(other));
    }
  };
  const enqueueTerminatingLowerWaves = (higher: Release): void => {
    for (const other of releasesOfTenant(releases, higher)) {
      const isTerminating = other.metadata.deletionTimestamp !== undefined;
      if (isTerminating && other.spec.clusterWave < higher.spec.clusterWave) enqueue.add(keyOf(other));
    }
  };
  const enqueueChildren = (parent: Release): void => {
    for (const entry of managedEntries(inventories.get(keyOf(parent)))) {
      const key = keyOf({ metadata: entry });
      const isChild = entry.group === GROUP && entry.kind === "Release" && key !== keyOf(parent);
      if (isChild && releases.get(key)) commits.wake(key);
    }
  };
  return [releases.addHandler({
    onUpdate(old, release) {
      // Enqueue a terminating Release when it gets the annotation `deletion-policy: orphan`, because it then no longer
      // has to wait for its uninstall. An annotation does not change the generation, so it would trigger no reconcile.
      if (release.metadata.deletionTimestamp && isOrphaned(release) && !isOrphaned(old)) enqueue.add(keyOf(release));
      if (isDeletionPostponed(release) !== isDeletionPostponed(old)) enqueue.add(keyOf(release));
      const parent = isDeletionPaused(release) !== isDeletionPaused(old) && getOwner(release)?.release;
      if (parent && releases.get(parent)) enqueue.add(parent);
      if (release.status?.sourceRender && applyChanged(old, release)) enqueueChildren(release);
      if (!appliedOrHealthyChanged(old, release)) return;
      enqueueHigherWaves(release);
      peers.waits.notify(keyOf(release));
    },
    onDelete(release) {
      enqueueHigherWaves(release);
      if (release.metadata.deletionTimestamp) enqueueTerminatingLowerWaves(release);
    },
  })];
};

/** Enqueues the Releases that wait for each other through `spec.dependsOn`, also across shards. */
export const onDependencyChange: Trigger = (deps, enqueue) => {
  if (deps.foreign) deps.foreign.enqueue = (key) => enqueue.add(key);
  const releases = relatedReleases(deps);
  const enqueueDependents = (release: Release, old?: Release): void => {
    const dependents = releasesDependingOn(releases, release);
    if (dependents.length === 0 || (old && !readinessChanged(old, release))) return;
    // A new spec can close a cycle, which even a Release that is rolled out reports.
    const hasNewSpec = old?.metadata.generation !== release.metadata.generation;
    for (const key of dependents.map(keyOf)) {
      if (hasNewSpec) enqueue.add(key);
      else deps.commits.wake(key);
    }
  };
  return [releases.addHandler({
    onAdd: (release) => enqueueDependents(release),
    onUpdate: (old, release) => enqueueDependents(release, old),
    onDelete(release) {
      enqueueDependents(release);
      for (const key of dependencyKeys(release)) if (releases.get(key)?.metadata.deletionTimestamp) enqueue.add(key);
    },
  })];
};

export const onSetProgress: Trigger = ({ peers: { sets }, releases, commits }, enqueue) => {
  const notify = (key: string): void => {
    // The preview of the next revision depends on the set, even if the Release is rolled out.
    if (releases.get(key)?.metadata.annotations?.[SET_NEXT]) enqueue.add(key);
    else commits.wake(key);
  };
  return sets ? [sets.follow(notify)] : [];
};

export const onRestore: Trigger = ({ releases }, enqueue) => [releases.addHandler({
  onUpdate(old, release) {
    if (restoreChanged(old, release)) enqueue.add(keyOf(release));
  },
})];

/** The trigger for the preview of a ReleaseSet's next revision. */
export const onSetPreview: Trigger = ({ releases, previews }, enqueue) => {
  previews.onResult = (key) => enqueue.add(key);
  return [releases.addHandler({
    onUpdate(old, release) {
      if (old.metadata.annotations?.[SET_NEXT] !== release.metadata.annotations?.[SET_NEXT]) {
        enqueue.add(keyOf(release));
      }
    },
    onDelete: (release) => previews.remove(keyOf(release)),
  })];
};
