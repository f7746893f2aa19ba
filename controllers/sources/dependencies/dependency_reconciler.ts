/**
 * Fetches the dependencies of a source independently of the source itself, so an unresponsive server
 * blocks only the Releases that need it. Each dependency is downloaded once.
 * @module
 */
import { type Dependency, MAX_DEPENDENCIES, ORIGINAL_REPOSITORY_ANNOTATION } from "../../../shared/api/mod.ts";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import type { Action } from "../../../shared/kube/controller/mod.ts";
import { inParallel, type Logger, rfc3339, Semaphore } from "../../../shared/base/runtime/mod.ts";
import {
  asFailure,
  type DependencyReports,
  nextFetchDelay,
  requestedAt,
  type SourceDeps,
  SourceFailure,
  toStatusFields,
  withTimeLimit,
} from "../common/mod.ts";
import { DependencyCache, type DependencyItem, toDependency } from "./dependency_cache.ts";
import {
  describeDependency,
  getDependencyKey,
  isMovingRemote,
  type MissingDependency,
} from "../../../shared/render/pipeline/mod.ts";
import type { Source } from "./chart_locations.ts";
import type { DependencySession, Origin } from "./origin.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";

interface DependencyDeps extends Omit<SourceDeps, "client"> {
  artifacts: Pick<ArtifactStore, "has">;
  logger: Logger;
  reports: Pick<DependencyReports, "report" | "forget">;
  get(key: string): Source | undefined;
  /** Returns the copies of a GitRepository that ReleaseSets have fixed at a commit. */
  listSnapshots(source: Source): Source[];
  listDependencies(source: Source): Promise<readonly MissingDependency[]>;
  findOrigin(source: Source, dependency: MissingDependency): Origin;
  enqueue(key: string): void;
  /** Cancels all fetches in progress. */
  signal: AbortSignal;
}

/** Concurrency limits: repositories in total, and chart downloads per repository. */
const MAX_CONCURRENT_REPOSITORIES = 8;
const MAX_CONCURRENT_FETCHES = 4;
/** Interval for checking that a fetched dependency is still in the local artifact store. */
const CHECK_MS = 600_000;
const MAX_MESSAGE = 1024;

/** Computes `status.dependencies` for the sources of one kind. The main loop of their role writes it. */
export class DependencyReconciler {
  readonly #caches = new Map<string, DependencyCache>();
  readonly #tasks = new Set<Promise<void>>();
  readonly #semaphore = new Semaphore(MAX_CONCURRENT_REPOSITORIES, { hasSpare: true });

  constructor(private readonly deps: DependencyDeps) {}

  /** Starts due fetches in the background and reports the results of finished fetches. */
  async reconcile(key: string): Promise<Action> {
    const source = this.deps.get(key);
    const known = this.#caches.get(key);
    if (!source || source.metadata.deletionTimestamp || known?.uid !== (source.metadata.uid ?? "")) {
      known?.abort.abort();
    }
    if (!source || source.metadata.deletionTimestamp) {
      this.#caches.delete(key);
      this.deps.reports.forget(key);
      return { await: "change" };
    }
    const uid = source.metadata.uid ?? "";
    let cache = this.#caches.get(key);
    if (cache?.uid !== uid) this.#caches.set(key, cache = new DependencyCache(uid));
    const stored = source.status?.dependencies ?? [];
    const needs = source.spec.suspend ? stored.map(toDependency) : await this.deps.listDependencies(source);
    const followed = await this.#listSnapshotRemotes(source);
    const all = new Map([...needs, ...followed.needs].map((need) => [getDependencyKey(need), need]));
    const isComplete = all.keys().every((id) => cache.items.has(id));
    const entries = [...followed.entries, ...isComplete ? [] : this.#listInherited(source), ...stored];
    cache.update([...all.values()].slice(0, MAX_DEPENDENCIES), entries);
    this.#startDueFetches(key, source, cache);
    this.deps.reports.report(source, sortByKey(cache.items).map(([, item]) => item.entry).filter(hasResult));
    const idle = fetchableItems(source, cache).filter((item) => !cache.busy.has(getOriginKey(item)));
    const next = Math.min(...idle.map((item) => item.dueAt));
    return next === Infinity ? { await: "change" } : { after: Math.max(0, next - this.deps.clock.monotonic()) };
  }

  /**
   * A ReleaseSet's snapshot starts with the results of its original, so that moving a Release to it changes nothing. It
   * also gets the fixed versions that other snapshots have downloaded.
   */
  #listInherited({ metadata }: Source): Dependency[] {
    const name = metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
    const original = name ? this.deps.get(`${metadata.namespace}/${name}`) : undefined;
    if (!original) return [];
    const fixed = this.deps.listSnapshots(original).flatMap(({ status }) => status?.dependencies ?? [])
      .filter(({ content }) => content === undefined);
    return [...fixed, ...original.status?.dependencies ?? []].filter(isFetched);
  }

  /**
   * Returns the moving remotes that the snapshots of a repository have fetched for its current files. A fetch request
   * resolves them again in the repository itself, because a snapshot must keep what its revision was tested with. The set
   * then replaces the snapshot.
   */
  async #listSnapshotRemotes(source: Source): Promise<{ needs: MissingDependency[]; entries: Dependency[] }> {
    const needs: MissingDependency[] = [];
    const entries: Dependency[] = [];
    for (const snapshot of requestedAt(source) && !source.spec.suspend ? this.deps.listSnapshots(source) : []) {
      const dependencies = snapshot.status?.dependencies ?? [];
      const moving = dependencies.filter((entry) => isMovingRemote(entry) && isFetched(entry));
      if (moving.length === 0) continue;
      const keys = new Set(moving.map(getDependencyKey));
      const withCurrentFiles = { ...snapshot, status: { ...source.status, dependencies } } as Source;
      needs.push(...(await this.deps.listDependencies(withCurrentFiles)).filter((d) => keys.has(getDependencyKey(d))));
      entries.push(...moving);
    }
    return { needs, entries: entries.sort((a, b) => (a.lastUpdateTime ?? "").localeCompare(b.lastUpdateTime ?? "")) };
  }

  /** Resolves when no fetch is in progress. */
  async settled(): Promise<void> {
    while (this.#tasks.size > 0) await Promise.all(this.#tasks);
  }

  #startDueFetches(key: string, source: Source, cache: DependencyCache): void {
    const requestTime = requestedAt(source);
    const now = this.deps.clock.monotonic();
    const isRequested = cache.requestedAt !== undefined && cache.requestedAt !== requestTime;
    cache.requestedAt = requestTime;
    for (const item of isRequested && !source.spec.suspend ? cache.items.values() : []) item.isRequested = true;
    for (const [repository, items] of Map.groupBy(fetchableItems(source, cache), getOriginKey)) {
      if (cache.busy.has(repository)) continue;
      const origin = this.deps.findOrigin(source, items[0]!.dependency);
      // Handle fetch requests only while no fetch of this repository is running. A running fetch may have resolved the
      // reference before the request arrived, so it cannot satisfy the request.
      for (const item of items.filter(({ isRequested }) => isRequested)) {
        item.isRequested = false;
        item.isStale ||= isMovingRemote(item.dependency) && hasResult(item.entry);
        if (item.isStale || item.entry.reason !== undefined) item.dueAt = 0;
      }
      const due = items.filter((item) =>
        item.dueAt <= now ||
        (item.originId !== undefined && item.originId !== getRequiredOriginId(source, origin, item))
      );
      if (due.length === 0) continue;
      cache.busy.add(repository);
      const signal = AbortSignal.any([this.deps.signal, cache.abort.signal]);
      const task = this.#fetchFromRepository(source, origin, due, signal).finally(() => {
        cache.busy.delete(repository);
        this.#tasks.delete(task);
        this.deps.enqueue(key);
      });
      this.#tasks.add(task);
    }
  }

  /** Fetches dependencies from one repository. Errors are recorded on the items and never thrown. */
  async #fetchFromRepository(
    source: Source,
    origin: Origin,
    items: readonly DependencyItem[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, logger } = this.deps;
    let release = () => {};
    let session: DependencySession | undefined;
    const pending: DependencyItem[] = [];
    try {
      release = await this.#semaphore.acquire(signal, source.metadata.namespace);
      for (const item of items) {
        const id = getRequiredOriginId(source, origin, item);
        if (await this.#reuseStored(item, id)) continue;
        const isRestore = isFetched(item.entry) && !item.isStale && (item.originId ?? id) === id;
        if (origin.failure && !isRestore) this.#recordFailure(source, origin, item, origin.failure);
        else pending.push(item);
      }
      if (pending.length === 0) return;
      const dependencies = pending.map(({ dependency }) => dependency);
      session = await withTimeLimit(origin.timeoutMs, clock, signal, (limited) => origin.open(dependencies, limited));
      await inParallel(pending, (item) => this.#fetch(source, origin, item, session!, signal), MAX_CONCURRENT_FETCHES);
    } catch (error) {
      if (signal.aborted) return;
      const failure = asFailure(error);
      if (!(failure instanceof SourceFailure)) logger.error("Failed to fetch dependencies", error);
      for (const item of pending) this.#recordFailure(source, origin, item, failure);
    } finally {
      session?.close();
      release();
    }
  }

  /** Marks a dependency as fetched and returns true if it is still stored and its origin has not changed. */
  async #reuseStored(item: DependencyItem, id: string): Promise<boolean> {
    const { digest, reason, revision = "" } = item.entry;
    if (digest === undefined || reason !== undefined || item.isStale || (item.originId ?? id) !== id) return false;
    if (!await this.deps.artifacts.has(digest)) return false;
    item.entry = { ...item.entry, ...toStatusFields({ digest, revision }, this.deps.artifactUrl) };
    this.#recordSuccess(item, id);
    return true;
  }

  #recordSuccess(item: DependencyItem, id: string): void {
    item.failures = 0;
    item.originId = id;
    item.dueAt = this.deps.clock.monotonic() + nextFetchDelay(CHECK_MS, 0, this.deps.random);
  }

  async #fetch(
    source: Source,
    origin: Origin,
    item: DependencyItem,
    session: DependencySession,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, artifactUrl, events } = this.deps;
    const { revision, digest, version, reason } = item.entry;
    // A failed fetch has already recorded the origin, although it verified nothing.
    const sameSpec = (item.originId ?? origin.id) === origin.id && reason === undefined;
    const previous = {
      ...(revision && digest && { revision, digest }),
      version: item.isStale ? undefined : version,
      sameSpec,
    };
    try {
      const download = (limited: AbortSignal) => session.fetch(item.dependency, previous, limited);
      const found = await withTimeLimit(origin.timeoutMs, clock, signal, download);
      item.isStale = false;
      item.originId = origin.id;
      // A lost artifact that was fetched again is not a new one.
      if (found.digest === digest && found.revision === revision && await this.#reuseStored(item, origin.id)) return;
      if (source.spec.suspend || origin.isSuspended) return this.#recordFailure(source, origin, item, origin.failure);
      item.entry = {
        ...toDependency(item.dependency),
        ...toStatusFields(found, artifactUrl),
        lastUpdateTime: rfc3339(clock.now()),
      };
      this.#recordSuccess(item, origin.id);
      const { type, name, repository } = item.dependency;
      const message = type
        ? `Fetched the ${describeDependency(item.dependency)}: ${found.revision}`
        : `Fetched ${name} ${found.revision} from ${repository} as a chart dependency`;
      events.event(source, "Normal", "NewArtifact", message);
    } catch (error) {
      if (signal.aborted) throw error;
      this.#recordFailure(source, origin, item, asFailure(error));
    }
  }

  /** Schedules a retry. Only a SourceFailure is reported in the status, so API server errors are just retried. */
  #recordFailure(source: Source, origin: Origin, item: DependencyItem, failure: unknown): void {
    const { clock, random, events } = this.deps;
    item.failures++;
    item.originId = origin.id;
    item.dueAt = clock.monotonic() + nextFetchDelay(CHECK_MS, item.failures, random, failure);
    if (!(failure instanceof SourceFailure) || source.spec.suspend) return;
    const { reason } = failure;
    const { type, name, reference } = item.dependency;
    const message = (failure === origin.failure ? failure.message : origin.explain(failure)).slice(0, MAX_MESSAGE);
    if (item.entry.reason !== reason || item.entry.message !== message) {
      events.event(
        source,
        "Warning",
        "DependencyFailed",
        `${type ? describeDependency(item.dependency) : `${name} ${reference}`}: ${message}`,
      );
    }
    item.entry = { ...item.entry, reason, message };
  }
}

/** Returns the dependencies to fetch. A suspended source only restores those that it has fetched before. */
function fetchableItems(source: Source, cache: DependencyCache): DependencyItem[] {
  return [...cache.items.values()].filter((item) => !source.spec.suspend || isFetched(item.entry));
}

/**
 * Returns the ID of the origin that a dependency must have been fetched from. While the source or the origin is
 * suspended, a fetched dependency is retained, and changes to the origin take effect only after resuming.
 */
function getRequiredOriginId(source: Source, origin: Origin, item: DependencyItem): string {
  const isRetained = (source.spec.suspend || origin.isSuspended) && isFetched(item.entry);
  return isRetained ? item.originId ?? origin.id : origin.id;
}

function isFetched({ digest, reason }: Dependency): boolean {
  return digest !== undefined && reason === undefined;
}

/** Returns false until the first fetch of a dependency has succeeded or failed. */
function hasResult({ digest, reason }: Dependency): boolean {
  return digest !== undefined || reason !== undefined;
}

function getOriginKey({ dependency: { type, repository } }: DependencyItem): string {
  return `${type ?? "Chart"} ${repository}`;
}
