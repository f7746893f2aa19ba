/**
 * Handles paused Releases whose manifests were removed from the parent Release that applies them. Their uninstall waits
 * until a user unpauses them, but the parent can still finish its rollouts.
 * @module
 */
import { describePausedUninstall, GROUP, isDeletionPaused, isDeletionPostponed } from "../../api/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet } from "./change_set.ts";

/**
 * Checks each Release that the parent no longer renders, and returns:
 * - `Wait` if a pause blocks the Release's uninstall.
 * - `Delete` if its deletion was postponed earlier, and no pause blocks it now. Any other decision about the same
 *   Release overrides this `Delete`.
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
