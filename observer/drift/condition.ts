/** Computes the `InSync` condition from per-object drift results. @module */
import type { Release } from "../../shared/api/mod.ts";
import { activeMutations, matchesMutationTarget } from "../../shared/cluster/apply/mod.ts";
import { entryId, type ManagedEntry } from "../../shared/status/inventory/mod.ts";
import {
  type ConditionResult,
  describeContest,
  isContested,
  recentCorrections,
} from "../../shared/status/release/mod.ts";
import {
  describeEmptyRelease,
  describeEmptyRender,
  formatObjectCount,
  isRollingOut,
  unknownCondition,
} from "../live/mod.ts";
import { formatCount, formatList } from "../../shared/base/format/mod.ts";
import type { DriftResult, StoredDrift } from "./cache.ts";
import { describeDrift } from "./events.ts";
import { formatEntry } from "../../shared/api/state/mod.ts";

/** An inventory entry and its drift result, which is undefined until it is checked against its current Render. */
export interface EntryDrift {
  entry: ManagedEntry;
  finding: DriftResult | undefined;
  /**
   * The result of a check made while the entry waits for an apply. It is stored in the entry, but never makes `InSync`
   * False.
   */
  interim?: StoredDrift | undefined;
}

/** Returns the `InSync` condition. Objects that are not applied yet make it Unknown, never False. */
export function computeInSyncCondition(release: Release, entries: readonly EntryDrift[], now: number): ConditionResult {
  const total = entries.length;
  if (total === 0) {
    const message = describeEmptyRender(release);
    if (message) return { status: "True", reason: "InSync", message };
    return unknownCondition("NotChecked", describeEmptyRelease("check", release));
  }
  const drifted = entries.filter((item) => item.finding?.state === "Drifted" || item.finding?.state === "Missing");
  if (drifted.length > 0) {
    const texts = drifted.map((item) => describeDrift(item.entry, item.finding!));
    const differ = drifted.length === 1 ? "differs" : "differ";
    return {
      status: "False",
      reason: "Drifted",
      message: `${drifted.length} of ${formatObjectCount(total)} ${differ} from the render: ${formatList(texts)}` +
        describeBackoff(release, drifted, now) + describeEstimates(entries),
    };
  }
  const failed = entries.flatMap((item) =>
    item.finding?.state === "Unknown" ? [`${formatEntry(item.entry)}: ${item.finding.message}`] : []
  );
  if (failed.length > 0) {
    return unknownCondition(
      "CheckFailed",
      `${failed.length} of ${formatObjectCount(total)} not checked: ${formatList(failed)}`,
    );
  }
  const unchecked = entries.filter((item) => !item.finding);
  if (unchecked.length > 0) {
    const changed = unchecked.flatMap(({ entry, interim }) =>
      interim?.state === "Drifted" || interim?.state === "Missing" ? describeDrift(entry, interim) : []
    );
    const hint = release.spec.observeOnly ? "" : "; see the Applied condition";
    const message = isRollingOut(release)
      ? "A new render is being applied and has not been checked for drift yet"
      : `${unchecked.length} of ${formatObjectCount(total)} not checked for drift yet${hint}`;
    if (changed.length === 0) return { ...unknownCondition("NotChecked", message), awaitsApply: isRollingOut(release) };
    return unknownCondition("NotChecked", `${message}. Changed while waiting to be applied: ${formatList(changed)}`);
  }
  const match = `${formatObjectCount(total)} match${total === 1 ? "es" : ""} the render`;
  return {
    status: "True",
    reason: "InSync",
    message: match + describeMutations(release, entries, now) + describeEstimates(entries) + describeDropped(entries),
  };
}

function describeDropped(entries: readonly EntryDrift[]): string {
  const texts = entries.flatMap(({ entry, finding }) =>
    finding?.dropped?.map((warning) => `${warning} of ${formatEntry(entry)}`) ?? []
  );
  return texts.length > 0 ? `. The cluster drops the ${formatList(texts)}` : "";
}

function describeEstimates(entries: readonly EntryDrift[]): string {
  const count = entries.filter(({ finding }) => finding && "estimated" in finding).length;
  return count > 0
    ? `. Estimated without a dry run for ${formatObjectCount(count)} that Convoy has no permission to patch`
    : "";
}

/** Returns a message suffix that lists the drifted objects whose corrections keep being reverted. */
function describeBackoff({ spec, status }: Release, drifted: readonly EntryDrift[], now: number): string {
  const corrections = recentCorrections(status, now);
  const texts = drifted.filter(({ entry }) => isContested(corrections.get(entryId(entry))))
    .map(({ entry, finding }) => `${formatEntry(entry)} (${describeContest(finding!)})`);
  return texts.length > 0 && spec.drift.mode === "Correct"
    ? `. Correction is backing off for ${formatList(texts)}`
    : "";
}

/**
 * Returns a message suffix that lists the active mutations. Mutations that match no object are listed separately,
 * because the user probably expects them to have an effect.
 */
function describeMutations(release: Release, entries: readonly EntryDrift[], now: number): string {
  const active = activeMutations(release, now);
  const matching = active.filter(({ target }) => entries.some(({ entry }) => matchesMutationTarget(target, entry)));
  const describe = (mutations: readonly { name: string }[], label: string) =>
    mutations.length === 0
      ? ""
      : `, with ${formatCount(mutations.length, "mutation")} ${label}: ${
        formatList(mutations.map((item) => item.name))
      }`;
  return describe(matching, "active") +
    describe(active.filter((item) => !matching.includes(item)), "matching no object (see status.mutations)");
}
