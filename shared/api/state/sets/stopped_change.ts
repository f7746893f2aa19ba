/** Finds the change that a rollback of a step cannot undo, because it has never reached the step's clusters. @module */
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
   * The step at which the change stopped. It precedes the step that was asked about, unless `cause` is `Unrendered`.
   */
  step: number;
}

/**
 * Returns the change that stopped before it reached the clusters of `step`, if there is one. A revision that only waits
 * does not count. Neither does a failure in a step, once a later revision has passed that step.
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

/** Whether the entry is that of a promoted revision that could not be built, fetched or rendered. */
export function isUnrenderedEntry({ trigger, result, message = "" }: SetHistoryEntry): boolean {
  return trigger === "Promotion" && result === "Failed" && UNBUILT.includes(parseStepFailureReason(message) ?? "");
}

function findCause(set: ReleaseSet, revision: SetRevisionStatus): StoppedChange["cause"] | undefined {
  const entry = findLastEntry(set, revision.passedSteps + 1, revision);
  if (entry?.result === "Failed") return isUnrenderedEntry(entry) ? "Unrendered" : "Failed";
  return revision.withdrawn ? "Withdrawn" : entry?.stall;
}

/**
 * Returns the step's last history entry for the revision. Entries from before `createdAt` are ignored: a revert repeats
 * a revision, so they belong to another commit.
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
