/**
 * Tracks which revision each Release has rendered, so that objects can move between peers without being deleted. The
 * peers of a Release are the other Releases of its namespace on the same Cluster.
 *
 * This state is only in memory. After a restart, no peer counts as having read a revision until it is reconciled, which
 * delays pruning but does not change its result.
 *
 * @module
 */
import { PeerWaits } from "./peer_waits.ts";
import { readRecordedRender, type RenderedRevision } from "./recorded_render.ts";
import { parseReleaseKey } from "../../hub/mod.ts";
import {
  type ArtifactId,
  getSourceArtifact,
  getSourceObject,
  isPartial,
  isSameRevision,
  type SourceDeps,
  type SourceOverlap,
  sourceOverlap,
  usesSameObject,
} from "../../hub/source_use/mod.ts";
import {
  findHeadArtifact,
  type Followed,
  getFollowed,
  getsSameRevisions,
  isSameSource,
  readHead,
  type SetOrder,
} from "../../releaseset/order/mod.ts";
import {
  activeRender,
  getEnvironment,
  getRestoreState,
  getSourceRef,
  type GitRepository,
  GROUP,
  isDeletionPostponed,
  listAllUses,
  listGenerators,
  matchesRevision,
  parseCommit,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  type ReleaseInventory,
  RELEASES,
  SET_ITEM,
} from "../../api/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ifReadable, type Informer, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryId, managedEntries, type ManagedEntry, monitoredEntries } from "../../status/inventory/mod.ts";
import type { WriteThroughCache } from "../../status/release/mod.ts";
import { isDeletedOrRetired, parentsInNamespace, releasesOfTenant } from "../common/mod.ts";
import {
  activePin,
  type Input,
  isCurrent,
  isObservedApplication,
  listFetchedRevisions,
  listInputs,
  readFetch,
  reasonHas,
  type Revisions,
} from "../../api/state/mod.ts";
import { carryRevisions, type CommitLookup, hasSameFiles } from "../../hub/unaffected/mod.ts";

export interface Peer {
  release: Release;
  /** Undefined if the peer's spec has changed since its last render, because it may now render other objects. */
  lastRendered: RenderedRevision | undefined;
  /** Returns the inventory entries of the peer's active Render, without stale ones. */
  entries(): ManagedEntry[];
  /** Whether one of those has this ID. */
  has(id: string): boolean;
  /** In a plan, whether it is not going to roll the change out by itself. `plannedEntries` are then its later objects. */
  isHeld?: boolean | undefined;
  plannedEntries?: ManagedEntry[];
  /** The entry IDs that it can take over, if it is a parent with another namespace or Cluster. */
  sharedIds?: ReadonlySet<string>;
}

export interface PeerDeps {
  releases: Pick<Informer<Release>, "byIndex" | "get">;
  inventories: Pick<Informer<ReleaseInventory>, "get">;
  writeCache: WriteThroughCache;
  sources: SourceDeps;
  /** Omitted in a preview. */
  sets?: SetOrder;
  /** Set if the caches have only some Clusters' Releases and inventories. */
  uncached?: KubeClient | undefined;
}

/** Tracks the rendered revisions of all Releases and the waits between them. Keys are `namespace/name`. */
export class PeerReleases {
  readonly waits: PeerWaits = new PeerWaits();
  readonly #lastRendered = new Map<string, RenderedRevision>();

  constructor(protected readonly deps: PeerDeps) {}

  get hub(): CommitLookup {
    return { releases: this.deps.releases, repositories: this.deps.sources.repositories };
  }

  get sources(): SourceDeps {
    return this.deps.sources;
  }

  get sets(): SetOrder | undefined {
    return this.deps.sets;
  }

  /**
   * Returns the namespace's other Releases on the same cluster, except observe-only ones. Terminating and retired ones are
   * omitted by default.
   */
  list(release: Release, includeUninstalling = false): Peer[] {
    const own = keyOf(release);
    return releasesOfTenant(this.deps.releases, release)
      .filter((other) => keyOf(other) !== own && (includeUninstalling || !isDeletedOrRetired(other)))
      .filter((other) => !other.spec.observeOnly)
      .map((other) => this.toPeer(other));
  }

  /** Returns the applications next to a converted Release that the other tool deploys, with their observed objects. */
  listObservers(release: Release): Peer[] {
    return (release.spec.convertedFrom ? this.listAll(release) : [])
      .filter((other) => isObservedApplication(other) && !isDeletedOrRetired(other) && keyOf(other) !== keyOf(release))
      .map((other) => this.toPeer(other));
  }

  async listParents(namespace: string): Promise<Release[]> {
    const { releases, uncached } = this.deps;
    if (!uncached) return parentsInNamespace(releases, namespace);
    const list = await ifReadable(uncached.list<Release>(RELEASES, { namespace, labelSelector: `!${RELEASE_SET}` }));
    return list?.items.filter(({ spec }) => spec.hub) ?? [];
  }

  /** Whether the Release with this key, its inventory and its peers are in the caches, if they exist. */
  isCached(key: string): boolean {
    return !this.deps.uncached || this.deps.releases.get(key) !== undefined;
  }

  async readRelease(name = ""): Promise<Release | undefined> {
    const key = parseReleaseKey(name);
    if (!key || this.isCached(name)) return this.deps.releases.get(name);
    return await ifReadable(this.deps.uncached!.get<Release>(RELEASES, key));
  }

  /** Returns the Release of the same set and item on another cluster. */
  async readCounterpart(member: Release, name: string): Promise<Release | undefined> {
    const { uncached } = this.deps;
    const { namespace = "", labels = {} } = member.metadata;
    const options = {
      namespace,
      labelSelector: `${RELEASE_SET}=${labels[RELEASE_SET]}`,
      fieldSelector: `spec.cluster.name=${name}`,
    };
    const all = uncached
      ? (await uncached.list<Release>(RELEASES, options)).items
      : this.listAll({ ...member, spec: { ...member.spec, cluster: { ...member.spec.cluster, name } } });
    return all.find(({ metadata }) =>
      [RELEASE_SET, SET_ITEM].every((label) => metadata.labels?.[label] === labels[label])
    );
  }

  /** Includes the stale entries. */
  async readEntries(name = ""): Promise<ManagedEntry[]> {
    const { inventories, writeCache, uncached } = this.deps;
    const cached = writeCache.latest("ReleaseInventory", name, inventories.get(name));
    const key = parseReleaseKey(name);
    if (!key || !uncached || (cached && this.isCached(name))) return managedEntries(cached);
    return managedEntries(await ifReadable(uncached.get<ReleaseInventory>(RELEASE_INVENTORIES, key)));
  }

  async readPeer(other: Release): Promise<Peer> {
    if (this.isCached(keyOf(other))) return this.toPeer(other);
    const entries = (await this.readEntries(keyOf(other))).filter(({ stale }) => !stale);
    return {
      release: other,
      lastRendered: this.readRecord(other),
      entries: () => entries,
      has: (id) => entries.some((entry) => entryId(entry) === id),
    };
  }

  protected readRecord(other: Release): RenderedRevision | undefined {
    const { digest, revision } = getSourceArtifact(other, this.deps.sources) ?? {};
    const record = readRecordedRender(carryRevisions(this.hub, other), revision);
    if (!record || !revision) return record;
    // A held Release records no commit that leaves its Render as it is.
    const isHeld = activePin(other) ||
      reasonHas(findCondition(other.status?.conditions, "Applied")?.reason, "holdsRender");
    const isUnaffected = isHeld && !record.next && hasSameFiles(this.hub.repositories, other);
    return record.revision === revision || isUnaffected ? { ...record, digest, revision } : record;
  }

  protected toPeer(other: Release): Peer {
    const key = keyOf(other);
    const last = this.#lastRendered.get(key);
    const isOld = (last?.generation ?? 0) < (other.metadata.generation ?? 0);
    const renderRef = last?.renderRef ?? activeRender(other.status)?.renderRef;
    if (isObservedApplication(other)) {
      const entries = (): ManagedEntry[] => monitoredEntries(this.#getInventory(key));
      return {
        release: other,
        lastRendered: undefined,
        entries,
        has: (id) => entries().some((one) => entryId(one) === id),
      };
    }
    const read = () => last && !isOld ? this.#carry(other, last) : undefined;
    return {
      release: other,
      get lastRendered() {
        return read();
      },
      entries: () => managedEntries(this.#getInventory(key)).filter((entry) => entry.renderRef === renderRef),
      has: (id) => renderRef !== undefined && indexInventory(this.#getInventory(key))?.get(id) === renderRef,
    };
  }

  /** Returns the newest artifact of what the Release follows, even if its set holds it at an earlier one. */
  findHead(release: Release): ArtifactId | undefined {
    return findHeadArtifact(this.deps.sources, getFollowed(this.deps.sources, release));
  }

  /** Whether a ReleaseSet that no longer exists has left the Release at one revision. */
  isLeftFixed(release: Release): boolean {
    return !this.sets?.findSet(release) && isFixed(release, getFollowed(this.sources, release));
  }

  /** Counts the commits that do not affect a Release as rendered. */
  #carry(release: Release, last: RenderedRevision): RenderedRevision {
    if (last.next || last.renderRef !== release.status?.renderRef) return last;
    const carried = carryRevisions(this.hub, release);
    if (carried === release) return last;
    const { digest, revision } = carried.status!.source!;
    return { ...last, digest, revision };
  }

  /** Returns every Release of the namespace on the same cluster, including this one. */
  listAll(release: Release): Release[] {
    return releasesOfTenant(this.deps.releases, release);
  }

  /** Whether the peer has rendered the newest revision of its source with its current spec. */
  isUpToDate({ release, lastRendered }: Peer): boolean {
    const { status } = release;
    const artifact = getSourceArtifact(release, this.deps.sources);
    // The status of a restored peer says nothing about the current revision.
    if (getRestoreState(release) && !(artifact && lastRendered)) return false;
    if (!artifact) return status?.renderRef !== undefined;
    if (lastRendered && isSameRevision(lastRendered, artifact)) return true;
    // The status shows whether the peer rendered the revision before the controller restarted.
    const applied = findCondition(status?.conditions, "Applied");
    const { digest, revision = "" } = status?.source ?? {};
    return applied?.status === "True" && isCurrent(applied, release) &&
      isSameRevision({ digest, revision }, artifact);
  }

  /** Whether the Release's parent no longer renders it. It then reads no further revision. */
  awaitsPrune(
    child: Release,
    ofParent: ReleaseInventory | undefined = this.deps.inventories.get(getOwner(child)?.release ?? ""),
  ): boolean {
    if (isDeletionPostponed(child)) return true;
    return findCondition(child.status?.conditions, "Applied")?.reason === "WaitingForDependency" &&
      isStaleChild(managedEntries(ofParent), child);
  }

  /** Whether the controller has not yet tried to render the newest revision of the Release's source. */
  hasUnattemptedRevision(release: Release): boolean {
    const revision = getSourceArtifact(release, this.deps.sources)?.revision;
    return revision !== undefined && revision !== carryRevisions(this.hub, release).status?.attemptedRevision;
  }

  /** Whether the specs that a parent gives its children at the newest revision of its source are unknown. */
  hasUnrenderedRevision(parent: Release): boolean {
    const revision = getSourceArtifact(parent, this.deps.sources)?.revision;
    // A parent that has no children yet records no `sourceRender`.
    const { sourceRender, next, source } = carryRevisions(this.hub, parent).status ?? {};
    return revision !== undefined && revision !== (sourceRender ?? next ?? source)?.revision;
  }

  /** Whether a Release that has not rendered its source waits only for Convoy's own work: a reconcile or a fetch, also of its parent or a generator. */
  isInBacklog(release: Release, seen: Set<Release> = new Set()): boolean {
    seen.add(release);
    const applied = findCondition(release.status?.conditions, "Applied");
    if (!applied || !isCurrent(applied, release)) return true;
    if (applied.reason === "WaitingForDependency" && !release.status?.next) {
      const { releases } = this.deps;
      const parent = getOwner(release)?.release;
      // A parent in another shard is not cached, so it is not known to be idle.
      return [...parent ? [releases.get(parent)] : [], ...listGenerators(releases, release)].some((other) =>
        !other || (!seen.has(other) && !other.spec.suspend &&
          (this.isInBacklog(other, seen) || (!other.spec.pin && this.hasUnattemptedRevision(other))))
      );
    }
    const isSuspended = listAllUses(release).some((use) => getSourceObject(this.deps.sources, use)?.spec.suspend);
    return applied.reason === "Progressing" && !isSuspended;
  }

  /** Whether the status of a Release is about to change, because it has yet to read its newest spec or commit. */
  isAboutToRender(release: Release): boolean {
    const { status, reason } = findCondition(release.status?.conditions, "Applied") ?? {};
    const isFollowing = (status === "True" || reason === "ObserveOnly") && !activePin(release);
    return this.isInBacklog(release) || (isFollowing && this.hasUnattemptedRevision(release));
  }

  sourceOverlap(a: Release, b: Release): SourceOverlap | undefined {
    return sourceOverlap(a, b, this.deps.sources);
  }

  /** Whether `other` names a GitRepository that is mistyped or not created yet, and so may have the Release's address. */
  lacksRepository(other: Release, release: Release): boolean {
    if (!other.spec.source.git || !release.spec.source.git || getEnvironment(other) !== getEnvironment(release)) {
      return false;
    }
    if (getSourceRef(other).namespace !== getSourceRef(release).namespace) return false;
    return !getSourceObject(this.sources, other) && getSourceObject(this.sources, release) !== undefined;
  }

  /**
   * Whether `other` has yet to apply a revision of something that both Releases read, so that its status is outdated.
   * A pinned Release is never behind.
   */
  isBehind(other: Release, release: Release, rendered: Revisions & { digest?: string }, wallTime: number): boolean {
    if (rendered.digest === undefined || activePin(other, wallTime)) return false;
    const { releases, sources } = this.deps;
    const lags = (own: Input, theirs: Input): boolean => {
      if (!getsSameRevisions(sources, getFollowed(sources, own.use), getFollowed(sources, theirs.use))) return false;
      const commit = own.use.spec.source.git && usesSameObject(own.use, theirs.use, sources) && own.read(rendered);
      if (commit) return !matchesRevision(theirs.applied, commit);
      // A set or an image policy can select another revision for each. Revisions have no order, so only the newest counts.
      const source = getSourceObject(sources, theirs.use);
      return theirs.applied !== (source ? readFetch(theirs, source).revision : own.read(rendered));
    };
    const inputs = listInputs(other, releases);
    return listInputs(release, releases).some((own) => inputs.some((theirs) => lags(own, theirs))) ||
      this.findUnfetched(other, release, rendered) !== undefined;
  }

  /**
   * Returns a second GitRepository of the Release's branch through which `other` has yet to get the rendered or newest commit.
   * A paused one fixes the revision, like a pin.
   */
  findUnfetched(other: Release, release: Release, rendered?: Revisions): GitRepository | undefined {
    const { releases, sources } = this.deps;
    const followed = listInputs(other, releases).map(({ use }) => getFollowed(sources, use));
    for (const { use, read } of listInputs(release, releases)) {
      const own = getFollowed(sources, use);
      const commits = [read(rendered), readHead(sources, own)].map(parseCommit);
      for (const twin of followed.filter((one) => !isSameSource(one, own) && getsSameRevisions(sources, one, own))) {
        const repository = sources.repositories.get(keyOf({ metadata: twin }))!;
        const hasFetched = listFetchedRevisions(repository).some((one) => commits.includes(parseCommit(one)));
        if (!hasFetched && !repository.spec.suspend) return repository;
      }
    }
    return undefined;
  }

  /**
   * Whether a peer that is at another revision has nevertheless rendered every change that the Release's revision has
   * for it. The peer may be at a later revision, or its ReleaseSet may have had no reason to update it.
   */
  async hasCaughtUp(peer: Peer, release: Release): Promise<boolean> {
    const { sets, sources } = this.deps;
    const other = peer.release;
    if (!sets || !peer.lastRendered || !this.isUpToDate(peer)) return false;
    const own = getFollowed(sources, release);
    const theirs = getFollowed(sources, other);
    if (!sets.haveSameHead(own, theirs)) return false;
    return sets.findSet(other)
      ? !await sets.describeBehind(other, release, !isSameSource(own, theirs))
      : !isFixed(other, theirs);
  }

  isPartial(release: Release): boolean {
    return isPartial(release, this.deps.sources);
  }

  #getInventory(key: string): ReleaseInventory | undefined {
    return this.deps.writeCache.latest("ReleaseInventory", key, this.deps.inventories.get(key));
  }

  /** Records a rendered revision, after the inventory is written. Enqueues Releases whose wait ends. */
  recordRender(key: string, lastRendered: RenderedRevision): void {
    const before = this.#lastRendered.get(key);
    this.#lastRendered.set(key, lastRendered);
    if (canonicalJson(before ?? null) !== canonicalJson(lastRendered)) this.waits.notify(key);
  }

  /** Drops the state of a deleted or terminating Release. */
  forget(key: string): void {
    this.#lastRendered.delete(key);
    this.waits.forget(key);
  }
}

const inventoryIndexes = new WeakMap<ReleaseInventory, Map<string, string>>();

/** Returns the Render of each entry by its ID. All Releases of a cluster search the same inventories. */
function indexInventory(inventory: ReleaseInventory | undefined): Map<string, string> | undefined {
  return inventory &&
    inventoryIndexes.getOrInsertComputed(
      inventory,
      () => new Map(managedEntries(inventory).map((entry) => [entryId(entry), entry.renderRef])),
    );
}

/** Whether a parent's inventory shows that it no longer renders the child. */
export function isStaleChild(ofParent: readonly ManagedEntry[], child: Release): boolean {
  return ofParent.some((entry) =>
    entry.stale && entry.group === GROUP && entry.kind === "Release" && keyOf({ metadata: entry }) === keyOf(child)
  );
}

/** Whether a ReleaseSet holds the Release's Git or OCI source at one revision. */
function isFixed({ spec: { source: { git, oci } } }: Release, followed: Followed): boolean {
  return git ? git.repository !== followed.name : oci?.resolved !== undefined;
}
