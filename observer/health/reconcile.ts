/** The health loop's part of a reconcile. @module */
import {
  GROUP,
  type HealthRuleObject,
  type Release,
  type ReleaseInventory,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import { hasHealthPrefix } from "../../shared/api/state/mod.ts";
import type { Informer, KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import {
  type AssessedEntry,
  entryId,
  entryKey,
  healthWriter,
  type ManagedEntry,
} from "../../shared/status/inventory/mod.ts";
import { evictRender, runsToCompletion } from "../../shared/render/pipeline/mod.ts";
import {
  type ConditionResult,
  WRITE_DELAYS_MS,
  writeHealth,
  type WriteResult,
} from "../../shared/status/release/mod.ts";
import { type Target, unconfined } from "../../shared/cluster/target/mod.ts";
import {
  attachRelease,
  findAwaitedEntries,
  isRollingOut,
  type Observer,
  type ObserverContext,
  type ObserverDeps,
  type Report,
  type ReportWriter,
} from "../live/mod.ts";
import { assessEntries, type InventoryHealth, isCompletedJob, markExcluded } from "./assess_entries.ts";
import { assessHooks, hookEntry, type HookHealth, runningHooks, type StartedHook } from "./hooks.ts";
import { HealthCache } from "./cache.ts";
import { loadRules } from "./custom_rules.ts";
import { Causes } from "./causes/causes.ts";
import { confirmWatched } from "./confirm_watched.ts";
import { confirmEntries, findUnconfirmedEntries } from "./observe.ts";
import { addPodFacts, findRecovery } from "./add_pod_facts.ts";
import { createHealthRedactor, redactResults } from "./redact_results.ts";
import { StorageClasses } from "./storage_classes.ts";
import { BEING_APPLIED, computeHealthyCondition, findAssessedRender, summarizeHealth } from "./condition.ts";
import { endWithRule } from "../../shared/api/state/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";

type HealthDeps = ObserverDeps & { healthRules: Informer<HealthRuleObject>; sets: Informer<ReleaseSet> };
type HealthResults = InventoryHealth & { hooks: HookHealth[]; target?: Target };

/** Assesses the objects and hooks of Releases, and computes `Healthy`. */
export class HealthObserver implements Observer<HealthCache, HealthResults> {
  readonly conditionType = "Healthy";
  readonly unknownReason = "NotAssessed";
  readonly causes: Causes;
  readonly #deps: HealthDeps;
  readonly #classes = new WeakMap<Target, StorageClasses>();
  readonly #assessmentCounter;
  readonly #listCounter;

  constructor(deps: HealthDeps) {
    this.#deps = deps;
    this.causes = new Causes(deps);
    this.#assessmentCounter = deps.metrics.counter(
      "convoy_health_assessments_total",
      "Number of object health assessments, by state. Objects that have not been observed yet count as Unknown.",
      ["state"],
    );
    this.#listCounter = deps.metrics.counter(
      "convoy_health_confirm_lists_total",
      "Number of times the health loop listed a kind on a target cluster after a new Render was applied.",
    );
  }

  createCache(): HealthCache {
    return new HealthCache();
  }

  /** Delete hooks run while their Release is terminating. */
  followsDeletion(inventory: ReleaseInventory | undefined): boolean {
    return runningHooks(inventory).length > 0;
  }

  withdraw({ release, inventory, entries, cache }: ObserverContext<HealthCache>): Promise<WriteResult> | undefined {
    const { writer, clock } = this.#deps;
    const { conditions, healthSummary } = writer.writeCache.newest(release).status ?? {};
    if (findCondition(conditions, "Healthy")?.status !== "True" || !healthSummary) return undefined;
    // Hooks, and objects that this process has not seen before, need their watches now.
    if (runningHooks(inventory).length > 0 || entries.some((entry) => !cache.entries.has(entryId(entry)))) {
      return undefined;
    }
    const awaited = findAwaitedEntries(release, inventory);
    if (awaited.size === 0 || entries.some((entry) => !awaited.has(entryId(entry)))) return undefined;
    cache.spans.observe(release, clock.now());
    return writeHealth(writer, release, BEING_APPLIED, healthSummary, clock.now());
  }

  async observe(
    { release, inventory, entries, cache, signal }: ObserverContext<HealthCache>,
  ): Promise<HealthResults | undefined> {
    cache.spans.observe(release, this.#deps.clock.now());
    const hooks = runningHooks(inventory);
    cache.retain(new Set(entries.map(entryId)), hooks.length > 0);
    if (entries.length + hooks.length === 0) return { entries: [], after: Infinity, pending: false, hooks: [] };
    const results = await this.#assess(release, entries, hooks, cache, signal);
    return results.pending ? undefined : results;
  }

  async report(
    { release, inventory, cache }: ObserverContext<HealthCache>,
    results: HealthResults,
  ): Promise<Report | number> {
    const { writer, clock } = this.#deps;
    const redact = createHealthRedactor(this.#deps, release);
    await this.causes.explain(release, inventory, results, redact);
    await redactResults(results, inventory, redact);
    for (const result of results.entries) result.recovery = findRecovery(release, result, clock.now());
    const settleMs = settleDelay(results.entries, cache, clock.monotonic());
    if (settleMs > 0) return settleMs;
    const verdict = computeHealthyCondition(release, results.entries);
    const condition = { ...verdict, renderRef: findAssessedRender(release, results.entries, verdict.status) };
    return {
      condition,
      after: results.after,
      awaitsApply: results.entries.some((result) => !result.current),
      hasNewResults: results.entries.some((result) => result.assessedRenderRef !== result.entry.assessedRenderRef),
      writeInventory: async (inventory, unmonitored) => {
        const reset = unmonitored.filter((entry) => entry.state === "Healthy")
          .map((entry) => toUnknownResult(entry, "not monitored, because the object awaits deletion"));
        const entries = toInventoryEntries([...results.entries, ...reset], clock.now());
        const result = await healthWriter.run({ writer, inventory, entries, hooks: results.hooks });
        if (result === "written") this.causes.emitEvent(release, inventory, results);
        return result;
      },
      async writeCondition() {
        const previous = writer.writeCache.newest(release);
        const summary = summarizeHealth(results.entries);
        const result = await writeHealth(writer, release, condition, summary, clock.now());
        if (result === "written") cache.spans.record(previous, condition, summary, clock.now());
        if (condition.renderRef !== previous.status?.assessedRenderRef) {
          evictReplacedRender(writer.client, release, condition.renderRef);
        }
        return result;
      },
    };
  }

  /** Resets the entries and `Healthy` to Unknown. Each entry retains its `assessedRenderRef`. */
  reportUnknown(release: Release, entries: readonly ManagedEntry[], condition: ConditionResult): ReportWriter {
    const { writer, clock } = this.#deps;
    const results = entries.map((entry) => toUnknownResult(entry, condition.message));
    return {
      writeInventory: (inventory) =>
        healthWriter.run({ writer, inventory, entries: toInventoryEntries(results, clock.now()) }),
      writeCondition: () => writeHealth(writer, release, condition, summarizeHealth(results), clock.now()),
    };
  }

  stop(key: string): void {
    this.causes.forget(key);
  }

  async #assess(
    release: Release,
    managed: readonly ManagedEntry[],
    hooks: readonly StartedHook[],
    cache: HealthCache,
    signal: AbortSignal,
  ): Promise<HealthResults> {
    const { clock } = this.#deps;
    const eager = isRollingOut(release) && managed.some((entry) => entry.assessedRenderRef !== entry.renderRef);
    const watched = [...managed, ...hooks.filter(runsToCompletion).map(hookEntry)];
    const view = await attachRelease(this.#deps, release, watched, eager);
    const { byKind, after } = findUnconfirmedEntries(release, managed, view, cache, clock.monotonic());
    for (const [resource, unconfirmed] of byKind) {
      const ctx = { client: this.#deps.client, release, view, cache, now: clock.now() };
      const remaining = await confirmWatched(ctx, resource, unconfirmed);
      if (remaining.length === 0) continue;
      this.#listCounter.inc();
      await confirmEntries(release, resource, remaining, view, cache, signal);
    }
    const shared = unconfined(view.target);
    const classes = this.#classes.getOrInsertComputed(shared, () => new StorageClasses(shared, clock));
    const rules = await loadRules(this.#deps.client, this.#deps.healthRules, release, watched, cache);
    const results = await assessEntries(release, managed, view, cache, classes, rules, clock, signal);
    const assessed = await assessHooks(release, hooks, view, cache, rules, clock, signal);
    results.after = Math.min(results.after, after, ...assessed.map((hook) => hook.after ?? Infinity));
    if (!results.pending) {
      const hasRunningHooks = assessed.some(({ state, phase }) => state === "Running" && phase !== "Test");
      const { sets, options: { podSettleMs: settleMs } } = this.#deps;
      const { target } = view;
      await addPodFacts({ release, sets, target, rules, cache, hasRunningHooks, settleMs, clock, signal }, results);
    }
    await markExcluded(this.#deps.writer.client, release, view, results);
    for (const entry of results.entries) this.#assessmentCounter.inc({ state: entry.state ?? "Unknown" });
    return { ...results, target: view.target, hooks: assessed };
  }
}

/**
 * Returns how many milliseconds to delay the first write while new objects are Progressing. Most become healthy
 * quickly, so waiting usually saves a write.
 */
function settleDelay(entries: InventoryHealth["entries"], cache: HealthCache, now: number): number {
  const isFirst = entries.every(({ entry }) => entry.state === undefined);
  if (!isFirst || !entries.some(({ state }) => state === "Progressing")) return 0;
  cache.progressingSince ??= now;
  return Math.max(0, cache.progressingSince + WRITE_DELAYS_MS.newObjects - now);
}

/** The loops compare a new Render with its predecessor, and rarely read that one after the first result. */
function evictReplacedRender(client: KubeClient, { metadata, status }: Release, assessed: string | undefined): void {
  const [replaced, active] = status?.renders?.slice(-2) ?? [];
  if (active && active.renderRef === assessed) evictRender(client, metadata.namespace ?? "", replaced!.renderRef);
}

/** Converts results to inventory entries, omitting objects that have never been assessed. */
function toInventoryEntries(entries: InventoryHealth["entries"], now: number): AssessedEntry[] {
  return entries.flatMap((assessed) => {
    const { entry, assessedRenderRef, cause, hasOutdatedPods, pods, recovery, lastHealthy = entry.lastHealthy } =
      assessed;
    // After a Job's TTL has expired, the inventory is the only record of its completion. An outage must not erase it.
    const { state, message } = assessed.state === "Unknown" && isCompletedJob(entry) ? entry : assessed;
    if (state === undefined || assessedRenderRef === undefined) return [];
    const detail = message ? { message: endWithRule(message, assessed.ruleSuffix) } : {};
    return [{
      ...entryKey(entry),
      state,
      ...detail,
      cause,
      isStarting: assessed.isStarting || undefined,
      // Omit `lastHealthy` for Convoy's own objects, such as child Releases, if their health is ignored. This saves
      // space: a Release that follows an Argo CD or Flux repository can have 10,000 such entries, and its
      // ReleaseInventory must fit in one API request.
      lastHealthy: entry.group === GROUP && hasHealthPrefix(message, "Ignored") ? undefined : lastHealthy,
      hasOutdatedPods,
      isPromoting: assessed.isPromoting || undefined,
      isTimed: assessed.isPromoting && assessed.isTimed || undefined,
      promotedAt: entry.isPromoting && !assessed.isPromoting ? rfc3339(now) : entry.promotedAt,
      pods,
      recovery,
      assessedRenderRef,
    }];
  });
}

function toUnknownResult(entry: ManagedEntry, message: string): InventoryHealth["entries"][number] {
  const { cause, isStarting, pods, recovery, assessedRenderRef } = entry;
  return { entry, state: "Unknown", message, cause, isStarting, pods, recovery, current: false, assessedRenderRef };
}
