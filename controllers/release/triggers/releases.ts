/** Triggers for changes of Releases. A status write never enqueues the Release that was written. @module */
import { GROUP, type Release } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { releasesInLaterWaves, releasesOfTenant } from "../../../shared/release/common/indexes.ts";
import { relatedReleases } from "../../../shared/release/peers/foreign_releases.ts";
import { enqueueOnDependencyChange } from "./dependents.ts";
import { appliedOrHealthyChanged, applyChanged, restoreChanged } from "./predicates.ts";
import type { Trigger } from "./types.ts";

/** Higher cluster waves wait for lower ones to roll out. Lower ones wait for higher ones to be deleted. */
export const onClusterWaveChange: Trigger = ({ releases }, enqueue) => {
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
  return [releases.addHandler({
    onUpdate(old, release) {
      if (appliedOrHealthyChanged(old, release)) enqueueHigherWaves(release);
    },
    onDelete(release) {
      enqueueHigherWaves(release);
      if (release.metadata.deletionTimestamp) enqueueTerminatingLowerWaves(release);
    },
  })];
};

export const onDependencyChange: Trigger = (deps, enqueue) => {
  if (deps.foreign) deps.foreign.enqueue = (key) => enqueue.add(key);
  return [
    enqueueOnDependencyChange(relatedReleases(deps), (key) => enqueue.add(key)),
    ...deps.peers.sets ? [deps.peers.sets.follow((key) => enqueue.add(key))] : [],
  ];
};

/** Enqueues the Releases that a Release manages in the hub. */
export const onParentApply: Trigger = ({ releases, inventories }, enqueue) => [releases.addHandler({
  onUpdate(old, parent) {
    if (!parent.status?.sourceRender || !applyChanged(old, parent)) return;
    for (const entry of managedEntries(inventories.get(keyOf(parent)))) {
      const key = keyOf({ metadata: entry });
      const isChild = entry.group === GROUP && entry.kind === "Release" && key !== keyOf(parent);
      if (isChild && releases.get(key)) enqueue.add(key);
    }
  },
})];

/**
 * Enqueues the Releases that wait for a peer before they prune or take over an object. `PeerReleases` tracks these
 * waits. This trigger reports status changes to it, and reconciles report their renders and handovers directly.
 */
export const onHandoverProgress: Trigger = ({ releases, peers }, enqueue) => {
  peers.enqueue = (key) => enqueue.add(key);
  return [releases.addHandler({
    onUpdate(old, release) {
      if (appliedOrHealthyChanged(old, release)) peers.recordStatusChange(keyOf(release));
    },
  })];
};

export const onRestore: Trigger = ({ releases }, enqueue) => [releases.addHandler({
  onUpdate(old, release) {
    if (restoreChanged(old, release)) enqueue.add(keyOf(release));
  },
})];
