/**
 * Determines how far a Release has got with one revision, such as a commit of its source or of its values repository.
 * docs/reference/commits.md lists the states that users see.
 * @module
 */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { GitRepository, Release } from "../kinds/types.ts";
import { getSelectedRevisions, haveSameRevisions, type Revisions } from "../queries/input_revisions.ts";
import { describeRemediation } from "../queries/remediation.ts";
import { matchesRevision } from "../queries/revision.ts";
import type { Input } from "./inputs.ts";
import { findRolloutResult, hasRolledOut } from "./questions.ts";
import { readReleaseState } from "./release_state.ts";
import type { HistoryEntry } from "../history/mod.ts";

export interface RevisionProgress {
  state: "Waiting" | "Held" | "RollingOut" | "Succeeded" | "Failed" | "Superseded";
  /** The condition or the result that explains the state. Unset until the controller has handled the current spec. */
  cause?: { type: string; reason: string; message: string } | undefined;
  /** The last rollout that was started with the revision, or else with the same objects. */
  rollout?: HistoryEntry | undefined;
  /** Why the revision could not be rendered. Only a revision that is no longer selected has it. */
  renderError?: string | undefined;
}

/** @param revision a full revision, a hash or its prefix, or a version */
export function readProgress(release: Release, input: Input, revision: string): RevisionProgress {
  const { history = [], next, pin, observedSince } = release.status ?? {};
  const applied = readReleaseState(release).conditions.Applied.current;
  const matches = (candidate: string | undefined): boolean => matchesRevision(candidate, revision);
  const rollout = findRollout(history, input.read, revision);
  if (!applied) return { state: "Waiting", rollout };
  const renderError = findRenderError(release, revision);
  if (renderError && !pin && !matches(input.selected)) return { state: "Superseded", cause: applied, renderError };
  // A later revision that starts no rollout leaves the objects of this one in place.
  const isInPlace = rollout !== undefined && rollout === history.at(-1) && applied.status !== "False" && !observedSince;
  if (isInPlace && isWithheld(release) && !matches(input.read(next))) return readLastRollout(release, rollout);
  if (matches(input.selected)) return { ...readSelectedProgress(release), rollout };
  if (pin) return { state: "Held", cause: { type: "Pin", reason: "Pinned", message: "spec.pin is set" }, rollout };
  // The later revision may be what has repaired a child.
  const hadFailed = rollout?.hadFailed && matches(input.read(rollout));
  if (isInPlace && hadFailed) return { state: "Superseded", cause: applied, rollout };
  if (isInPlace) return { ...readSelectedProgress(release), rollout };
  if (matches(input.read(next))) return { state: "Held", cause: applied, rollout };
  return { state: rollout ? "Superseded" : "Waiting", cause: applied, rollout };
}

/**
 * Whether a revision has succeeded, even if a later one has replaced it since. A parent must
 * still have its objects, because the later revision can have removed or changed the Releases that show its result.
 * @param results the progress in each input that gets the revision. One rollout must have had it in all of them
 */
export function hasSucceededOnce({ spec }: Release, results: readonly RevisionProgress[]): boolean {
  const rollout = results[0]?.rollout;
  return results.every(({ state }) => state === "Succeeded") ||
    (!spec.hub && rollout?.result === "Succeeded" &&
      results.every((result) => result.rollout === rollout));
}

export function findRenderError({ status }: Release, revision: string): string | undefined {
  return status?.failedRevisions?.find((failed) => matchesRevision(failed.revision, revision))?.message;
}

type FailedRevision = NonNullable<ReleaseStatus["failedRevisions"]>[number];

/** Whether the entry before it has the same error, with no apply in between. */
export function repeatsFailure(
  { revision, message, applied }: FailedRevision,
  index: number,
  all: readonly FailedRevision[],
): boolean {
  const last = all[index - 1];
  return last !== undefined && last.applied === applied && last.message.replaceAll(last.revision, revision) === message;
}

/** Returns the revisions that were the first to have a render error. */
export function listNewFailures({ status }: Release): FailedRevision[] {
  return status?.failedRevisions?.filter((...entry) => !repeatsFailure(...entry)) ?? [];
}

/** Returns the history entry that has the result of a revision. */
export function findRollout(
  history: readonly HistoryEntry[],
  read: (record: Revisions) => string | undefined,
  revision: string,
): HistoryEntry | undefined {
  const matches = (record: Revisions): boolean => matchesRevision(read(record), revision);
  return history.findLast(matches) ?? history.findLast(({ equalRevisions }) => equalRevisions?.some(matches));
}

/** Returns the history with other revisions that have the result of its last rollout. */
export function withEqualRevisions(history: readonly HistoryEntry[], equalRevisions: Revisions[]): HistoryEntry[] {
  return history.with(-1, { ...history.at(-1)!, equalRevisions });
}

/** Returns the progress that the selected revisions of all inputs share. */
export function readSelectedProgress(release: Release): RevisionProgress {
  const { source, history, remediation } = release.status ?? {};
  const state = readReleaseState(release);
  const applied = state.conditions.Applied.current;
  const selected = getSelectedRevisions(release.status);
  if (!applied) return { state: "Waiting" };
  if (remediation?.nextRetryAt && remediation.revision === selected?.revision && !isWithheld(release)) {
    const message = `${describeRemediation(release)}; ${remediation.reason}: ${remediation.message}`;
    return { state: "RollingOut", cause: { type: "Remediation", reason: "Retrying", message } };
  }
  if (applied.status === "False") return { state: "Failed", cause: applied };
  const isApplied = applied.status === "True";
  if (!isApplied && applied.reason !== "Progressing") return { state: "Held", cause: applied };
  // Until the rollout of these revisions starts, RolloutSucceeded describes the previous one.
  const hasStarted = selected !== undefined && haveSameRevisions(isApplied ? source : history?.at(-1), selected);
  if (!hasStarted) return { state: "RollingOut", cause: applied };
  const result = findRolloutResult(state);
  if (result?.status === "False") return { state: "Failed", cause: result };
  return { state: hasRolledOut(state) ? "Succeeded" : "RollingOut", cause: isApplied && result ? result : applied };
}

/**
 * Whether a parent has only failures from before the source's last fetch. It reports the failure of a child until the
 * health loop has seen the repair, so such a failure is not yet the result of the fetched commit: its children decide.
 */
export function mayBeRepaired(release: Release, source: GitRepository | undefined): boolean {
  const { Applied, Healthy, RolloutSucceeded } = readReleaseState(release).conditions;
  // A failure of `Applied` is the parent's own, and no child can end it.
  if (!release.spec.hub || Applied.stored?.status === "False") return false;
  const fetchedAt = Date.parse(source?.status?.artifact?.lastUpdateTime ?? "");
  const failures = [Healthy.stored, RolloutSucceeded.stored].filter((condition) => condition?.status === "False");
  return failures.length > 0 && failures.every((failure) => Date.parse(failure!.lastTransitionTime) <= fetchedAt);
}

/** Whether a newer Render waits for a sync or the end of a freeze. Only the history then describes the active one. */
export function isWithheld(release: Release): boolean {
  const reason = readReleaseState(release).conditions.Applied.current?.reason;
  if (reason === "WaitingForResume") return release.spec.desiredState === "Suspended";
  return reason === "WaitingForSync" || (reason === "Frozen" && release.status!.next !== undefined);
}

/** Returns the progress that the last entry of the history records. */
export function readLastRollout({ status }: Release, rollout: HistoryEntry): RevisionProgress {
  const { result, renderRef, revision, message = revision } = rollout;
  const cause = { type: "RolloutSucceeded", reason: result, message };
  if (result === "Progressing") return { state: "RollingOut", cause, rollout };
  return { state: result === "Succeeded" && renderRef === status?.renderRef ? "Succeeded" : "Failed", cause, rollout };
}
