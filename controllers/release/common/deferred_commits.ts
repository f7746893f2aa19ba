/**
 * Schedules the reconciles after a commit. Releases that it affects go first. The others record several commits with one
 * write, and readers use `carryRevisions` until then. The schedule is only in memory, because a start reconciles all.
 * @module
 */
import {
  type GitRepository,
  isSameRemote,
  listSourceUses,
  type Release,
  RELEASES,
  type ReleaseStatus,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { haveSameRevisions, reasonHas } from "../../../shared/api/state/mod.ts";
import { getRelease } from "../../../shared/hub/mod.ts";
import {
  carryRevisions,
  getRenderedSource,
  hasRecordedCommits,
  hasUnchangedFiles,
  isFetched,
  loadCarried,
} from "../../../shared/hub/unaffected/mod.ts";
import { keyOf, type Resource } from "../../../shared/kube/client/mod.ts";
import { type Enqueue, findCondition } from "../../../shared/kube/controller/mod.ts";
import { releasesReadingFrom } from "../../../shared/release/common/mod.ts";
import type { ReleaseDeps } from "../../../shared/release/context.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import { statusChanged, type WriteThroughCache } from "../../../shared/status/release/mod.ts";

/** Up to this many Releases of a repository cost so little that they record each commit immediately. */
const FEW_RELEASES = 10;
/** More Releases with priority would displace the rollouts that are already running. */
const MAX_PRIORITIZED = 32;
/** The time that parents get to apply a commit, before their children are reconciled after all. */
const REVIEW_MS = 2_000;
/** The writes start after this delay, which allows three per minute, or earlier if they would not end in time. */
const FIRST_WRITE_MS = 20_500;
const LAST_WRITE_MS = 27_000;
const WRITE_INTERVAL_MS = 12;

type Deps =
  & Pick<ReleaseDeps, "releases" | "repositories" | "client" | "clock" | "shard" | "peers">
  & Pick<RoleContext, "options" | "signal">
  & { writeCache: WriteThroughCache };

export class DeferredCommits {
  #enqueue: Enqueue | undefined;
  /** The Releases that have a commit to record. Once that is due, no later commit postpones it. */
  readonly #deferred = new Map<string, { isDue: boolean; cancel(): void }>();
  /** Cancels the pending review of each repository. */
  readonly #reviews = new Map<string, () => void>();
  readonly #reconciling = new Map<string, { isWoken: boolean }>();

  constructor(private readonly deps: Deps) {}

  /** Returns the function that stops all timers. */
  start(enqueue: Enqueue): () => void {
    this.#enqueue = enqueue;
    this.deps.peers.waits.onAwaited = (key) => {
      if (this.#deferred.has(key)) this.#reconcileNow(key);
    };
    return () => {
      this.#enqueue = undefined;
      for (const { cancel } of this.#deferred.values()) cancel();
      for (const cancel of this.#reviews.values()) cancel();
      this.#deferred.clear();
    };
  }

  /** Enqueues or defers each user of a repository whose artifact or readiness has changed. */
  schedule(users: readonly Release[], old: GitRepository, repository: GitRepository): void {
    const { repositories, writeCache, options, clock, shard } = this.deps;
    const defers = isFetched(old) && users.length > (options.maxUndeferredReleases ?? FEW_RELEASES);
    const span = Math.min(users.length * WRITE_INTERVAL_MS, LAST_WRITE_MS - REVIEW_MS);
    const first = Math.min(FIRST_WRITE_MS, LAST_WRITE_MS - span);
    const affected: Release[] = [];
    for (const [index, cached] of users.entries()) {
      const release = writeCache.newest(cached);
      if (defers && hasUnchangedFiles(repositories, release) && !hasRecordedCommits(repositories, release)) {
        this.#defer(keyOf(release), first + Math.floor(span * index / users.length));
      } else affected.push(release);
    }
    // The others were held, failing or unfinished before this commit, or their files are unknown.
    const before = { get: (key: string) => key === keyOf(old) ? old : repositories.get(key) };
    const changed = new Set(defers ? affected.filter((release) => hasUnchangedFiles(before, release)) : []);
    for (const release of new Set([...changed, ...affected])) {
      this.#reconcileNow(keyOf(release), changed.has(release) && changed.size <= MAX_PRIORITIZED);
    }
    // A Release of this shard may wait for one that another shard defers.
    if (affected.length === users.length && !shard) return;
    this.#reviews.get(keyOf(repository))?.();
    this.#reviews.set(keyOf(repository), clock.after(REVIEW_MS, () => void this.#review(repository, users.map(keyOf))));
  }

  /** Enqueues a Release after progress of its parent, a set or a dependency, unless it has nothing to wait for. */
  wake(key: string): void {
    const { repositories } = this.deps;
    const running = this.#reconciling.get(key);
    const release = this.#read(key);
    const deferred = this.#deferred.get(key);
    if (running) running.isWoken = true;
    else if (!release || !hasUnchangedFiles(repositories, release)) this.#enqueue?.add(key);
    else if (deferred?.isDue) this.#enqueue?.addLast?.(key);
    else if (!deferred && !hasRecordedCommits(repositories, release)) this.#enqueue?.add(key);
  }

  /** Whether the status only records commits that are not due yet. */
  canWait(release: Release, status: ReleaseStatus): boolean {
    if (this.#deferred.get(keyOf(release))?.isDue !== false) return false;
    const carried = carryRevisions(this.deps, release);
    return carried !== release && !statusChanged(withoutAppliedMessage(carried.status!), withoutAppliedMessage(status));
  }

  /** Marks a reconcile until the result is disposed. Its status is unknown until then. */
  track(key: string): Disposable {
    const release = this.#read(key);
    const before = release && getRenderedSource(release);
    const running = { isWoken: false };
    this.#reconciling.set(key, running);
    return {
      [Symbol.dispose]: () => {
        this.#reconciling.delete(key);
        if (this.#deferred.has(key)) this.#reschedule(key, before);
        if (running.isWoken) this.wake(key);
      },
    };
  }

  /** A commit may have arrived after the reconcile read its source. */
  #reschedule(key: string, before: ReleaseStatus["source"]): void {
    const { repositories } = this.deps;
    const release = this.#read(key);
    if (!release || hasRecordedCommits(repositories, release)) return this.#forget(key);
    if (!hasUnchangedFiles(repositories, release)) return this.#reconcileNow(key);
    if (!this.#deferred.get(key)!.isDue || haveSameRevisions(before, getRenderedSource(release)!)) return;
    this.#forget(key);
    this.#defer(key, FIRST_WRITE_MS);
  }

  /** Enqueues the Releases for which readers have no evidence, and those that no write of a deferred one will wake. */
  async #review(repository: GitRepository, keys: readonly string[]): Promise<void> {
    const { releases, repositories, peers } = this.deps;
    this.#reviews.delete(keyOf(repository));
    const deferred = keys.filter((key) => this.#deferred.has(key)).flatMap((key) => this.#read(key) ?? []);
    const managers = new Map<string, Promise<Release | undefined>>();
    for (const release of new Set([...deferred, ...deferred.flatMap((one) => releasesReadingFrom(releases, one))])) {
      if (await this.#carry(release, managers) === release) this.#reconcileNow(keyOf(release));
      else peers.waits.notify(keyOf(release));
    }
    for (const release of releases.list()) {
      if (!reasonHas(findCondition(release.status?.conditions, "Applied")?.reason, "waitsForReleases")) continue;
      const urls = listSourceUses(release).flatMap((use) => repositories.get(sourceObjectKey(use))?.spec.url ?? []);
      if (urls.some((url) => isSameRemote(url, repository.spec.url))) this.#enqueue?.add(keyOf(release));
    }
  }

  /** @param managers shares the Releases that were read from other shards. One that cannot be read is no evidence */
  async #carry(release: Release, managers: Map<string, Promise<Release | undefined>>): Promise<Release> {
    const { deps } = this;
    if (!deps.shard) return carryRevisions(deps, release);
    const read = (key: string) => getRelease(deps, key, deps.signal).catch(() => undefined);
    const load = async <T>(resource: Resource, key: string): Promise<T | undefined> =>
      resource === RELEASES ? await managers.getOrInsertComputed(key, read) as T : undefined;
    return (await loadCarried(release, deps, load)).carried;
  }

  #defer(key: string, delay: number): void {
    if (this.#deferred.has(key)) return;
    const cancel = this.deps.clock.after(delay, () => {
      this.#deferred.set(key, { isDue: true, cancel });
      this.#enqueue?.addLast?.(key);
    });
    this.#deferred.set(key, { isDue: false, cancel });
  }

  #reconcileNow(key: string, priority = false): void {
    this.#forget(key);
    this.#enqueue?.add(key, priority);
  }

  #forget(key: string): void {
    this.#deferred.get(key)?.cancel();
    this.#deferred.delete(key);
  }

  #read(key: string): Release | undefined {
    const cached = this.deps.releases.get(key);
    return cached && this.deps.writeCache.newest(cached);
  }
}

/** That message names the revision. */
function withoutAppliedMessage(status: ReleaseStatus): ReleaseStatus {
  const conditions = status.conditions?.map((one) => one.type === "Applied" ? { ...one, message: "" } : one);
  return { ...status, conditions };
}
