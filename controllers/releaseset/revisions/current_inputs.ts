/** Reads what a set would build its Releases from now: its items, ConfigMaps, Clusters and source revisions. @module */
import {
  type Cluster,
  CONFIG_MAPS,
  type ConfigMap,
  type ReleaseSet,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { Child } from "../../common/parent/mod.ts";
import {
  type DesiredRelease,
  type Item,
  ItemLister,
  type PullRequestSelection,
  ResolvedReleaseSet,
  type ResolvedRevision,
  type ResolvedSources,
  SetRevision,
} from "../../common/release_set/mod.ts";
import type { SetDeps } from "../deps.ts";
import { describeChild } from "../sources/parent.ts";
import { resolveSources } from "../sources/resolve_sources.ts";
import { SourceCache } from "../sources/source_cache.ts";

/** How long the ConfigMaps that overrides reference are cached, unless a sync is requested. */
const CONFIG_MAP_TTL_MS = 10_000;

export interface CurrentInputs {
  candidate: SetRevision;
  resolved: ResolvedReleaseSet;
  desired: readonly DesiredRelease[];
  sources: ResolvedRevision;
  /** The set as the Release that manages it must have applied it, if there is such a Release. */
  child: Child | undefined;
  /** The items may be outdated or have the same name, so nothing may be deleted. */
  isOutdated: boolean;
  itemsRevision: string | undefined;
  pullRequests?: PullRequestSelection | undefined;
}

/** Why the set cannot record a new revision. */
export interface InputWait {
  reason: "WaitingForSource" | "LimitExceeded" | "PinOutdated";
  message: string;
  /** The new value of `status.sources`, if the sources were resolved. */
  sources?: ResolvedSources["sources"];
  /** What has to be added to `status.pinnedArtifacts`, so that the wait can end. */
  artifacts?: ResolvedRevision["artifacts"];
}

/** Reads the inputs of one set, and caches what is expensive to compute. */
export class InputReader {
  readonly sourceCache: SourceCache;
  readonly #items = new ItemLister();
  #resolved: ResolvedReleaseSet | undefined;
  #maps: { at: number; sync: string | undefined; found: Map<string, ConfigMap> } | undefined;

  constructor(set: ReleaseSet) {
    this.sourceCache = new SourceCache(set);
  }

  /** @param selected the Clusters that `spec.clusters` selects */
  async read(
    deps: SetDeps,
    set: ReleaseSet,
    selected: readonly Cluster[],
    signal: AbortSignal,
  ): Promise<CurrentInputs | InputWait> {
    const listing = await this.#items.list(deps, set);
    if ("error" in listing) return { reason: "WaitingForSource", message: listing.error };
    const resolved = await this.#resolveSet(deps, set, listing.items, signal);
    const desired = resolved.resolve(selected);
    if (typeof desired === "string") return { reason: "LimitExceeded", message: desired };
    const child = describeChild(deps, set, desired);
    const sources = await resolveSources({ ...deps, sourceCache: this.sourceCache }, set, resolved, desired, signal);
    if (sources.waiting !== undefined) {
      return {
        reason: "WaitingForSource",
        message: sources.waiting,
        sources: sources.sources,
        artifacts: sources.artifacts,
      };
    }
    return {
      candidate: SetRevision.capture(resolved, selected, desired, sources.pins),
      resolved,
      desired,
      sources,
      child,
      itemsRevision: listing.revision,
      pullRequests: listing.pullRequests,
      isOutdated: listing.isOutdated === true || desired.some(({ content }) => "isCollision" in content),
    };
  }

  async #resolveSet(
    { client, clock }: SetDeps,
    set: ReleaseSet,
    items: readonly Item[] | undefined,
    signal: AbortSignal,
  ): Promise<ResolvedReleaseSet> {
    const now = clock.monotonic();
    const isFresh = this.#resolved?.set.metadata.generation === set.metadata.generation;
    const sync = set.metadata.annotations?.[SYNC_REQUESTED_AT];
    if (!this.#maps || !isFresh || this.#maps.sync !== sync || now - this.#maps.at >= CONFIG_MAP_TTL_MS) {
      const found = new Map<string, ConfigMap>();
      for (const name of new Set((set.spec.overrides ?? []).flatMap((o) => o.configMap?.name ?? []))) {
        const key = { namespace: set.metadata.namespace ?? "", name };
        const map = await ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, key, { signal }));
        if (map) found.set(name, map);
      }
      const isSame = this.#maps && formatVersions(this.#maps.found) === formatVersions(found);
      this.#maps = { at: now, sync, found: isSame ? this.#maps!.found : found };
    }
    if (!isFresh || this.#resolved!.maps !== this.#maps.found || this.#resolved!.items !== items) {
      this.#resolved = new ResolvedReleaseSet(set, this.#maps.found, items);
    }
    return this.#resolved!;
  }
}

function formatVersions(maps: ReadonlyMap<string, ConfigMap>): string {
  return [...maps].map(([name, { metadata }]) => `${name} ${metadata.uid} ${metadata.resourceVersion}`).join();
}
