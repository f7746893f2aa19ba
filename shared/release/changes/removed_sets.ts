/**
 * Decides what happens when a parent Release no longer renders a ReleaseSet.
 *
 * After a user confirms, the parent adds the set's Releases to its own inventory and deletes the set. The parent then
 * prunes these Releases like its own objects. Each uninstall therefore waits if another Release is about to take over
 * the deployed objects. If a commit adds the set again meanwhile, the set gets its remaining Releases back.
 *
 * @module
 */
import {
  hasPruneRequest,
  isReleaseSet,
  type Release,
  RELEASE_SETS,
  type ReleaseSet,
  type SetRemoval,
} from "../../api/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ifReadable, keyOf } from "../../kube/client/mod.ts";
import { getChildId } from "../../relations/mod.ts";
import { entryId, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { type ChangeSet, getMembers, type ObjectChange, selectEntries } from "./change_set.ts";
import { listLabeled, listSetMembers } from "./set_members.ts";

const MAX_LISTED_RELEASES = 20;

type Context = Uses<"release" | "client" | "objects">;

/**
 * Adds to `changes` the decisions about the ReleaseSets that the parent no longer renders. It also decides about their
 * Releases, which the parent has added to its own inventory in order to prune them.
 */
export async function decideRemovedSets(ctx: Context, changes: ChangeSet): Promise<ChangeSet> {
  const { release, client } = ctx;
  if (!release.spec.hub) return changes;
  const related = [...changes.keys()].filter((entry) => entry.removedSet !== undefined || isReleaseSet(entry));
  for (const group of Map.groupBy(related, (one) => `${one.namespace}/${one.removedSet ?? one.name}`).values()) {
    const { namespace = "", removedSet, name: first } = group[0]!;
    const name = removedSet ?? first;
    const entry = group.find(isReleaseSet);
    const taken = group.filter((one) => one !== entry);
    const live = await ifReadable(client.get<ReleaseSet>(RELEASE_SETS, { namespace, name }));
    const set = live?.metadata.deletionTimestamp ? undefined : live;
    const isRemoved = set && entry && getOwner(set)?.release === keyOf(release);
    if (isRemoved) changes.set(entry, await decideSet(ctx, set, entry, changes.get(entry)!));
    if (taken.length === 0) continue;

    const change = entry && changes.get(entry);
    const labeled = new Map((await listLabeled(ctx, namespace, name)).map((one) => [one.metadata.name, one]));
    for (const member of taken) {
      const stored = labeled.get(member.name);
      if (stored?.metadata.deletionTimestamp) continue;
      if (!stored || (set && !isRemoved)) {
        const message = `it is no longer removed with ReleaseSet ${namespace}/${name}`;
        changes.set(member, { action: "Keep", reason: "Protected", message });
      } else if (change?.action === "Wait") changes.set(member, { ...change, members: undefined });
      else if (set) changes.set(member, { action: "Wait", reason: "NotReadYet", message: "waits for its ReleaseSet" });
      else if (member.keepsObjects && changes.get(member)!.action === "Delete") {
        changes.set(member, { action: "Delete", keepsObjects: true });
      }
    }
    // Keep the deleted set in the inventory while any of its Releases remain. The commit that removed the set is then
    // reported as pending until they are gone.
    const remaining = taken.filter((one) => labeled.has(one.name)).map((one) => changes.get(one)!);
    if (!set && change?.action === "Delete" && remaining.length > 0) {
      const isHeld = remaining.every((one) => one.action === "Wait" && one.reason !== "NotReadYet");
      changes.set(entry!, {
        action: "Wait",
        reason: isHeld ? "Claimed" : "NotReadYet",
        message: "is deleted already, but some of its Releases remain",
        isGone: true,
      });
    }
  }
  return changes;
}

async function decideSet(
  ctx: Context,
  set: ReleaseSet,
  entry: ManagedEntry,
  change: ObjectChange,
): Promise<ObjectChange> {
  if (change.action !== "Delete" && (change.action !== "Wait" || change.reason === "Claimed")) return change;
  const members = await listSetMembers(ctx, set, entry);
  if (!set.spec.suspend || members.every((one) => one.entry.keepsObjects)) return { ...change, members };
  const target = `releaseset/${entry.name} -n ${entry.namespace}`;
  const message = `waits because it is paused. To go on with its uninstall, run "convoy unpause ${target}". ` +
    `To keep its Releases, run "kubectl delete ${target}"`;
  return { action: "Wait", reason: "Paused", message, members };
}

/**
 * Returns the removed ReleaseSets whose deletion still needs a confirmation, each with the Releases that it affects. A
 * set needs none if all its Releases have `observeOnly`, because deleting those uninstalls nothing.
 */
export function listUnconfirmedSets(
  { release, status }: Uses<"release" | "status">,
  changes: ChangeSet,
): Map<ManagedEntry, SetRemoval> {
  const removals = new Map<ManagedEntry, SetRemoval>();
  for (const entry of selectEntries(changes, "Delete")) {
    const members = getMembers(changes.get(entry)) ?? [];
    const set = keyOf({ metadata: entry });
    if (members.every((one) => one.release.spec.observeOnly) || hasPruneRequest(release, status, `set ${set}`)) {
      continue;
    }
    const names = members.flatMap((one) => one.entry.keepsObjects ? [] : [one.entry.name]).sort();
    const releases = names.slice(0, MAX_LISTED_RELEASES);
    removals.set(entry, { set, uninstalled: names.length, releases, orphaned: members.length - names.length });
  }
  return removals;
}

/** Whether a parent is about to delete the Release, because it has removed the Release's set. */
export async function isRemovedWithSet({ peers }: Uses<"peers">, release: Release): Promise<boolean> {
  const set = peers.sets?.findSet(release);
  const entries = await peers.readEntries(getOwner(set ?? release)?.release);
  const id = getChildId(set ?? release);
  return entries.some((entry) => (set ? entry.stale : entry.removedSet) && entryId(entry) === id);
}
