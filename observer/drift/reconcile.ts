/** The drift loop's part of a reconcile. @module */
import { clusterKey, type ObservedVersions, type Release } from "../../shared/api/mod.ts";
import {
  formatEntry,
  isObservedApplication,
  isReadOnly,
  readReleaseState,
  UNPRUNED,
} from "../../shared/api/state/mod.ts";
import { formatList } from "../../shared/base/format/mod.ts";
import { msUntilExpiry } from "../../shared/cluster/apply/mod.ts";
import { tryGetRender } from "../../shared/render/pipeline/mod.ts";
import {
  type CheckedEntry,
  driftWriter,
  entryId,
  isObserved,
  type ManagedEntry,
} from "../../shared/status/inventory/mod.ts";
import { type ConditionResult, writeInSync } from "../../shared/status/release/mod.ts";
import {
  attachRelease,
  findMonitoredRender,
  isRollingOut,
  type Observer,
  type ObserverContext,
  type ObserverDeps,
  type Report,
  type ReportWriter,
} from "../live/mod.ts";
import { DriftCache } from "./cache.ts";
import { type CheckSummary, DriftChecks, sweepOffset } from "./checks.ts";
import { computeInSyncCondition } from "./condition.ts";
import { isStoredResultTrusted, toInventoryEntries, toUnknownEntry } from "./entries.ts";
import { emitDriftEvents } from "./events.ts";
import { describeObservedVersions } from "./observed_versions.ts";
import { readRejection } from "./rejection.ts";
import { checkRemovedObjects, listRemovedEntries, type RemovedObjects } from "./removed_objects.ts";
import { explainDifference, explainUnsynced, readToolProgress } from "./second_opinion.ts";

type DriftResults = CheckSummary & {
  hasInheritedResults: boolean;
  opinion?: string | undefined;
  observed?: ObservedVersions | undefined;
  removed?: RemovedObjects;
};

/** No watch reports that the other tool has finished a sync that changes no object. */
const OPINION_POLL_MS = 30_000;

/** Checks the objects of Releases for drift, and computes `InSync`. */
export class DriftObserver implements Observer<DriftCache, DriftResults> {
  readonly conditionType = "InSync";
  readonly unknownReason = "NotChecked";
  readonly #checks: DriftChecks;

  constructor(private readonly deps: ObserverDeps) {
    this.#checks = new DriftChecks(deps);
  }

  createCache(): DriftCache {
    return new DriftCache();
  }

  async observe(context: ObserverContext<DriftCache>): Promise<DriftResults | undefined> {
    const { key, release, entries, cache, changedAt, signal } = context;
    const { clock, events } = this.deps;
    const startedAt = clock.monotonic();
    cache.retain(new Set(entries.map(entryId)));
    if (entries.length === 0) return { checked: [], awaitsApply: false, after: Infinity, hasInheritedResults: false };
    const eager = cache.hasUnservedKind() ||
      isRollingOut(release) && entries.some((entry) => entry.drift?.checkedRenderRef !== entry.renderRef);
    const view = await attachRelease(this.deps, release, entries, eager);
    for (const problem of cache.updateSpec(release, view.target.ignoreRules ?? [], clock.now())) {
      events.event(release, "Warning", "IgnoreUnreadable", `spec.drift.ignore: ${problem}`);
    }
    cache.updateAccess(isReadOnly(this.deps.clusters.get(clusterKey(release))));
    if (entries.some((entry) => view.lookup(entry).kind === "pending")) return undefined;
    const checks = await this.#checks.checkEntries(key, { release, view, cache, changedAt, signal }, entries);
    const hasInheritedResults = entries.some((entry) => isStoredResultTrusted(entry, cache, startedAt));
    if (!entries.some(isObserved)) return { ...checks, hasInheritedResults };
    const renderRef = findMonitoredRender(release, entries);
    const isComplete = !hasInheritedResults && checks.checked.every(({ finding }) => finding);
    const render = isComplete && renderRef && renderRef === release.status?.next?.renderRef &&
      await tryGetRender(this.deps.client, release.metadata, renderRef);
    const removed = await checkRemovedObjects(context, view.target, clock.monotonic());
    const summary = {
      ...checks,
      hasInheritedResults,
      after: Math.min(checks.after, removed.after),
      removed,
      observed: render ? describeObservedVersions(release, render, checks.checked) : release.status?.versions?.observed,
    };
    const isComparable = isObservedApplication(release) && renderRef === release.status?.next?.renderRef &&
      readReleaseState(release).conditions.Applied.current?.reason === "ObserveOnly";
    const differs = summary.checked.some(({ finding }) => finding?.state === "Missing" || finding?.state === "Drifted");
    if (!differs || !isObservedApplication(release)) {
      cache.syncedRender = undefined;
      return summary;
    }
    // The answer outlasts later commits with the same Render, which the tool takes a while to report.
    const ctx = { client: this.deps.client, target: view.target, now: clock.now(), signal };
    const progress = cache.syncedRender !== renderRef && isComparable && await readToolProgress(ctx, release);
    if (progress === "Synced") cache.syncedRender = renderRef;
    if (cache.syncedRender !== renderRef) {
      const opinion = progress && release.status?.next
        ? explainUnsynced(release, summary.checked, progress === "Behind")
        : undefined;
      return { ...summary, opinion, after: Math.min(summary.after, OPINION_POLL_MS) };
    }
    return { ...summary, opinion: explainDifference(release, summary.checked) };
  }

  report(
    { key, release, cache }: ObserverContext<DriftCache>,
    { checked, opinion, observed, removed, ...results }: DriftResults,
  ): Report {
    const { writer, clock, events } = this.deps;
    const rejection = readRejection(release, checked);
    const verdict = rejection.condition ?? computeInSyncCondition(release, checked, clock.now());
    // `opinion` is a sentence such as "The cluster differs from commit abc1234", or one that says that Argo CD or Flux
    // reports the revision as synced. Omit the first kind if the cluster rejects a manifest, because the message about
    // the rejection already names the commit.
    if (opinion && (!rejection.condition || cache.syncedRender === release.status?.next?.renderRef)) {
      verdict.message += `. ${opinion}`;
    }
    // Argo CD lists the objects that it has yet to prune. Ignore those that are in the rendered manifests: a commit has
    // added them again, and Argo CD may not have fetched that commit yet.
    const reported = release.status?.toolObject?.unpruned
      ?.filter((name) => checked.every(({ entry }) => formatEntry(entry) !== name));
    const unpruned = [...new Set([...removed?.existing.map(formatEntry) ?? [], ...reported ?? []])];
    if (unpruned.length > 0 && verdict.status !== "Unknown" && !rejection.condition) {
      if (verdict.status === "True") verdict.reason = UNPRUNED;
      verdict.message += `. Removed from Git, but still on the cluster: ${formatList(unpruned)}`;
    }
    const monitored = findMonitoredRender(release, checked.map(({ entry }) => entry));
    const condition = { ...verdict, renderRef: verdict.status === "Unknown" ? undefined : monitored };
    return {
      ...results,
      condition,
      after: Math.min(results.after, this.#sweepDelay(key), msUntilExpiry(release, clock.now())),
      hasNewResults: checked.some(({ entry, finding }) => finding && entry.drift?.checkedRenderRef !== entry.renderRef),
      async writeInventory(inventory, unmonitored) {
        const entries = [...toInventoryEntries(checked), ...resetEntries(unmonitored)];
        const result = await driftWriter.run({ writer, inventory, entries, kept: removed?.kept ?? [] });
        emitDriftEvents(events, release, checked, cache);
        return result;
      },
      writeCondition: () =>
        writeInSync(writer, release, condition, clock.now(), { rejection: rejection.record, observed }),
    };
  }

  /** The cached checks are retained, so objects that do not change during an outage need no new check. */
  reportUnknown(release: Release, entries: readonly ManagedEntry[], condition: ConditionResult): ReportWriter {
    const { writer, clock } = this.deps;
    const { rejection, versions: { observed } = {} } = release.status ?? {};
    return {
      writeInventory: (inventory) =>
        driftWriter.run({
          writer,
          inventory,
          entries: resetEntries(entries),
          kept: listRemovedEntries(release, inventory),
        }),
      writeCondition: () => writeInSync(writer, release, condition, clock.now(), { rejection, observed }),
    };
  }

  /** Returns the ms until the Release's next periodic reconcile. Each Release has its own offset in the interval. */
  #sweepDelay(key: string): number {
    const { clock, options: { driftSweepMs: sweepMs } } = this.deps;
    const phase = (clock.monotonic() / sweepMs + sweepOffset(key)) % 1;
    return Math.max(1_000, (1 - phase) * sweepMs);
  }
}

function resetEntries(entries: readonly ManagedEntry[]): CheckedEntry[] {
  return entries.filter((entry) => entry.drift).map(toUnknownEntry);
}
