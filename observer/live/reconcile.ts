/** The steps of one reconcile that the drift and health loops share. @module */
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import type { GrantDeps } from "../../shared/cluster/target/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";
import { type Action, findCondition } from "../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { entryId, type ManagedEntry, monitoredEntries } from "../../shared/status/inventory/mod.ts";
import {
  type ConditionResult,
  selectObserverDelay,
  WRITE_DELAYS_MS,
  WriteFailures,
  type WriterDeps,
  type WriteResult,
  WriteThrottle,
} from "../../shared/status/release/mod.ts";
import { activeEntries, awaitsEmptyRender, checkApplyProgress, isRollingOut } from "./applied.ts";
import { KeyedCache, type ReleaseCache } from "./cache.ts";
import { classifyClusterError, unknownCondition } from "./conditions.ts";
import type { LiveObjects } from "./live_objects.ts";
import { APPLY_WAIT_MS } from "./schedule.ts";

/** The requeue delay while a Release's cluster is unreachable. */
const UNREACHABLE_RETRY_MS = 15_000;
/** The requeue delay while one of a Release's watches has not synced. */
const UNSYNCED_RETRY_MS = 5_000;
const TERMINATING_MESSAGE = "The Release is being deleted, so its objects are no longer monitored";

export interface ObserverDeps
  extends GrantDeps, Pick<RoleContext, "client" | "clock" | "events" | "logger" | "metrics" | "options"> {
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
  live: LiveObjects;
  writer: WriterDeps;
  enqueue(key: string): void;
}

/** The inputs of one reconcile. */
export interface ObserverContext<Cache> {
  key: string;
  release: Release;
  inventory: ReleaseInventory | undefined;
  /** The entries to monitor. A terminating Release has none, because its objects are expected to disappear. */
  entries: readonly ManagedEntry[];
  cache: Cache;
  /** The monotonic time of the first change that this reconcile covers. */
  changedAt: number;
  signal: AbortSignal;
}

/** Stores results through the loop's own writers. */
export interface ReportWriter {
  /** Writes the results to the inventory, and resets those of the `unmonitored` entries, which await deletion. */
  writeInventory(inventory: ReleaseInventory, unmonitored: readonly ManagedEntry[]): Promise<WriteResult>;
  writeCondition(): Promise<WriteResult>;
}

/** The results of one reconcile, ready to be written. */
export interface Report extends ReportWriter {
  condition: ConditionResult;
  /** The delay in milliseconds after which a result can change without an event. */
  after: number;
  /** Whether an entry can get its result only after the Release controller has applied it. */
  awaitsApply?: boolean;
  /** Whether an entry has its first result for a Render, so that the inventory is certain to be written. */
  hasNewResults?: boolean;
  /**
   * Whether the report repeats a result that an earlier process stored and this one has not checked yet. The Release
   * then does not count as assessed in the heartbeat.
   */
  hasInheritedResults?: boolean;
}

/** The parts of a reconcile in which the two loops differ. */
export interface Observer<Cache, Results> {
  readonly conditionType: "InSync" | "Healthy";
  /** The reason of the condition while the objects are not monitored. */
  readonly unknownReason: string;
  createCache(): Cache;
  /** Whether a terminating Release still needs results in its inventory. */
  followsDeletion?(inventory: ReleaseInventory | undefined): boolean;
  /**
   * Withdraws the condition without reading any object, if a rollout has started and none can be assessed yet.
   * Otherwise returns undefined. A loop without this method is not run for the start of a rollout.
   */
  withdraw?(ctx: ObserverContext<Cache>): Promise<WriteResult> | undefined;
  /** Reads the target cluster. Returns undefined if a watch has not synced. */
  observe(ctx: ObserverContext<Cache>): Promise<Results | undefined>;
  /**
   * Returns what to write, or a delay in milliseconds if the results are likely to change soon, so that a write would
   * be wasted.
   */
  report(ctx: ObserverContext<Cache>, results: Results): Report | Promise<Report | number>;
  /** Returns a writer that sets the condition and the results of these entries to Unknown. */
  reportUnknown(release: Release, entries: readonly ManagedEntry[], condition: ConditionResult): ReportWriter;
  /** Stops the background work for a Release that was deleted or whose cluster is unusable. */
  stop?(key: string): void;
}

/** Reconciles Releases for one loop. A Release must not be reconciled concurrently. */
export class ObserverReconciler<Cache extends ReleaseCache, Results> {
  readonly caches: KeyedCache<Cache>;
  readonly #failures = new WriteFailures();
  readonly #throttle = new WriteThrottle();

  /** @param markAssessed Records for the heartbeat that a Release's stored results are current, even if Unknown. */
  constructor(
    private readonly deps: ObserverDeps,
    private readonly observer: Observer<Cache, Results>,
    private readonly markAssessed: (key: string) => void,
  ) {
    this.caches = new KeyedCache(() => observer.createCache());
  }

  /** Returns the ms until the Release's write interval ends, which is not positive if it has ended. */
  untilWritable(key: string): number {
    const { clock, options } = this.deps;
    return (this.caches.peek(key)?.writtenAt ?? -Infinity) + options.healthWriteMs - clock.monotonic();
  }

  async reconcile(
    key: string,
    changedAt: number,
    signal: AbortSignal,
  ): Promise<Action & { hasProgressed?: (() => boolean) | undefined }> {
    const { releases, inventories, writer } = this.deps;
    const release = releases.get(key);
    if (!release) {
      this.#throttle.forget(key);
      this.#forget(key);
      return { await: "change" };
    }
    const inventory = writer.writeCache.latest<ReleaseInventory>("ReleaseInventory", key, inventories.get(key));
    const isTerminating = release.metadata.deletionTimestamp !== undefined;
    const resetAfter = isTerminating ? await this.#resetCondition(key, release, inventory) : Infinity;
    if (isTerminating && !this.observer.followsDeletion?.(inventory)) {
      this.#forget(key);
      return toAction(resetAfter);
    }
    const entries = isTerminating ? [] : activeEntries(release, monitoredEntries(inventory));
    const cache = this.caches.get(key, release);
    const ctx = { key, release, inventory, entries, cache, changedAt, signal };
    const { after, awaitsApply } = await this.#update(ctx).catch((error) => this.#reportError(ctx, error));
    const hasProgressed = awaitsApply && !isTerminating ? checkApplyProgress(releases, release) : undefined;
    return { ...toAction(Math.min(Math.max(after, this.untilWritable(key)), resetAfter)), hasProgressed };
  }

  /** Observes a Release and writes the results, at most once per `healthWriteMs`. */
  async #update(ctx: ObserverContext<Cache>): Promise<Pick<Report, "after" | "awaitsApply">> {
    const wait = this.untilWritable(ctx.key);
    if (wait > 0) return { after: wait };
    const withdrawal = this.observer.withdraw?.(ctx);
    if (withdrawal) {
      this.#recordWrite(ctx.cache, await withdrawal);
      return { after: APPLY_WAIT_MS, awaitsApply: true };
    }
    let results: Results | undefined;
    try {
      results = await this.observer.observe(ctx);
    } catch (error) {
      const failure = classifyClusterError(error, this.observer.unknownReason);
      if (!failure) throw error;
      await this.#writeOutage(ctx, failure);
      return { after: UNREACHABLE_RETRY_MS };
    }
    // The watch enqueues the Release once it has synced. If it never syncs, the cluster is reported as unreachable.
    if (!results) return { after: UNSYNCED_RETRY_MS };
    const report = await this.observer.report(ctx, results);
    if (typeof report === "number") return { after: report };
    const { after, isInBacklog } = await this.#writeReport(ctx, report);
    return { after, awaitsApply: isInBacklog || report.awaitsApply || awaitsEmptyRender(ctx.release, ctx.inventory) };
  }

  /**
   * Writes the results to the ReleaseInventory. Then writes this loop's condition (`InSync` or `Healthy`) to the
   * Release, or postpones that write to save requests.
   * @returns `after` is the requeue delay in ms. `isInBacklog` is true if the write waits for the Release controller to
   * reconcile the Release
   */
  async #writeReport(ctx: ObserverContext<Cache>, report: Report): Promise<{ after: number; isInBacklog: boolean }> {
    const { clock, writer } = this.deps;
    const { key, release, inventory, entries, cache } = ctx;
    let after = report.after;
    let isInBacklog = false;
    if (release.metadata.deletionTimestamp) {
      this.#recordWrite(cache, inventory && await report.writeInventory(inventory, []));
    } else {
      const unmonitored = findUnmonitored(inventory, entries, cache, report.hasNewResults ?? false, clock.monotonic());
      this.#recordWrite(cache, inventory && await report.writeInventory(inventory, unmonitored.entries));
      const phase = entries.length > 0 ? "Monitored" : isRollingOut(release) ? "Starting" : "Idle";
      const latest = writer.writeCache.newest(release);
      const maxMs = selectObserverDelay(latest, this.observer.conditionType, report.condition, phase);
      // Reporting that nothing is applied yet would cost two writes for every Release in the controller's backlog.
      isInBacklog = maxMs > 0 && phase === "Starting" && !findCondition(latest.status?.conditions, "Applied");
      if (isInBacklog) this.#throttle.forget(key);
      const delay = isInBacklog ? Infinity : this.#throttle.delay(key, maxMs, clock.monotonic());
      if (delay === 0) this.#recordWrite(cache, await report.writeCondition());
      after = Math.min(after, unmonitored.after, delay || Infinity);
    }
    this.#failures.forget(key);
    if (!report.hasInheritedResults) this.markAssessed(key);
    return { after, isInBacklog };
  }

  /**
   * Sets `InSync` or `Healthy` to Unknown if Convoy's API server keeps rejecting this loop's writes of results. Always
   * rethrows `error`.
   */
  async #reportError({ key, release, entries }: ObserverContext<Cache>, error: unknown): Promise<never> {
    const message = this.#failures.record(key, error, this.deps.clock.monotonic());
    if (message) {
      const report = this.observer.reportUnknown(release, entries, unknownCondition("WriteFailed", message));
      // A failure of this write is ignored. The original error is more useful, and is thrown so that it is logged.
      await report.writeCondition().then(() => this.markAssessed(key), () => {});
    }
    throw error;
  }

  /** Sets the condition and the entries to Unknown, so that old results are not shown during an outage. */
  async #writeOutage(ctx: ObserverContext<Cache>, failure: ConditionResult): Promise<void> {
    const { key, release, inventory, entries, cache } = ctx;
    this.observer.stop?.(key);
    if (!release.metadata.deletionTimestamp) {
      const report = this.observer.reportUnknown(release, entries, failure);
      this.#recordWrite(cache, inventory && await report.writeInventory(inventory, []));
      this.#recordWrite(cache, await report.writeCondition());
      this.#throttle.forget(key);
    }
    this.markAssessed(key);
  }

  /**
   * Sets the condition of a terminating Release to Unknown, because its objects are no longer monitored. The write is
   * delayed, so that a quick deletion needs none. The inventory is not written, because it may be deleted already.
   * Returns the requeue delay in ms.
   */
  async #resetCondition(key: string, release: Release, inventory: ReleaseInventory | undefined): Promise<number> {
    const { clock, writer } = this.deps;
    const { conditionType, unknownReason } = this.observer;
    const stored = findCondition(writer.writeCache.newest(release).status?.conditions, conditionType);
    if (!stored || stored.status === "Unknown") return Infinity;
    const delay = this.#throttle.delay(key, WRITE_DELAYS_MS.deletion, clock.monotonic());
    if (delay > 0) return delay;
    const condition = unknownCondition(unknownReason, TERMINATING_MESSAGE);
    await this.observer.reportUnknown(release, monitoredEntries(inventory), condition).writeCondition();
    return Infinity;
  }

  #recordWrite(cache: Cache, result: WriteResult | undefined): void {
    if (result === "written") cache.writtenAt = this.deps.clock.monotonic();
  }

  #forget(key: string): void {
    this.#failures.forget(key);
    this.deps.live.detach(key);
    this.caches.delete(key);
    this.observer.stop?.(key);
    this.markAssessed(key);
  }
}

function toAction(after: number): Action {
  return after === Infinity ? { await: "change" } : { after: Math.ceil(after) };
}

/**
 * Returns the entries that await deletion and whose results must become Unknown now, and the requeue delay in ms. Most
 * such entries are pruned soon, so their reset is delayed unless it can join another write.
 * @param active The entries that are still monitored.
 * @param isWriting Whether the loop writes the inventory anyway.
 * @param now The monotonic time.
 */
function findUnmonitored(
  inventory: ReleaseInventory | undefined,
  active: readonly ManagedEntry[],
  cache: ReleaseCache,
  isWriting: boolean,
  now: number,
): { entries: ManagedEntry[]; after: number } {
  const ids = new Set(active.map(entryId));
  const entries = monitoredEntries(inventory).filter((entry) => !ids.has(entryId(entry)));
  cache.unmonitoredSince = entries.length > 0 ? cache.unmonitoredSince ?? now : undefined;
  const after = (cache.unmonitoredSince ?? Infinity) + WRITE_DELAYS_MS.unmonitoredEntries - now;
  return isWriting || after <= 0 ? { entries, after: Infinity } : { entries: [], after };
}
