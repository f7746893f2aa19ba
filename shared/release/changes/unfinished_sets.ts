/** A parent succeeds while its sets wait. This keeps it from pruning what they still use, or are going to take over. @module */
import {
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
} from "../../api/mod.ts";
import {
  findClusterStep,
  getRolloutCondition,
  hasUnrecordedInputs,
  isCurrent,
  listSteps,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { createManifestFinder, releaseName } from "../../hub/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { entryId, entryKey, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet } from "./change_set.ts";
import { loadSetPreview } from "./handover.ts";

export async function waitForUnfinishedSets(
  { release, client, inventory }: Uses<"release" | "client" | "inventory">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  if (!release.spec.hub) return changes;
  const removed = new Set(stale.map(entryId));
  const children = managedEntries(inventory()).filter((entry) => entry.group === GROUP && !removed.has(entryId(entry)));
  // The sets of a child count too.
  const owners = new Set([keyOf(release), ...children.map((metadata) => keyOf({ metadata }))]);
  for (const namespace of new Set(children.map((entry) => entry.namespace).filter(Boolean))) {
    for (const set of (await client.list<ReleaseSet>(RELEASE_SETS, { namespace })).items) {
      const isRemoved = removed.has(entryId({ group: GROUP, kind: "ReleaseSet", namespace, name: set.metadata.name }));
      if (isRemoved || !owners.has(getOwner(set)?.release ?? "") || set.spec.items?.pullRequests) continue;
      if (getRolloutCondition(set)?.status === "True") continue;
      const message = `waits for ReleaseSet ${keyOf(set)} to finish, because it may still need it`;
      for (const entry of stale) {
        if (await mayNeed(client, set, entry)) changes.set(entry, { action: "Wait", reason: "MayBeClaimed", message });
      }
    }
  }
  return changes;
}

async function mayNeed(client: KubeClient, set: ReleaseSet, entry: ManagedEntry): Promise<boolean> {
  // Deleting a set leaves its Releases in place.
  if (entry.group !== GROUP || entry.kind !== "Release") return entry.kind !== "ReleaseSet";
  const removed = await ignoreNotFound(client.get<Release>(RELEASES, entry));
  if (!removed || removed.metadata.deletionTimestamp || entry.namespace !== set.metadata.namespace) return false;
  if (!isCurrent(set.status, set) || hasUnrecordedInputs(set)) return true;
  const cluster = removed.spec.cluster.name;
  const step = listSteps(set)[(findClusterStep(set, cluster) ?? 0) - 1];
  if (!step) return listSteps(set).some(({ ownClusters = 0, clusterNames = [] }) => ownClusters > clusterNames.length);
  // Once the set's Releases have the revision, the uninstall hands the objects over.
  if (step.revision === set.status!.revision && step.updated === step.clusters) return false;
  const key = { namespace: entry.namespace, name: releaseName(set.metadata.name, cluster) };
  const preview = await loadSetPreview(
    client,
    set,
    await ignoreNotFound(client.get<Release>(RELEASES, key)) ?? key.name,
  );
  if (!preview) return true;
  const owned = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, entry));
  return !owned || managedEntries(owned).map(entryKey).some(createManifestFinder(preview.objects, preview.release));
}
