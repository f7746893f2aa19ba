/** Finds the stale objects whose deletion makes room in a ResourceQuota. @module */
import { type ClusterReader, unlessForbidden } from "../../../../shared/cluster/deletion/mod.ts";
import { parseQuantity } from "../../../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { parseAmount, parseExceededQuota, QUOTAS, totalUsage } from "../../../../shared/release/changes/quota_usage.ts";

interface QuotaRejection {
  message: string;
  namespace: string;
  /** How many such requests have to fit. */
  copies: number;
  /** For each stale object, what the quota counts for it: the object itself, or its pods. */
  consumers: ReadonlyMap<Unstructured, readonly Unstructured[]>;
  /** Pods that still count, but are already being deleted. */
  terminating?: readonly Unstructured[];
}

/** Returns just enough stale objects to make room, or none if the request would not fit even without all of them. */
export async function findQuotaBlockers(
  { message, namespace, copies, consumers, terminating = [] }: QuotaRejection,
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const exceeding = parseExceededQuota(message);
  if (!exceeding) return [];
  const { name, requested, used, hard } = exceeding;
  // Prefer the quota's current status, because the figures in the message may be outdated.
  const status = await unlessForbidden(reader.get(QUOTAS, name, namespace).then((quota) => quota?.status ?? {})) ??
    { used, hard };
  const freed = [...terminating];
  const blockers: Unstructured[] = [];
  const exceeded = () =>
    Object.keys(requested).filter((resource) => {
      const limit = parseQuantity(getField(status, "hard", resource));
      const needed = parseAmount(requested[resource]) * BigInt(copies) +
        parseAmount(getField(status, "used", resource));
      return limit !== undefined && needed - totalUsage(freed, resource) > limit;
    });
  for (const [object, counted] of consumers) {
    if (object.metadata.namespace !== namespace || !exceeded().some((resource) => totalUsage(counted, resource) > 0n)) {
      continue;
    }
    blockers.push(object);
    freed.push(...counted);
  }
  return exceeded().length === 0 ? blockers : [];
}
