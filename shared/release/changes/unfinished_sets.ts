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
import {
  findClusterStep,
  getRolloutCondition,
  hasUnrecordedInputs,
  isCurrent,
  listSteps,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { createManifestFinder, releaseName, setLabel } from "../../hub/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { entryId, entryKey, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet, ObjectChange } from "./change_set.ts";
import { loadSetPreview } from "./handover.ts";
import type { ApplyItem } from "../desired/mod.ts";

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
      if (isRemoved || !owners.has(getOwner(set)?.release ?? "") || set.spec.items?.pullRequests) continue;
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
    const set = removed && sets.find((set) => isMember(removed, set));
    if (set) {
      changes.set(entry, {
        action: "Keep",
        reason: "Protected",
        message: `ReleaseSet ${keyOf({ metadata: set })} adopts it`,
      });
    }
  }
  return changes;
}

function isMember({ metadata }: Release, set: { namespace?: string | undefined; name: string }): boolean {
  return metadata.namespace === set.namespace && metadata.labels?.[RELEASE_SET] === setLabel(set.name);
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
  if (!removed || removed.metadata.deletionTimestamp || entry.namespace !== set.metadata.namespace) return undefined;
  if (!isMember(removed, set.metadata)) {
    return wait && await mayNeed(client, set, removed) ? wait : undefined;
  }
  // Without a parent, the Release would follow its source until the set has written it.
  if (!removed.metadata.annotations?.[SET_REVISION]) return { action: "Wait", reason: "Claimed", message };
  return { action: "Keep", reason: "Protected", message: `ReleaseSet ${keyOf(set)} has adopted it` };
}

async function mayNeed(client: KubeClient, set: ReleaseSet, removed: Release): Promise<boolean> {
  if (!isCurrent(set.status, set) || hasUnrecordedInputs(set)) return true;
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
