/**
 * Tracks which ReleaseSets use each shared Git snapshot, and deletes the unused snapshots. A snapshot is a copy of a
 * GitRepository that is fixed at one commit.
 *
 * A set's stored revisions name the snapshots that it still needs. Deletion in a namespace therefore waits until every
 * set there has loaded its revisions.
 * @module
 */
import {
  GIT_REPOSITORIES,
  type GitRepository,
  listSourceUses,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { inParallel } from "../../../shared/base/runtime/mod.ts";
import { type Informer, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { isSharedSnapshot } from "../../../shared/releaseset/names.ts";
import { listPinnedValues, type SourcePins } from "../../../shared/releaseset/resolve/mod.ts";
import { listInNamespace, listMembers, listRepositoryReleases, listSharedSnapshots } from "../indexes.ts";
import { deleteIfUnchanged } from "../members.ts";

interface Deps {
  client: KubeClient;
  releases: Informer<Release>;
  repositories: Informer<GitRepository>;
  sets: Informer<ReleaseSet>;
}

/** The cached snapshots whose deletion has started. No set may begin to use one. */
const deleted = new WeakSet<GitRepository>();

/** Returns a cached GitRepository, unless it is a shared snapshot that is being deleted. */
export function getRemaining(repositories: Informer<GitRepository>, key: string): GitRepository | undefined {
  const repository = repositories.get(key);
  return repository && !deleted.has(repository) ? repository : undefined;
}

/**
 * Returns the shared snapshots whose names are in `values`. Other strings in `values`, such as chart versions, are
 * ignored.
 */
export function findSharedSnapshots(
  repositories: Informer<GitRepository>,
  { metadata }: ReleaseSet,
  values: Iterable<string>,
): GitRepository[] {
  return [...values].flatMap((name) => getRemaining(repositories, `${metadata.namespace}/${name}`) ?? [])
    .filter(isSharedSnapshot);
}

/** Tracks which shared snapshots one set uses. */
export class SnapshotUses {
  /**
   * The names of the shared snapshots that the set uses, mixed with the versions of its other sources, such as charts.
   * Add a snapshot's name before using the snapshot, or it may be deleted as unused.
   */
  readonly names: Set<string> = new Set();
  /** The snapshot or version of each source in the set's newest stored revision. */
  newest: SourcePins | undefined;
  /**
   * Has one entry for each revision whose snapshots are already in `names`: the name of the Render object that stores
   * the revision. It is undefined while the set loads its revisions.
   */
  #renders: (string | undefined)[] | undefined;

  constructor(private readonly deps: Deps, private readonly onRelease: (key: string) => void) {}

  /**
   * Records that the set is loading its revisions, so the snapshots that it needs are not known yet. No shared snapshot
   * in its namespace is deleted until {@link cover} is called.
   */
  startLoading(set: ReleaseSet): void {
    this.#renders = undefined;
    // Start with the snapshots that the set's Releases read. The stored revisions may not name them, because the set
    // may have been recreated or a revision's data may have been lost.
    if (this.names.size === 0) this.#listRead(set).forEach((name) => this.names.add(name));
  }

  /**
   * Adds the snapshot names and versions in `pins` to `names`, and records that `names` now includes the snapshots of
   * every revision in the set's status.
   */
  cover({ status }: ReleaseSet, pins: readonly SourcePins[] = []): void {
    for (const value of pins.flatMap(listPinnedValues)) this.names.add(value);
    this.#renders = status?.revisions?.map(({ renderRef }) => renderRef) ?? [];
  }

  covers({ status }: ReleaseSet): boolean {
    const renders = this.#renders;
    return !!renders && (status?.revisions ?? []).every(({ renderRef }) => !renderRef || renders.includes(renderRef));
  }

  /** Removes each snapshot from `names`, unless it is in `pinned` or a Release of the set still reads it. */
  retain(set: ReleaseSet, pinned: ReadonlySet<string>): void {
    const unpinned = this.names.difference(pinned);
    if (unpinned.size === 0) return;
    const unused = unpinned.difference(this.#listRead(set));
    for (const name of unused) this.names.delete(name);
    for (const snapshot of findSharedSnapshots(this.deps.repositories, set, unused)) this.onRelease(keyOf(snapshot));
  }

  #listRead(set: ReleaseSet): Set<string> {
    const { releases, repositories } = this.deps;
    const uses = listMembers(releases, set).flatMap(listSourceUses);
    const names = new Set(uses.flatMap(({ spec }) => spec.source.git?.repository ?? []));
    return new Set(findSharedSnapshots(repositories, set, names).map(({ metadata }) => metadata.name));
  }
}

export class SharedSnapshots {
  /** Called when a snapshot may no longer be used by any set. */
  onRelease: () => void = () => {};
  readonly #bySet = new Map<string, SnapshotUses>();
  /** The keys of the snapshots that an existing set has stopped using since `deleteUnused` last completed. */
  readonly #released = new Set<string>();

  constructor(private readonly deps: Deps) {}

  /** Starts to track a set. */
  add(setKey: string): SnapshotUses {
    const uses = new SnapshotUses(this.deps, (key) => {
      this.#released.add(key);
      this.onRelease();
    });
    this.#bySet.set(setKey, uses);
    return uses;
  }

  forget(setKey: string): void {
    if (this.#bySet.delete(setKey)) this.onRelease();
  }

  listUsers({ metadata: { namespace = "", name } }: GitRepository): string[] {
    return [...this.#bySet].flatMap(([key, { names }]) =>
      names.has(name) && key.startsWith(`${namespace}/`) ? key : []
    );
  }

  /**
   * Deletes the shared snapshots that no set or Release uses. Returns false if it has skipped a namespace, because a
   * set there has not yet loaded the stored revisions that say which snapshots it needs.
   */
  async deleteUnused(signal: AbortSignal): Promise<boolean> {
    let isDone = true;
    for (const namespace of new Set(this.#listUnused().map(({ metadata }) => metadata.namespace!))) {
      if (!await this.#deleteIn(namespace, signal)) isDone = false;
    }
    if (isDone) this.#released.clear();
    return isDone;
  }

  async #deleteIn(namespace: string, signal: AbortSignal): Promise<boolean> {
    const { client, sets } = this.deps;
    const list = (): GitRepository[] => this.#listUnused().filter(({ metadata }) => metadata.namespace === namespace);
    const areLoaded = (all: readonly ReleaseSet[]): boolean =>
      all.every((set) =>
        set.metadata.namespace !== namespace || set.metadata.deletionTimestamp ||
        (this.#bySet.get(keyOf(set))?.covers(set) ?? !set.status?.revisions)
      );
    if (!areLoaded(listInNamespace(sets, namespace))) return false;
    // Before deleting a snapshot, check on the API server that no Release uses it. The cache may lag after a restore or
    // a failover. Skip the check if all candidates are in `#released`: this process has then seen a set stop using
    // them, so its cache is current.
    const candidates = new Set(list());
    const isAbandoned = candidates.values().some((snapshot) => !this.#released.has(keyOf(snapshot)));
    const releases = isAbandoned ? (await client.list<Release>(RELEASES, { namespace, signal })).items : [];
    const referenced = new Set(releases.flatMap(listSourceUses).map(sourceObjectKey));
    if (!areLoaded((await client.list<ReleaseSet>(RELEASE_SETS, { namespace, signal })).items)) return false;
    // Nothing is awaited between choosing the snapshots and adding them to `deleted`, so no set can start to use one in
    // between.
    const unused = list().filter((snapshot) => candidates.has(snapshot) && !referenced.has(keyOf(snapshot)));
    for (const snapshot of unused) deleted.add(snapshot);
    try {
      await inParallel(unused, (snapshot) => deleteIfUnchanged(client, GIT_REPOSITORIES, snapshot, signal));
    } catch (error) {
      // The snapshots may still exist. If they stayed in `deleted`, a set could neither use nor recreate them.
      for (const snapshot of unused) deleted.delete(snapshot);
      throw error;
    }
    return true;
  }

  #listUnused(): GitRepository[] {
    const { releases, repositories } = this.deps;
    const used = new Set(
      this.#bySet.entries().flatMap(([key, { names }]) => names.values().map((name) => `${key.split("/")[0]}/${name}`)),
    );
    return listSharedSnapshots(repositories).filter((snapshot) =>
      !used.has(keyOf(snapshot)) && listRepositoryReleases(releases, keyOf(snapshot)).length === 0
    );
  }
}
