/** Reads, deletes and orphans the live objects of hooks. @module */
import { checkOwnership, getLive, impersonation, releaseObject } from "../../../shared/cluster/apply/mod.ts";
import { type DeleteOptions, DeletionGuard, type Denial } from "../../../shared/cluster/deletion/mod.ts";
import { hasReason } from "../../../shared/kube/client/mod.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { LiveObject } from "../../../shared/release/changes/live.ts";

const MAX_CONFLICTS = 5;

type LiveContext = Uses<"release" | "target" | "signal">;

/** Whether the object is also a regular object of the Release, which a hook must not delete. */
export function isInInventory({ inventory }: Uses<"inventory">, { key }: LiveObject): boolean {
  return managedEntries(inventory()).some((entry) => entryId(entry) === entryId(key));
}

/** Deletes the object unless it has been replaced or has changed owner. Returns the deletion guard's denial, if any. */
export async function deleteLive(
  { release, target, signal }: LiveContext,
  { key, resource, live }: LiveObject,
  options: DeleteOptions = {},
): Promise<Denial | undefined> {
  const guard = new DeletionGuard({ target, release, cause: "hook", signal, ...impersonation(release) });
  for (let conflicts = 0;; conflicts++) {
    try {
      const result = await guard.delete(resource, live, options);
      return "reason" in result ? result : undefined;
    } catch (error) {
      if (!hasReason(error, "Conflict") || conflicts === MAX_CONFLICTS) throw error;
    }
    const current = await getLive(target, resource, key, signal);
    if (!current || current.metadata.uid !== live.metadata.uid || checkOwnership(current, release) === "other") return;
    live = current;
  }
}

export async function orphanLive({ release, target, signal }: LiveContext, found: LiveObject): Promise<void> {
  await releaseObject(target, found.resource, found.key, release, { ...impersonation(release), signal });
}
