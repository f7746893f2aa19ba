/** Gathers the items, ConfigMaps and Clusters of a ReleaseSet, and resolves it to its desired Releases. @module */
import type { Cluster, ConfigMap, ReleaseSet } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { type DesiredRelease, ResolvedReleaseSet } from "./desired.ts";
import type { HubView } from "./hub_view.ts";
import { ItemLister, type ItemListing } from "./items.ts";
import { mayUseCluster } from "./usable_cluster.ts";

export interface SetResolution {
  resolved: ResolvedReleaseSet;
  listing: Exclude<ItemListing, { error: string }>;
  selected: Cluster[];
  /** A message if the set exceeds a limit. */
  desired: DesiredRelease[] | string;
}

/** Keeps `resolved` of one stored set identical until its spec, its items or its ConfigMaps change. */
export class ResolutionCache {
  readonly items: ItemLister = new ItemLister();
  last: { version: string; resolved: ResolvedReleaseSet } | undefined;
}

/** `error` means that the items are unknown, which must never be treated as a set without Releases. */
export async function resolveSet(
  view: HubView,
  set: ReleaseSet,
  { cache = new ResolutionCache(), signal }: { cache?: ResolutionCache; signal?: AbortSignal } = {},
): Promise<SetResolution | { error: string }> {
  const { metadata: { namespace = "", generation }, spec } = set;
  const listing = await cache.items.list(view, set);
  if ("error" in listing) return listing;

  const maps = new Map<string, ConfigMap>();
  for (const name of new Set(spec.overrides?.flatMap(({ configMap }) => configMap?.name ?? []))) {
    const map = await view.getConfigMap(namespace, name, signal);
    if (map) maps.set(name, map);
  }
  const version = [generation, ...maps.values().map(({ metadata }) => [metadata.uid, metadata.resourceVersion])].join();
  if (cache.last?.version !== version || cache.last.resolved.items !== listing.items) {
    cache.last = { version, resolved: new ResolvedReleaseSet(set, maps, listing.items) };
  }
  const { resolved } = cache.last;

  const owner = spec.clusters.namespace ?? namespace;
  const grants = view.listGrants(owner);
  const selected = (await view.listClusters(owner, signal)).filter((cluster) =>
    !cluster.metadata.deletionTimestamp && mayUseCluster(() => grants, set, cluster) &&
    selectsCluster(spec.clusters, cluster)
  );
  return { resolved, listing, selected, desired: resolved.resolve(selected) };
}
