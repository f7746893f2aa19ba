/** Selects the objects of a fully applied Render that mode Correct applies again. @module */
import { durationMs, type Release, type ReleaseStatus } from "../../../shared/api/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { runsToCompletion } from "../../../shared/render/pipeline/mod.ts";
import { entryId, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { type Correction, recentCorrections } from "../../../shared/status/release/mod.ts";
import { isRolloutSucceeded } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";

/**
 * The delay before an object is reapplied, if the last apply changed nothing and its drift result is still the same.
 */
const NO_OP_RETRY_MS = 30_000;
/** How long the other tool may take to apply a commit. */
const TOOL_LAG_MS = 3_600_000;
/** Limits the size of `status.corrections`. */
const MAX_STORED_CORRECTIONS = 100;

interface Inputs {
  release: Release;
  status: ReleaseStatus;
  now: number;
}

/**
 * The in-memory state of drift correction for one Release. It limits how often an apply that changes nothing is
 * repeated. The backoff of corrections that did change an object is stored in `status.corrections`.
 */
export class DriftCache {
  readonly #noOps = new Map<string, { drift: string; at: number }>();
  /** For each entry without a current drift result, when it was first seen without one or was last applied, in ms. */
  readonly #uncheckedSince = new Map<string, number>();
  /** When to read the chart's `crds/` and the namespace from `spec.createNamespace`, which no watch covers (ms). */
  prerequisitesDueAt = 0;
  /** The number of consecutive failures of that read. */
  prerequisiteFailures = 0;
  #unstoredCorrections: Correction[] = [];

  /** Returns the recent corrections by entry ID, including those that did not fit in the status. */
  getCorrections({ corrections = [] }: ReleaseStatus, now: number): Map<string, Correction> {
    return recentCorrections({ corrections: [...corrections, ...this.#unstoredCorrections] }, now);
  }

  /** Returns the most repeated corrections for the status, and retains the others in memory. */
  limitCorrections(corrections: Iterable<Correction>): Correction[] {
    const sorted = [...corrections].sort((a, b) => b.count - a.count);
    this.#unstoredCorrections = sorted.splice(MAX_STORED_CORRECTIONS);
    return sorted;
  }

  /**
   * Returns the entries to reapply: drifted ones and, once per `spec.interval`, those without a current drift result.
   * Returns none unless `spec.drift.mode` is Correct.
   */
  due(inputs: Inputs, entries: readonly ManagedEntry[]): ManagedEntry[] {
    const times = this.#dueTimes(inputs, entries);
    return entries.filter((_, index) => (times[index] ?? Infinity) <= inputs.now);
  }

  arePrerequisitesDue({ release, now }: Inputs): boolean {
    return correctsDrift(release) && now >= this.prerequisitesDueAt;
  }

  /** Returns the ms until the next entry becomes due, or `spec.interval` with jitter if that is shorter. */
  untilDue(inputs: Inputs, entries: readonly ManagedEntry[]): number {
    const interval = durationMs(inputs.release.spec.interval) * (0.95 + 0.1 * Math.random());
    const delays = [...this.#dueTimes(inputs, entries), this.prerequisitesDueAt].map((time) => time - inputs.now);
    return Math.min(Math.max(1000, interval), ...delays.filter((delay) => delay > 0));
  }

  recordApply(entry: ManagedEntry, hasChanged: boolean, now: number): void {
    this.#uncheckedSince.delete(entryId(entry));
    if (!hasChanged) this.#noOps.set(entryId(entry), { drift: canonicalJson(entry.drift ?? null), at: now });
  }

  reset(): void {
    this.#noOps.clear();
    this.#unstoredCorrections = [];
    this.#uncheckedSince.clear();
    this.prerequisitesDueAt = 0;
  }

  #dueTimes({ release, status, now }: Inputs, entries: readonly ManagedEntry[]): number[] {
    if (!correctsDrift(release)) return [];
    const corrections = this.getCorrections(status, now);
    const interval = durationMs(release.spec.interval);
    return entries.map((entry) => {
      const id = entryId(entry);
      const last = corrections.get(id);
      const notBefore = last ? Date.parse(last.notBefore) : 0;
      if (entry.drift?.checkedRenderRef !== entry.renderRef || entry.drift.state === "Unknown") {
        // Without a drift result, a Job may have finished and been removed by its TTL. Reapplying would run it again.
        if (runsToCompletion(entry)) return Infinity;
        if (!this.#uncheckedSince.has(id)) this.#uncheckedSince.set(id, now);
        return Math.max(notBefore, this.#uncheckedSince.get(id)! + interval);
      }
      this.#uncheckedSince.delete(id);
      const noOp = this.#noOps.get(id);
      const isRepeated = noOp && noOp.drift === canonicalJson(entry.drift);
      if (!isRepeated) this.#noOps.delete(id);
      if (entry.drift.state === "InSync") return Infinity;
      return Math.max(notBefore, isRepeated ? noOp.at + NO_OP_RETRY_MS : 0);
    });
  }
}

export function correctsDrift({ spec }: Release): boolean {
  return spec.drift.mode === "Correct";
}

/**
 * Whether a deleted object is created again without drift correction. A rollout needs that to finish. After it, the other
 * tool may still prune an object that the commit has moved here from one of its applications.
 */
export function restoresDeleted({ release, status, now, peers }: Inputs & Uses<"peers">): boolean {
  if (!isRolloutSucceeded(status)) return true;
  return !correctsDrift(release) && now < Date.parse(status.history!.at(-1)!.startedAt) + TOOL_LAG_MS &&
    peers.listObservers(release).length > 0;
}
