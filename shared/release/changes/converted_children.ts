/**
 * Decides whether Convoy uninstalls an application that a commit has removed from a followed Argo CD or Flux
 * repository. The decision uses only the application's stored Release. The removing commit therefore cannot change the
 * application's settings to delete more. To predict what Argo CD or Flux would delete, see `simulateDeletions`.
 * @module
 */
import { type ConvertedFrom, formatOrigin, isOrphaned, type Release, RELEASES } from "../../api/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ifReadable, keyOf } from "../../kube/client/mod.ts";
import { entryId, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { readPeersOf } from "../peers/stored_peers.ts";
import type { ChangeSet } from "./change_set.ts";
import { findNewOwners } from "./handover.ts";
import { findObserved, isSameApplication } from "./observers.ts";

/**
 * Whether the application has left Git together with a parent whose removal leaves it running.
 * @param remaining the Releases that the root still renders
 */
export function leavesWithOrphaningParent(
  { spec }: Pick<Release, "spec">,
  remaining: readonly Pick<Release, "spec">[],
): boolean {
  const has = (parent: string, origin: ConvertedFrom | undefined): boolean =>
    origin !== undefined && (formatOrigin(origin) === parent || origin.parents?.includes(parent) === true);
  return spec.convertedFrom?.keptWithout?.some((parent) =>
    !remaining.some((one) => has(parent, one.spec.convertedFrom))
  ) ??
    false;
}

/** Returns the removals that delete nothing on a cluster, and those that wait for a manifest that was rejected. */
export async function decideConvertedChildren(
  ctx: Uses<"release" | "peers" | "client" | "objects" | "inventory">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const { release: root, client, objects } = ctx;
  const changes: ChangeSet = new Map();
  if (!root.spec.render.convert) return changes;
  const remaining = objects.filter(({ kind }) => kind === "Release") as unknown as Release[];
  const listed = new Set(managedEntries(ctx.inventory()).map(entryId));
  for (const entry of stale.filter(({ kind }) => kind === "Release")) {
    const release = await ifReadable(client.get<Release>(RELEASES, entry));
    if (!release || getOwner(release)?.release !== keyOf(root)) continue;
    const child = { client, release, peers: await readPeersOf(ctx, release) };
    if (isOrphaned(release) || leavesWithOrphaningParent(release, remaining) || await hasOnlyClaimedObjects(child)) {
      changes.set(entry, { action: "Delete", keepsObjects: true });
      continue;
    }
    for (const successor of remaining.filter((one) => isSameApplication(one, release))) {
      const live = await ifReadable(client.get<Release>(RELEASES, { ...entry, name: successor.metadata.name }));
      if (live && getOwner(live)?.release === keyOf(root)) continue;
      // The inventory lists a Release before it is applied, so this is a plan. It shows the child's deletions separately.
      if (!live && !listed.has(entryId({ ...entry, name: successor.metadata.name }))) {
        changes.getOrInsert(entry, { action: "Delete", keepsObjects: true });
        continue;
      }
      const message =
        `waits until Release ${successor.metadata.name} is applied, because that Release may take over its objects`;
      changes.set(entry, { action: "Wait", reason: "Claimed", message });
    }
  }
  return changes;
}

/** Whether other applications render all of its objects, as after a rename. */
async function hasOnlyClaimedObjects(child: Uses<"release" | "peers" | "client">): Promise<boolean> {
  const entries = await child.peers.readEntries(keyOf(child.release));
  const observed = findObserved(child);
  const claims = await findNewOwners(child, entries);
  // Without an inventory, it is unknown what it has applied.
  if (entries.length === 0) return child.release.status?.history === undefined;
  return entries.map(entryId).every((id) => observed.has(id) || claims.has(id));
}
