/** Checks that a Release may be reconciled and that its Cluster can be used. @module */
import { clusterKey, isHubOnly } from "../../shared/api/mod.ts";
import {
  Blocked,
  checkGrants,
  type ConnectedCluster,
  findOutage,
  getTarget,
  type TargetDeps,
} from "../../shared/release/common/mod.ts";
import type { Uses } from "./context.ts";
import type { SourceDeps } from "../../shared/hub/source_use/mod.ts";
import { checkClusterPause, checkPause } from "../../shared/release/gates/pause.ts";

/**
 * Returns the target, or `Blocked` with Suspended, NotGranted, ClusterNotFound or ClusterUnreachable.
 * @throws TargetError
 */
export async function checkPreconditions(
  ctx: TargetDeps & SourceDeps & Uses<"release" | "status" | "lostClusters" | "applyCache" | "signal">,
): Promise<ConnectedCluster | Blocked> {
  const { release, status, lostClusters, signal } = ctx;
  const blocked = checkPause(ctx) ?? checkGrants(ctx, release) ?? checkClusterPause(ctx);
  if (blocked) return blocked;
  const key = clusterKey(release);
  const { name } = release.spec.cluster;
  const cluster = isHubOnly(release) ? undefined : ctx.clusters.get(key);
  if (!cluster && !isHubOnly(release)) {
    return new Blocked(
      "ClusterNotFound",
      `Cluster ${key} not found: create it, or recreate the Release with the correct spec.cluster.name`,
    );
  }
  const outage = findOutage(cluster);
  // The message of a failed connection already names the Cluster.
  if (outage?.reason === "Unreachable") return new Blocked("ClusterUnreachable", outage.message);
  if (outage) return new Blocked("ClusterUnreachable", `Cluster ${name}: ${outage.reason}: ${outage.message}`);
  const target = await getTarget(ctx);
  if (lostClusters.has(key)) {
    await target.client.raw({ method: "GET", path: "/version", signal });
    lostClusters.delete(key);
  }
  const identity = await target.identify();
  const { epoch = target.epoch } = ctx.applyCache;
  const isReplaced = identity && status.clusterIdentity && identity !== status.clusterIdentity;
  return { target, identity, change: isReplaced ? "Replaced" : epoch === target.epoch ? undefined : "Restored" };
}
