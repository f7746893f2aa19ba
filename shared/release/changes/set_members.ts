/**
 * Decides which Releases are deleted when a parent Release prunes their ReleaseSet, and which of them leave their
 * deployed objects on the cluster.
 * @module
 */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  isOrphaned,
  type Release,
  RELEASE_SET,
  RELEASES,
  type ReleaseSet,
  SET_ITEM,
  SET_REVISION,
} from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { findKeepMarker, unlessForbidden } from "../../cluster/deletion/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { createManifestFinder, setLabel } from "../../hub/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { wouldKeepObjects } from "../../releaseset/removal/protections.ts";
import { loadRevision } from "../../releaseset/resolve/mod.ts";
import { type ManagedEntry, toEntryKey } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { SetMember } from "./change_set.ts";

/**
 * Lists the Releases that have the ReleaseSet's label. It asks the API server instead of the cache, because a
 * controller replica that handles only some of the clusters caches only their Releases.
 */
export async function listLabeled({ client }: Uses<"client">, namespace: string, set: string): Promise<Release[]> {
  const options = { namespace, labelSelector: `${RELEASE_SET}=${setLabel(set)}` };
  return (await unlessForbidden(client.list<Release>(RELEASES, options)))?.items ?? [];
}

/**
 * Returns the Releases that the set has created and still selects. It leaves out a Release that has a marker against
 * pruning, that has its own manifest in the parent Release, or that another Release applies.
 */
export async function listSetMembers(
  ctx: Uses<"release" | "client" | "objects">,
  set: ReleaseSet,
  { renderRef, version, wave }: ManagedEntry,
): Promise<SetMember[]> {
  const { release: parent, client } = ctx;
  const { metadata: { namespace = "", name }, spec, status } = set;
  const scope = { namespace: spec.clusters.namespace ?? namespace };
  // Tolerate Forbidden, and then skip the check of the clusters below. A dry run uses the requesting user's
  // permissions, and that user may be unable to list Clusters that another namespace shares with the set.
  const listed = await unlessForbidden(client.list<Cluster>(CLUSTERS, scope));
  const clusters = new Map(listed?.items.map((cluster) => [keyOf(cluster), cluster]));
  const { releases: unmatched = [], count = 0 } = status?.unmatched ?? {};
  const mayLackItems = spec.items !== undefined && count > unmatched.length;
  const needsRevision = mayLackItems || spec.overrides?.some(({ configMap }) => configMap?.as === "Spec");
  const revision = needsRevision ? await unlessForbidden(loadRevision(client, set, status?.revision ?? "")) : undefined;
  const findManifest = createManifestFinder(ctx.objects, parent);
  return (await listLabeled(ctx, namespace, name)).flatMap((release): SetMember[] => {
    const { metadata } = release;
    const key = toEntryKey(release);
    const owner = getOwner(release)?.release ?? keyOf(parent);
    if (!metadata.annotations?.[SET_REVISION] || owner !== keyOf(parent) || findManifest(key)) return [];
    if (findKeepMarker(release, "prune") || unmatched.includes(metadata.name)) return [];
    const cluster = clusters.get(clusterKey(release));
    if (listed && !(cluster && selectsCluster(spec.clusters, cluster))) return [];
    const desired = cluster &&
      revision?.resolveCluster(cluster).find(({ item }) => item === metadata.labels?.[SET_ITEM])?.content;
    if (mayLackItems && !desired) return [];
    const built = desired && "digest" in desired ? desired.spec : undefined;
    const keepsObjects = isOrphaned(release) || wouldKeepObjects(set, release, cluster, built);
    return [{ release, entry: { ...key, renderRef, version, wave, stale: true, removedSet: name, keepsObjects } }];
  });
}
