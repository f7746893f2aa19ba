/** Checks that a Release may use its Cluster and its sources. @module */
import {
  checkPinnedImage,
  checkSourceGrant,
  checkSourceUrl,
  type Cluster,
  clusterKey,
  getClusterAccess,
  getSourceRef,
  type Grant,
  type GrantLister,
  listAllUses,
  parseImageRevision,
  type Release,
} from "../../api/mod.ts";
import { getPinnedImage, isCurrent } from "../../api/state/mod.ts";
import { getReleaseTarget, type Target, type Targets } from "../../cluster/target/mod.ts";
import type { Condition, Informer } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { Blocked } from "./blocked.ts";
import { getSourceObject, type SourceDeps } from "../../hub/source_use/mod.ts";

/**
 * How the target cluster has changed since the last apply. `Replaced`: it is a different cluster. `Restored`: it is the
 * same cluster, reset to an older state.
 */
export type ClusterChange = "Replaced" | "Restored" | undefined;

/** What is needed to connect to a Release's target cluster. */
export interface TargetDeps {
  targets: Targets;
  clusters: Informer<Cluster>;
  listGrants: GrantLister;
}

export interface ConnectedCluster {
  target: Target;
  /** The cluster's unique ID. Undefined if the Cluster's user may not list namespaces. */
  identity: string | undefined;
  change: ClusterChange;
}

/** Returns the condition `Reachable` if it is False for the Cluster's current spec. */
export function findOutage(cluster: Cluster | undefined): Condition | undefined {
  const reachable = findCondition(cluster?.status?.conditions, "Reachable");
  return reachable?.status === "False" && isCurrent(reachable, cluster!) ? reachable : undefined;
}

/** Returns the Release's target cluster, confined to its Grant. @throws TargetError */
export function getTarget(ctx: TargetDeps & { release: Release }): Promise<Target> {
  return getReleaseTarget(ctx, ctx.release);
}

/** Returns `Blocked` unless the Release may use its Cluster, its sources, and those sources on that Cluster. */
export function checkGrants(ctx: Omit<TargetDeps, "targets"> & SourceDeps, release: Release): Blocked | undefined {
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
