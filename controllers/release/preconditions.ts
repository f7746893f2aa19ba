/** Checks that a Release may be reconciled and that its Cluster can be used. @module */
import {
  checkPinnedImage,
  checkSourceGrant,
  checkSourceUrl,
  type Cluster,
  clusterKey,
  getClusterAccess,
  getSourceRef,
  type Grant,
  isHubOnly,
  listAllUses,
  parseImageRevision,
  type Release,
} from "../../shared/api/mod.ts";
import { getPinnedImage, isCurrent } from "../../shared/api/state/mod.ts";
import { getReleaseTarget, type Target } from "../../shared/cluster/target/mod.ts";
import type { Condition } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { Blocked } from "./common/blocked.ts";
import type { TargetDeps, Uses } from "./context.ts";
import { getSourceObject, type SourceDeps } from "../common/source_use/mod.ts";

/**
 * How the target cluster has changed since the last apply. `Replaced`: it is a different cluster. `Restored`: it is the
 * same cluster, reset to an older state.
 */
export type ClusterChange = "Replaced" | "Restored" | undefined;

export interface ConnectedCluster {
  target: Target;
  /** The cluster's unique ID. Undefined if the Cluster's user may not list namespaces. */
  identity: string | undefined;
  change: ClusterChange;
}

/**
 * Returns the target, or `Blocked` with Suspended, NotGranted, ClusterNotFound or ClusterUnreachable.
 * @throws TargetError
 */
export async function checkPreconditions(
  ctx: TargetDeps & SourceDeps & Uses<"release" | "status" | "lostClusters" | "applyCache" | "signal">,
): Promise<ConnectedCluster | Blocked> {
  const { release, status, lostClusters, signal } = ctx;
  if (release.spec.suspend) {
    const last = status.source ? `; last applied revision: ${status.source.revision}` : "";
    return new Blocked("Suspended", `spec.suspend is true${last}`);
  }
  const denied = checkGrants(ctx, release);
  if (denied) return denied;
  const key = clusterKey(release);
  const { name } = release.spec.cluster;
  const cluster = isHubOnly(release) ? undefined : ctx.clusters.get(key);
  if (!cluster && !isHubOnly(release)) {
    return new Blocked(
      "ClusterNotFound",
      `Cluster ${key} not found: create it, or recreate the Release with the correct spec.cluster.name`,
    );
  }
  if (cluster?.spec.suspend) return new Blocked("Suspended", `Cluster ${name} is suspended (spec.suspend)`);
  const outage = findOutage(cluster);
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

/** Returns the condition `Reachable` if it is False for the Cluster's current spec. */
export function findOutage(cluster: Cluster | undefined): Condition | undefined {
  const reachable = findCondition(cluster?.status?.conditions, "Reachable");
  return reachable?.status === "False" && isCurrent(reachable, cluster!) ? reachable : undefined;
}

/** Returns the Release's target cluster, confined to its Grant. @throws TargetError */
export function getTarget(ctx: TargetDeps & Uses<"release">): Promise<Target> {
  return getReleaseTarget(ctx, ctx.release);
}

/** Returns `Blocked` unless the Release may use its Cluster, its sources, and those sources on that Cluster. */
export function checkGrants(ctx: Uses<"clusters" | "listGrants"> & SourceDeps, release: Release): Blocked | undefined {
  const access = getClusterAccess(ctx.listGrants, release, ctx.clusters.get(clusterKey(release)));
  const denied = access.denied ??
    listAllUses(release).map((use) =>
      checkSourceGrant(ctx.listGrants, release.metadata.namespace ?? "", getSourceRef(use), getSourceObject(ctx, use))
    ).find(Boolean) ?? (access.grant && checkUrls(ctx, access.grant, release));
  return denied ? new Blocked("NotGranted", denied) : undefined;
}

/** A pinned image is checked by its own name, because the URL of its registry may have changed since. */
function checkUrls(ctx: SourceDeps, grant: Grant, release: Release): string | undefined {
  const { spec } = release;
  const images = spec.images?.filter(({ name }) => !getPinnedImage(release, name));
  return [
    ...listAllUses({ ...release, spec: { ...spec, images } }).map((use) => {
      const source = getSourceObject(ctx, use);
      return source && checkSourceUrl(grant, use, source.spec.url);
    }),
    ...(spec.images ?? []).map(({ name, repository }) => {
      const pinned = getPinnedImage(release, name);
      return pinned && checkPinnedImage(grant, parseImageRevision(pinned).image, repository);
    }),
  ].find(Boolean);
}
