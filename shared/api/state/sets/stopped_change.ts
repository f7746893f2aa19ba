/**
 * Finds a revision of a ReleaseSet that got stuck on its way to a step, for example by failing in an earlier step.
 * Rolling back the step cannot undo such a revision, because the step's clusters never received it.
 * @module
 */
import type { SetHistoryEntry, SetRevisionStatus } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { UNRENDERED } from "../rollback.ts";
import { parseStepFailureReason } from "../stored_text.ts";
import { listSetRevisions } from "./archived_revisions.ts";
import { listSteps } from "./promotion.ts";

/**
 * The failure reasons of a revision that was never rendered. Either a Release failed to fetch or render it, or the set
 * could not build the Release's spec.
 */
const UNBUILT = [
  ...UNRENDERED,
  "ConfigMapIncomplete",
  "InvalidItem",
  "InvalidOverride",
  "InvalidTemplate",
  "SourceNotReady",
];

export interface StoppedChange {
  cause: "Unrendered" | "Failed" | "Withdrawn" | NonNullable<SetHistoryEntry["stall"]>;
  revision: string;
  /**
   * The step in which the revision got stuck. It normally precedes the step that was passed to
   * {@link findStoppedChange}. If `cause` is `Unrendered`, it can also be that step itself.
   */
  step: number;
}

/**
 * Returns the revision that got stuck before it reached the clusters of `step`, if there is one. A revision that merely
 * waits, for example for an approval, is not stuck. A revision that failed in a step is ignored once a later revision
 * has passed that step.
 */
export function findStoppedChange(set: ReleaseSet, step: number): StoppedChange | undefined {
  let passedSteps = 0;
  for (const revision of listSetRevisions(set).filter(({ discarded }) => !discarded)) {
    const own = findLastEntry(set, step, revision);
    if (own && isUnrenderedEntry(own)) return { cause: "Unrendered", revision: revision.revision, step };
    if (own || revision.revision === listSteps(set)[step - 1]?.revision) return undefined;
    if (revision.passedSteps < passedSteps) continue;
    passedSteps = revision.passedSteps;
    const cause = passedSteps + 1 < step && findCause(set, revision);
    if (cause) return { cause, revision: revision.revision, step: passedSteps + 1 };
  }
  return undefined;
}

/**
 * Whether the history entry records a promotion that failed before anything was applied: the set could not build a
 * Release's spec, or the Release could not fetch or render its source.
 */
export function isUnrenderedEntry({ trigger, result, message = "" }: SetHistoryEntry): boolean {
  return trigger === "Promotion" && result === "Failed" && UNBUILT.includes(parseStepFailureReason(message) ?? "");
}

function findCause(set: ReleaseSet, revision: SetRevisionStatus): StoppedChange["cause"] | undefined {
  const entry = findLastEntry(set, revision.passedSteps + 1, revision);
  if (entry?.result === "Failed") return isUnrenderedEntry(entry) ? "Unrendered" : "Failed";
  return revision.withdrawn ? "Withdrawn" : entry?.stall;
}

/**
 * Returns the step's last history entry for the revision, and ignores entries from before `createdAt`. If a Git revert
 * restores an earlier revision, that revision gets a new `createdAt`, and its older entries are about the original
 * commit.
 */
function findLastEntry(
  set: ReleaseSet,
  step: number,
  { revision, createdAt }: SetRevisionStatus,
): SetHistoryEntry | undefined {
  return set.status?.history?.findLast((one) =>
    one.step === step && one.revision === revision && one.startedAt >= createdAt
  );
}
