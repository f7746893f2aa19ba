/**
 * Postpones the deletion of a Release that was removed from Git, by annotating the Release instead of deleting it.
 * Removes that annotation when a revert restores the Release.
 * @module
 */
import {
  DELETION_POSTPONED,
  describePausedUninstall,
  GROUP,
  mustPostponeDeletion,
  type Release,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { APPLY_MANAGER, removeObject } from "../../../shared/cluster/apply/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { ifReadable, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { FAST_POLL_MS } from "../../../shared/release/common/mod.ts";
import { isStaleChild } from "../../../shared/release/peers/peers.ts";
import type { Uses } from "../context.ts";

/**
 * Removes an object with `removeObject`, unless it is a paused Release (`spec.suspend`) with objects to uninstall. Such
 * a Release cannot uninstall them while it is paused, so it only gets an annotation that postpones its deletion.
 */
export const removeOrPostpone: typeof removeObject = async (target, resource, key, release, options) => {
  const isChild = resource.group === GROUP && resource.kind === RELEASES.kind;
  const child = isChild && await ifReadable((target.unconfined ?? target).client.get<Release>(RELEASES, key));
  if (!child || !mustPostponeDeletion(child)) return await removeObject(target, resource, key, release, options);
  const outcome = await removeObject(target, resource, key, release, { ...options, dryRun: true });
  if (outcome.kind !== "deletable") return outcome;
  await postponeDeletion(target.client, child);
  return { kind: "wait", reason: describePausedUninstall(child) };
};

export function postponeDeletion(client: KubeClient, child: Release): Promise<void> {
  return annotate(client, child, child.metadata.uid!);
}

/**
 * Cancels this Release's postponed deletion if its parent Release or ReleaseSet wants to keep it again. It does so by
 * removing the annotation.
 * @returns the delay in ms until the next check. This polls because another controller shard may reconcile the parent.
 * After a cancellation the delay is 1, because the reconcile's copy of the Release is then outdated
 */
export async function reviewPostponedDeletion(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
): Promise<number | undefined> {
  const { name, annotations, deletionTimestamp } = release.metadata;
  if (annotations?.[DELETION_POSTPONED] === undefined || deletionTimestamp) return undefined;
  const set = peers.sets?.findSet(release);
  const isRemoved = isStaleChild(await peers.readEntries(getOwner(release)?.release), release) ||
    (set?.spec.onUnmatch === "Delete" &&
      (set.status?.unmatched?.releases.includes(name) || await peers.sets!.isUnmatched(release)));
  if (isRemoved) return FAST_POLL_MS;
  await annotate(client, release, null);
  return 1;
}

async function annotate(client: KubeClient, { metadata }: Release, value: string | null): Promise<void> {
  const body = { metadata: { annotations: { [DELETION_POSTPONED]: value } } };
  await ignoreNotFound(client.patch(RELEASES, metadata, { type: "merge", body }, { fieldManager: APPLY_MANAGER }));
}
