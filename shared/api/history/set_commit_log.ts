/** Derives the rows of a ReleaseSet's `status.commitLog` from its revisions and from the history of its steps. @module */
import type { ReleaseSetStatus, SetHistoryEntry, SetRevisionStatus } from "../kinds/release_set_status.ts";
import { type Attempt, type AttemptResult, parseCommitLog, toLoggedCommits } from "./commit_log.ts";

const STEP_RESULTS: Record<SetHistoryEntry["result"], AttemptResult> = {
  Progressing: "Progressing",
  Passed: "Succeeded",
  Skipped: "Succeeded",
  Deployed: "Succeeded",
  Failed: "Failed",
  Superseded: "Replaced",
};

const converted = new WeakMap<ReleaseSetStatus, readonly Attempt[]>();

/** Returns the attempts of a set, oldest first. A status of an earlier version has only its revisions. */
export function listSetAttempts(status: ReleaseSetStatus | undefined): readonly Attempt[] {
  if (status?.commitLog) return parseCommitLog(status.commitLog);
  return status ? converted.getOrInsertComputed(status, () => followRevisions([], status)) : [];
}

/** A revert makes a revision the newest again, as another attempt. */
export function identifyRevision({ revision, sequence = 0 }: SetRevisionStatus): string {
  return `${revision}.${sequence.toString(36)}`;
}

/** Returns the ID of the revision that a set's attempt has deployed. */
export function getAttemptRevision({ id = "" }: Attempt): string {
  return id.split(".")[0]!;
}

/** Returns the last row of a ReleaseSet's `status.commitLog` that is for `revision`. */
export function findRevisionAttempt(
  { status }: { status?: ReleaseSetStatus | undefined },
  revision: string | undefined,
): Attempt | undefined {
  return listSetAttempts(status).findLast((one) => getAttemptRevision(one) === revision);
}

export function getAttemptSequence(attempt: Attempt | undefined): number {
  return parseInt(attempt?.id?.split(".")[1] ?? "0", 36);
}

export function listRevisionCommits({ sources = [], specSource }: SetRevisionStatus): string[] {
  const all = [specSource ?? [], sources].flat();
  return toLoggedCommits(all.filter(({ kind }) => kind === "GitRepository").map(({ revision }) => revision));
}

/** Copies the results of the steps to the attempts, and adds an attempt for each new revision. */
export function followRevisions(attempts: readonly Attempt[], status: ReleaseSetStatus): Attempt[] {
  const followed = [...attempts];
  const newest = getAttemptSequence(attempts.at(-1));
  for (const revision of status.revisions?.toReversed() ?? []) {
    const id = identifyRevision(revision);
    const index = followed.findLastIndex((attempt) => attempt.id === id);
    if (index >= 0) followed[index] = withResults(followed[index]!, revision, status);
    else if ((revision.sequence ?? 0) >= newest) {
      const own = listRevisionCommits(revision);
      // A new chart version or image comes without a commit, and has those of the revision before it.
      const first = own.length > 0 ? own : followed.at(-1)?.first ?? [];
      const last = status.commitLog ? [] : toLoggedCommits(revision.equalSourceRevisions?.slice(-1) ?? []);
      followed.push(withResults({ results: [], first, last, id }, revision, status));
    }
  }
  return followed;
}

function withResults(attempt: Attempt, revision: SetRevisionStatus, status: ReleaseSetStatus): Attempt {
  const steps = [...status.steps ?? [], ...status.finalStep ? [status.finalStep] : []];
  const entries =
    status.history?.filter((entry) =>
      entry.revision === revision.revision && entry.startedAt >= revision.createdAt && entry.trigger !== "Rollback"
    ) ?? [];
  const isRolledOut = status.revision === revision.revision &&
    status.conditions?.some(({ type, status }) => type === "RolloutSucceeded" && status === "True");
  const results = steps.map(({ step, failedRevision, retrying, state, revision: running }, index): AttemptResult => {
    const known = attempt.results[index] ?? "None";
    if (failedRevision === revision.revision && retrying) return "Progressing";
    // Some clusters have failed or were skipped, so only their Releases have a result.
    if (revision.incomplete && step === steps.length) {
      return isRolledOut || known === "Succeeded" ? "Succeeded" : "Replaced";
    }
    // A pin, and the end of one, can only add a success.
    const own = entries.filter((entry) => entry.step === step);
    const entry = own.findLast(({ trigger, result }) => trigger === "Promotion" || result === "Deployed") ?? own.at(-1);
    // A skip passes the step although its clusters may still await an approval.
    if (entry?.result === "Skipped" && known !== "Succeeded") {
      if (running !== revision.revision) return "Replaced";
      if (state !== "Done") return "Progressing";
    }
    if (revision.passedSteps >= step && entry?.result !== "Failed") return "Succeeded";
    if (!entry || (entry.trigger !== "Promotion" && known === "Succeeded")) return known;
    return STEP_RESULTS[entry.result];
  });
  return { ...attempt, results };
}
