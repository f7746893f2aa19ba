/** The drift loop's part of a reconcile. @module */
import type { Release } from "../../shared/api/mod.ts";
import { isDeployedByTool, readReleaseState, SYNCED_BY_TOOL, TOOL_NAMES } from "../../shared/api/state/mod.ts";
import { msUntilExpiry } from "../../shared/cluster/apply/mod.ts";
import { type CheckedEntry, driftWriter, entryId, type ManagedEntry } from "../../shared/status/inventory/mod.ts";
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
import { readRejection } from "./rejection.ts";
import { hasUnexplainedDifference, isSyncedByTool } from "./second_opinion.ts";

type DriftResults = CheckSummary & { hasInheritedResults: boolean; opinion?: string | undefined };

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

  async observe(
    { key, release, entries, cache, changedAt, signal }: ObserverContext<DriftCache>,
  ): Promise<DriftResults | undefined> {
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
    if (entries.some((entry) => view.lookup(entry).kind === "pending")) return undefined;
    const summary = await this.#checks.checkEntries(key, { release, view, cache, changedAt, signal }, entries);
    const hasInheritedResults = entries.some((entry) => isStoredResultTrusted(entry, cache, startedAt));
    const renderRef = findMonitoredRender(release, entries);
    const isComparable = isDeployedByTool(release) && renderRef === release.status?.next?.renderRef &&
      readReleaseState(release).conditions.Applied.current?.reason === "ObserveOnly";
    const differs = summary.checked.some(({ finding }) => finding?.state === "Missing" || finding?.state === "Drifted");
    if (!differs || !isDeployedByTool(release)) {
      cache.syncedRender = undefined;
      return { ...summary, hasInheritedResults };
    }
    // The answer outlasts later commits with the same Render, which the tool takes a while to report.
    const ctx = { client: this.deps.client, target: view.target, now: clock.now(), signal };
    if (cache.syncedRender !== renderRef && isComparable && await isSyncedByTool(ctx, release)) {
      cache.syncedRender = renderRef;
    }
    if (cache.syncedRender !== renderRef) {
      return { ...summary, hasInheritedResults, after: Math.min(summary.after, OPINION_POLL_MS) };
    }
    const tool = TOOL_NAMES[release.spec.convertedFrom!.tool];
    const blame = hasUnexplainedDifference(summary.checked) ? ", so the conversion is probably wrong" : "";
    const opinion = `${tool} ${SYNCED_BY_TOOL}${blame}`;
    return { ...summary, hasInheritedResults, opinion };
  }

  report({ key, release, cache }: ObserverContext<DriftCache>, { checked, opinion, ...results }: DriftResults): Report {
    const { writer, clock, events } = this.deps;
    const rejection = readRejection(release, checked);
    const verdict = rejection.condition ?? computeInSyncCondition(release, checked, clock.now());
    if (opinion) verdict.message += `. ${opinion}`;
    const monitored = findMonitoredRender(release, checked.map(({ entry }) => entry));
    const condition = { ...verdict, renderRef: verdict.status === "Unknown" ? undefined : monitored };
    return {
      ...results,
      condition,
      after: Math.min(results.after, this.#sweepDelay(key), msUntilExpiry(release, clock.now())),
      hasNewResults: checked.some(({ entry, finding }) => finding && entry.drift?.checkedRenderRef !== entry.renderRef),
      async writeInventory(inventory, unmonitored) {
        const entries = [...toInventoryEntries(checked), ...resetEntries(unmonitored)];
        const result = await driftWriter.run({ writer, inventory, entries });
        emitDriftEvents(events, release, checked, cache);
        return result;
      },
      writeCondition: () => writeInSync(writer, release, condition, clock.now(), rejection.record),
    };
  }

  /** The cached checks are retained, so objects that do not change during an outage need no new check. */
  reportUnknown(release: Release, entries: readonly ManagedEntry[], condition: ConditionResult): ReportWriter {
    const { writer, clock } = this.deps;
    return {
      writeInventory: (inventory) => driftWriter.run({ writer, inventory, entries: resetEntries(entries) }),
      writeCondition: () => writeInSync(writer, release, condition, clock.now(), release.status?.rejection),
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
