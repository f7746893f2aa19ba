/** Writes the status of a source with UpdateStatus. Only the main loop of the source's role does so. @module */
import type { Dependency, PullRequestsStatus } from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { isTracing } from "../../../shared/base/tracing/mod.ts";
import {
  type Condition,
  hasReason,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { findCondition, setCondition } from "../../../shared/kube/controller/mod.ts";
import type { DependencyReports } from "./dependency_reports.ts";
import { recordFetchSpans } from "./fetch_spans.ts";

interface CommonStatus {
  observedGeneration?: number | undefined;
  conditions?: Condition[] | undefined;
  dependencies?: Dependency[] | undefined;
  pullRequests?: PullRequestsStatus | undefined;
}

export interface Ready {
  status: "True" | "False" | "Unknown";
  reason: string;
  message: string;
}

interface WriterDeps<T> {
  client: KubeClient;
  clock: Clock;
  resource: Resource;
  /** Returns the cached source. */
  get(key: string): T | undefined;
  dependencies?: DependencyReports | undefined;
  /** Adds the results of the pull request loop to a status that is about to be written. */
  amendStatus?: ((source: T, status: CommonStatus) => CommonStatus) | undefined;
}

const MAX_MESSAGE = 4096;
const RETRY_MS = 1_000;

/** The writer of one kind's status. All calls for a source come from its reconcile, so they never overlap. */
export class SourceStatusWriter<T extends KubeObject & { status?: CommonStatus | undefined }> {
  /** The last write of each source, and the resource versions that it has replaced, until the cache has it. */
  readonly #written = new Map<string, { source: T; replaced: Set<string> }>();
  /** While tracing is on, the times of each source's last fetch. */
  readonly #fetchTimes = new Map<string, { start: number; end: number }>();

  constructor(private readonly deps: WriterDeps<T>) {}

  /** The number of sources whose last status write is kept in memory, in case the cache is behind. */
  get size(): number {
    return this.#written.size;
  }

  /** Returns the cached source, or the result of the last write if the cache is behind. */
  get(key: string): T | undefined {
    const cached = this.deps.get(key);
    const written = this.#written.get(key);
    if (cached && written?.replaced.has(cached.metadata.resourceVersion ?? "")) return written.source;
    this.#written.delete(key);
    if (!cached) this.#fetchTimes.delete(key);
    return cached;
  }

  /**
   * Writes the status, with the reported dependencies, if it changed. Returns whether it was written. Passing `ready` also
   * updates `observedGeneration`. A conflict is thrown and left to the next reconcile.
   * @param reconciled the source whose spec the status describes
   */
  async write(reconciled: T, status: CommonStatus, ready: Ready | undefined, signal: AbortSignal): Promise<boolean> {
    const { client, clock, resource } = this.deps;
    const key = keyOf(reconciled);
    const latest = this.get(key);
    const { generation = 0 } = reconciled.metadata;
    // A result that is based on an earlier spec or status must conflict.
    const source = latest && equalJson(describeBasis(latest), describeBasis(reconciled)) ? latest : reconciled;
    let next: CommonStatus = {
      ...status,
      dependencies: this.deps.dependencies?.get(source) ?? source.status?.dependencies,
    };
    if (!next.dependencies?.length) delete next.dependencies;
    if (ready) {
      const message = ready.message.slice(0, MAX_MESSAGE);
      const condition = { type: "Ready", ...ready, message, observedGeneration: generation };
      next.observedGeneration = generation;
      next.conditions = setCondition(source.status?.conditions, condition, clock.now());
    }
    next = this.deps.amendStatus?.(source, next) ?? next;
    if (equalJson(next, source.status ?? {})) return false;
    try {
      const options = { subresource: "status", dropManagedFields: true, signal };
      const stored = await client.update<T>(resource, { ...source, status: next }, options);
      // Call `get` for its side effect, which drops each remembered write that the cache has since received. Otherwise
      // the writes would pile up, because a source that is fixed to a commit is seldom read again.
      for (const written of this.#written.keys()) this.get(written);
      const replaced = this.#written.get(key)?.replaced ?? new Set();
      const { resourceVersion } = source.metadata;
      if (resourceVersion && resourceVersion !== stored.metadata.resourceVersion) {
        this.#written.set(key, { source: stored, replaced: replaced.add(resourceVersion) });
      }
      const fetchTimes = this.#fetchTimes.get(key);
      if (fetchTimes) recordFetchSpans(resource.kind, source, next, fetchTimes);
      return true;
    } catch (error) {
      if (hasReason(error, "NotFound")) return false;
      throw error;
    }
  }

  /** Writes only the reported dependencies and pull requests, if they changed. */
  async writeDependencies(key: string, signal: AbortSignal): Promise<void> {
    const source = this.get(key);
    if (source && !source.metadata.deletionTimestamp) await this.write(source, source.status ?? {}, undefined, signal);
  }

  /** Waits for a fetch, which must not write the status. Writes dependencies meanwhile, so that a slow fetch delays none. */
  async awaitFetch<R>(key: string, fetch: Promise<R>, signal: AbortSignal): Promise<R> {
    const start = this.deps.clock.now();
    let writes = Promise.resolve();
    let cancelRetry = (): void => {};
    let isFetching = true;
    const write = (): void => {
      cancelRetry();
      writes = writes.then(() => this.writeDependencies(key, signal)).catch(() => {
        // After the fetch, the reconcile's own write contains the dependencies and reports any error.
        cancelRetry();
        if (isFetching) cancelRetry = this.deps.clock.after(RETRY_MS, write);
      });
    };
    const stop = this.deps.dependencies?.listen(key, write);
    try {
      return await fetch;
    } finally {
      isFetching = false;
      stop?.();
      cancelRetry();
      await writes;
      if (isTracing()) this.#fetchTimes.set(key, { start, end: this.deps.clock.now() });
    }
  }
}

/** Returns what a reconcile's result depends on. Dependencies, pull requests and annotations may change during its fetch. */
function describeBasis({ metadata, status }: KubeObject & { status?: CommonStatus | undefined }): unknown {
  const { dependencies: _dependencies, pullRequests: _pullRequests, conditions, ...own } = status ?? {};
  return [metadata.uid ?? "", metadata.generation ?? 0, own, findCondition(conditions, "Ready") ?? null];
}
