/** Reads what a set would build its Releases from now: its items, ConfigMaps, Clusters and source revisions. @module */
import { type Cluster, type ConfigMap, type ReleaseSet, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { readReferenceVersion } from "../../../shared/render/inputs/mod.ts";
import { formatReference, type ReferenceVersions } from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { Child } from "../../../shared/hub/parent/mod.ts";
import {
  type DesiredRelease,
  type HubView,
  type PullRequestSelection,
  ResolutionCache,
  type ResolvedReleaseSet,
  type ResolvedRevision,
  type ResolvedSources,
  resolveSet,
  SetRevision,
} from "../../../shared/releaseset/resolve/mod.ts";
import type { SetDeps } from "../deps.ts";
import { describeChild } from "../sources/parent.ts";
import { type DataObjects, ReferencedObjects } from "../sources/referenced_objects.ts";
import { resolveSources } from "../sources/resolve_sources.ts";
import type { SnapshotUses } from "../sources/shared_snapshots.ts";
import { SourceCache } from "../sources/source_cache.ts";

export interface CurrentInputs {
  candidate: SetRevision;
  resolved: ResolvedReleaseSet;
  desired: readonly DesiredRelease[];
  sources: ResolvedRevision;
  /** The set as the Release that manages it must have applied it, if there is such a Release. */
  child: Child | undefined;
  /** The items may be outdated or have the same name, so nothing may be deleted. */
  isOutdated: boolean;
  /** The ConfigMaps and Secrets of the overrides and of the Releases. */
  references?: ReferenceVersions;
  itemsRevision: string | undefined;
  pullRequests?: PullRequestSelection | undefined;
}

/** Why the set cannot record a new revision. */
export interface InputWait {
  reason: "WaitingForSource" | "LimitExceeded" | "PinOutdated";
  message: string;
  /** Whether the wait is too short to be reported. */
  isBrief?: boolean | undefined;
  /** Whether the sync request is handled nevertheless. */
  isSynced?: boolean;
  /** The new value of `status.sources`, if the sources were resolved. */
  sources?: ResolvedSources["sources"];
  /** What has to be added to `status.pinnedArtifacts`, so that the wait can end. */
  artifacts?: ResolvedRevision["artifacts"];
}

/** Reads the inputs of one set, and caches what is expensive to compute. */
export class InputReader {
  readonly sourceCache: SourceCache;
  readonly #cache = new ResolutionCache();
  readonly #overrides = new ReferencedObjects();
  /** The set's generation and sync request at the last call of `#readOverrides`. */
  #basis: string | undefined;

  constructor(set: ReleaseSet, uses: SnapshotUses) {
    this.sourceCache = new SourceCache(set, uses);
  }

  /** @param selected the Clusters that `spec.clusters` selects */
  async read(
    deps: SetDeps,
    set: ReleaseSet,
    selected: readonly Cluster[],
    signal: AbortSignal,
  ): Promise<CurrentInputs | InputWait> {
    const maps = await this.#readOverrides(deps, set, signal);
    const view: HubView = {
      ...deps,
      listClusters: () => selected,
      getConfigMap: (_, name) =>
        Promise.resolve(maps.get(formatReference({ kind: "ConfigMap", name })) as ConfigMap | undefined),
    };
    const result = await resolveSet(view, set, { cache: this.#cache, signal });
    if ("error" in result) return { reason: "WaitingForSource", message: result.error };
    const { resolved, listing, desired } = result;
    if (typeof desired === "string") return { reason: "LimitExceeded", message: desired };
    const child = describeChild(deps, set, desired);
    const sources = await resolveSources({ ...deps, sourceCache: this.sourceCache }, set, resolved, desired, signal);
    if (sources.waiting !== undefined) {
      return {
        reason: "WaitingForSource",
        message: sources.waiting,
        isBrief: sources.isBrief,
        sources: sources.sources,
        artifacts: sources.artifacts,
      };
    }
    const references = new Map(sources.references);
    for (const [id, map] of maps) references.set(id, readReferenceVersion(map));
    deps.dataWatches?.follow(keyOf(set), [...references.keys()]);
    return {
      references,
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

  /**
   * Reads the ConfigMaps that `spec.overrides` names. It bypasses the cache after a spec change or a sync request,
   * because a user may have changed the ConfigMaps at the same time.
   */
  async #readOverrides(deps: SetDeps, { metadata, spec }: ReleaseSet, signal: AbortSignal): Promise<DataObjects> {
    const basis = `${metadata.generation} ${metadata.annotations?.[SYNC_REQUESTED_AT]}`;
    const names = spec.overrides?.flatMap(({ configMap }) => configMap?.name ?? []) ?? [];
    const references = names.map((name) => ({ kind: "ConfigMap" as const, name }));
    const maps = await this.#overrides.read(deps, metadata.namespace!, references, basis !== this.#basis, signal);
    this.#basis = basis;
    return maps;
  }
}
