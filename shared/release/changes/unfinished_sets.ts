/** A parent succeeds while its sets wait. This keeps it from pruning what they still use, or are going to take over. @module */
import {
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
  SET_REVISION,
} from "../../api/mod.ts";
import { findClusterStep, getRolloutCondition, hasCurrentSteps, listSteps } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { createManifestFinder, releaseName, setLabel } from "../../hub/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient, type Unstructured } from "../../kube/client/mod.ts";
import { entryId, entryKey, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet, ObjectChange } from "./change_set.ts";
import { loadSetPreview } from "./handover.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";

export async function waitForUnfinishedSets(
  { release, client, inventory }: Uses<"release" | "client" | "inventory">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  if (!release.spec.hub) return changes;
  const removed = new Set(stale.map(entryId));
  const children = managedEntries(inventory()).filter((entry) => entry.group === GROUP && !removed.has(entryId(entry)));
  const releases = new Map<ManagedEntry, Release | undefined>();
  for (const entry of stale.filter(({ group, kind }) => group === GROUP && kind === "Release")) {
    releases.set(entry, await ignoreNotFound(client.get<Release>(RELEASES, entry)));
  }
  // The sets of a child count too.
  const owners = new Set([keyOf(release), ...children.map((metadata) => keyOf({ metadata }))]);
  for (const namespace of new Set(children.map((entry) => entry.namespace).filter(Boolean))) {
    for (const set of (await client.list<ReleaseSet>(RELEASE_SETS, { namespace })).items) {
      const isRemoved = removed.has(entryId({ group: GROUP, kind: "ReleaseSet", namespace, name: set.metadata.name }));
      if (isRemoved || !owners.has(getOwner(set)?.release ?? "") || followsPullRequests(set)) continue;
      for (const entry of stale.filter((entry) => changes.get(entry)?.action !== "Keep")) {
        const change = await decide(client, set, entry, releases.get(entry));
        if (change) changes.set(entry, change);
      }
    }
  }
  return changes;
}

/** Predicts which removed Releases are kept once the parent has applied its sets. */
export async function previewAdoptions(
  client: KubeClient,
  items: readonly ApplyItem[],
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  const sets = items.filter(({ group, kind }) => group === GROUP && kind === "ReleaseSet");
  if (sets.length === 0) return changes;
  for (const entry of stale.filter(({ group, kind }) => group === GROUP && kind === "Release")) {
    const removed = await ignoreNotFound(client.get<Release>(RELEASES, entry));
    for (const { namespace, name, object } of sets) {
      const adoption = decideAdoption({ ...object, metadata: { namespace, name } }, removed);
      if (adoption) changes.set(entry, adoption);
    }
  }
  return changes;
}

/** Returns what becomes of a removed Release once the set has written it, if the set adopts it. */
function decideAdoption(set: ReleaseSet | Unstructured, removed: Release | undefined): ObjectChange | undefined {
  if (!isWithinReach(set, removed) || followsPullRequests(set)) return undefined;
  if (removed.metadata.labels?.[RELEASE_SET] !== setLabel(set.metadata.name)) return undefined;
  return { action: "Keep", reason: "Protected", message: `ReleaseSet ${keyOf(set)} adopts it` };
}

function isWithinReach(set: ReleaseSet | Unstructured, removed: Release | undefined): removed is Release {
  if (!removed || removed.metadata.deletionTimestamp) return false;
  return removed.metadata.namespace === set.metadata.namespace;
}

function followsPullRequests({ spec }: ReleaseSet | Unstructured): boolean {
  return Boolean(getField(spec, "items", "pullRequests"));
}

async function decide(
  client: KubeClient,
  set: ReleaseSet,
  entry: ManagedEntry,
  removed: Release | undefined,
): Promise<ObjectChange | undefined> {
  const message = `waits for ReleaseSet ${keyOf(set)} to finish, because it may still need it`;
  const isFinished = getRolloutCondition(set)?.status === "True";
  const wait: ObjectChange | undefined = isFinished ? undefined : { action: "Wait", reason: "MayBeClaimed", message };
  // Deleting a set leaves its Releases in place.
  if (entry.group !== GROUP || entry.kind !== "Release") return entry.kind === "ReleaseSet" ? undefined : wait;
  if (!isWithinReach(set, removed)) return undefined;
  const adoption = decideAdoption(set, removed);
  if (!adoption) return wait && await mayNeed(client, set, removed) ? wait : undefined;
  // Without a parent, the Release would follow its source until the set has written it.
  return removed.metadata.annotations?.[SET_REVISION] ? adoption : { action: "Wait", reason: "Claimed", message };
}

async function mayNeed(client: KubeClient, set: ReleaseSet, removed: Release): Promise<boolean> {
  if (!hasCurrentSteps(set)) return true;
  const cluster = removed.spec.cluster.name;
  const step = listSteps(set)[(findClusterStep(set, cluster) ?? 0) - 1];
  if (!step) return listSteps(set).some(({ ownClusters = 0, clusterNames = [] }) => ownClusters > clusterNames.length);
  // Once the set's Releases have the revision, the uninstall hands the objects over.
  if (step.revision === set.status!.revision && step.updated === step.clusters) return false;
  const key = { ...removed.metadata, name: releaseName(set.metadata.name, cluster) };
  const member = await ignoreNotFound(client.get<Release>(RELEASES, key));
  const preview = await loadSetPreview(client, set, member ?? key.name);
  if (!preview) return true;
  const owned = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, removed.metadata));
  // A Release that has never rendered has no inventory.
  if (!owned) return removed.status?.renderRef !== undefined;
  return managedEntries(owned).map(entryKey).some(createManifestFinder(preview.objects, preview.release));
}
