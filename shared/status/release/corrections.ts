/** Reads and advances the backoff of drift correction, which is stored in `status.corrections`. @module */
import { backoffDelay, rfc3339 } from "../../base/runtime/mod.ts";
import type { InventoryEntry, ReleaseStatus } from "../../api/mod.ts";

export type Correction = NonNullable<ReleaseStatus["corrections"]>[number];

const BACKOFF = { minMs: 2_000, maxMs: 300_000, jitter: 0 };
/** The backoff of an object is reset if it needs no correction for this long. */
const RESET_MS = 900_000;
/** A correction that is dated further in the future was recorded before the clock was set back, and must not block others. */
const MAX_SKEW_MS = 30_000;
const CONTESTED_COUNT = 3;

/** Returns the corrections that still count at `now` (ms), by inventory entry ID. */
export function recentCorrections(status: ReleaseStatus | undefined, now: number): Map<string, Correction> {
  const recent = (status?.corrections ?? []).filter(({ time }) => {
    const age = now - Date.parse(time);
    return age > -MAX_SKEW_MS && age < RESET_MS;
  });
  return new Map(recent.map((correction) => [correction.object, correction]));
}

/** Returns the record of a correction at `now` (ms) that follows `last`. */
export function nextCorrection(object: string, last: Correction | undefined, now: number): Correction {
  const count = last?.count ?? 0;
  return { object, count: count + 1, time: rfc3339(now), notBefore: rfc3339(now + backoffDelay(count, BACKOFF)) };
}

/** Whether the object was corrected so often that another client evidently reverts the corrections. */
export function isContested(correction: Correction | undefined): boolean {
  return (correction?.count ?? 0) >= CONTESTED_COUNT;
}

/** Describes the latest drift of a contested object, and the fix. The causes of earlier corrections are not stored. */
export function describeContest(
  { state, fields = [], changedBy = [] }: NonNullable<InventoryEntry["drift"]>,
): string {
  if (state === "Missing") {
    return "corrected repeatedly, then deleted; the cluster's audit log shows which client deleted it";
  }
  if (state !== "Drifted") return "corrected repeatedly";
  const manager = changedBy[0]?.manager ?? "another client";
  const paths = fields.slice(0, 3).join(", ") + (fields.length > 3 ? " and more fields" : "");
  return `corrected repeatedly, then ${manager} changed ${paths || "it"}; ` +
    "stop that client, or add the fields to spec.drift.ignore";
}
