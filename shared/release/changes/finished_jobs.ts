/** A Job that completed and was removed by its TTL runs again only when its own manifest changes. @module */
import type { InventoryEntry } from "../../api/mod.ts";
import { isObject } from "../../base/json/mod.ts";
import { getLive } from "../../cluster/apply/mod.ts";
import { isManifestAssessed } from "../../status/inventory/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";

/** Returns the Jobs that completed with their current manifest and no longer exist. */
export async function findExpiredJobs(
  { status, target, signal }: Uses<"status" | "target" | "signal">,
  items: readonly ApplyItem[],
  entries: ReadonlyMap<string, InventoryEntry>,
): Promise<ApplyItem[]> {
  // After a cluster is replaced, the health in the inventory describes the previous cluster, so all Jobs run again.
  if (status.history?.at(-1)?.clusterReplaced && status.renderRef === undefined) return [];
  const expired: ApplyItem[] = [];
  await forEachLimit(items.filter(hasTtl), async (item) => {
    const { id, resource, name, namespace } = item;
    const entry = entries.get(id);
    if (!resource || entry?.state !== "Healthy" || !isManifestAssessed(entry)) return;
    if (!await getLive(target, resource, { name, namespace }, signal)) expired.push(item);
  });
  return expired;
}

export function hasTtl({ group, kind, object: { spec } }: ApplyItem): boolean {
  return group === "batch" && kind === "Job" && isObject(spec) && spec.ttlSecondsAfterFinished !== undefined;
}
