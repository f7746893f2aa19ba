/** Lists the limits that the ResourceQuotas of a namespace have after a change, with their current usage. @module */
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import type { ClusterReader } from "../../../../shared/cluster/deletion/mod.ts";
import { parseQuantity } from "../../../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { countsKind, isInScope, QUOTAS, totalUsage } from "../../../../shared/release/changes/quota_usage.ts";
import { hasPodEnded, isQuota, type ObjectChange } from "./quota_demand.ts";

/** One entry of a quota's `spec.hard`. */
export interface Limit {
  quota: Unstructured;
  name: string;
  hard: bigint;
  used: bigint;
  /** The change of the quota, if it sets this limit or its scopes. */
  edit: ObjectChange | undefined;
}

export async function listLimits(
  reader: ClusterReader,
  namespace: string,
  changes: readonly ObjectChange[],
): Promise<Limit[]> {
  const existing = new Map((await reader.list(QUOTAS, namespace)).map((quota) => [quota.metadata.name, quota]));
  const edits = new Map(changes.filter(({ key }) => isQuota(key)).map((change) => [change.key.name, change]));
  const limits: Limit[] = [];
  for (const quotaName of new Set([...existing.keys(), ...edits.keys()])) {
    const live = existing.get(quotaName);
    const edit = edits.get(quotaName);
    const quota = edit ? edit.desired : live;
    if (!quota) continue;
    const keepsScopes = ["scopes", "scopeSelector"].every((field) =>
      equalJson(getField(live?.spec, field), getField(quota.spec, field))
    );
    const known = keepsScopes ? live : undefined;
    for (const [name, amount] of Object.entries(getField(quota.spec, "hard") ?? {})) {
      const hard = parseQuantity(amount);
      // The dry run of such a quota fails.
      if (hard === undefined) continue;
      const reported = parseQuantity(getField(known?.status, "used", name));
      const used = reported ?? await measureUsage(reader, namespace, quota, name);
      const isEdited = hard !== parseQuantity(getField(known?.spec, "hard", name));
      limits.push({ quota, name, hard, used, edit: isEdited ? edit : undefined });
    }
  }
  return limits;
}

/** Counts the live objects for a limit that the cluster does not track yet. */
async function measureUsage(
  reader: ClusterReader,
  namespace: string,
  quota: Unstructured,
  name: string,
): Promise<bigint> {
  const resource = (await reader.namespacedResources()).find((resource) => countsKind(name, resource));
  if (!resource) return 0n;
  const listed = await reader.list(resource, namespace);
  // The list of Services has only their metadata.
  const objects = name.startsWith("services.")
    ? await mapLimit(listed, async (one) => await reader.get(resource, one.metadata.name, namespace) ?? one)
    : listed;
  return totalUsage(
    objects.filter((one) => isInScope(quota, one) && (name === "count/pods" || !hasPodEnded(one))),
    name,
  );
}
