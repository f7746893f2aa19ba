/** A parent succeeds while its sets wait. This keeps it from pruning what they still use or adopt. @module */
import {
  GROUP,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SET_REVISION,
} from "../../api/mod.ts";
import { getRolloutCondition, isCurrent } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { setLabel } from "../../hub/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient, type Unstructured } from "../../kube/client/mod.ts";
import { formatApplication, isChildId } from "../../relations/mod.ts";
import { entryId, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { type ChangeSet, type ObjectChange, toDoubt } from "./change_set.ts";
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
      if (release.spec.render.convert && set.spec.template.spec.observeOnly) continue;
      for (const entry of stale.filter((entry) => changes.get(entry)?.action !== "Keep")) {
        const change = decide(release, set, entry, releases.get(entry));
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

function decide(
  parent: Release,
  set: ReleaseSet,
  entry: ManagedEntry,
  removed: Release | undefined,
): ObjectChange | undefined {
  const heldBy = formatApplication(set);
  const message = `waits for ${heldBy} to finish, because that ReleaseSet may still need this object`;
  if (!isChildId(entryId(entry))) {
    // Its earlier revisions can use the object, which its spec does not show.
    const mayUse = entry.group !== GROUP || entry.kind !== "Notification";
    return mayUse && getRolloutCondition(set)?.status !== "True" ? toDoubt(parent, heldBy, message) : undefined;
  }
  // Without a parent, an adopted Release would follow its source until the set has written it.
  const adoption = decideAdoption(set, removed);
  if (adoption) {
    return removed!.metadata.annotations?.[SET_REVISION] ? adoption : { action: "Wait", reason: "Claimed", message };
  }
  // The search for successors reads caches, which can lack a spec that this rollout has just applied.
  return isWithinReach(set, removed) && !isCurrent(set.status, set)
    ? { action: "Wait", reason: "NotReadYet", message }
    : undefined;
}
