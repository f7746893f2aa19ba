/**
 * Handles removed child Releases that are paused. Their uninstall waits for a user, while the parent can still finish
 * its rollouts.
 * @module
 */
import { describePausedUninstall, GROUP, isDeletionPaused, isDeletionPostponed } from "../../api/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet } from "./change_set.ts";

/**
 * Returns `Wait` for each removed child whose deletion is paused, and `Delete` for each postponed one that has since
 * been unpaused. Any other decision about the child overrides that `Delete`.
 */
export async function decidePausedChildren(
  { release, peers }: Uses<"release" | "peers">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  for (const entry of release.spec.hub ? stale : []) {
    if (entry.group !== GROUP || entry.kind !== "Release") continue;
    const child = await peers.readRelease(keyOf({ metadata: entry }));
    if (!child) continue;
    if (!isDeletionPaused(child)) {
      if (isDeletionPostponed(child)) changes.set(entry, { action: "Delete", wasPostponed: true });
      continue;
    }
    const isHeld = findCondition(child.status?.conditions, "Applied")?.reason === "Suspended";
    if (child.metadata.deletionTimestamp && !isHeld) continue;
    changes.set(entry, {
      action: "Wait",
      reason: "Paused",
      message: `waits because ${describePausedUninstall(child)}`,
    });
  }
  return changes;
}
