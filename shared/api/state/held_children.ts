/**
 * Decides whether a hold excuses a child from a commit of its parent. A rollback or a pause is the usual response to a bad
 * commit, so it excuses only a child that has not tried the commit, or has succeeded with it.
 * @module
 */
import type { HistoryEntry } from "../history/mod.ts";
import type { SetHistoryEntry } from "../kinds/release_set_status.ts";
import type { GitRepository, Release, ReleaseSet } from "../kinds/types.ts";
import { matchesRevision } from "../queries/revision.ts";
import { type Input, listFileInputs } from "./inputs.ts";
import { findRenderError, findRollout, type RevisionProgress } from "./progress.ts";
import { isNewerRevision } from "./sets/set_actions.ts";

export interface AwaitedCommit {
  revision: string;
  /** The recent commits of its branch, newest first. */
  revisions: readonly string[];
  /** Whether a later revision changes the child. */
  isReplaced: boolean;
  /** The child's parent and the suppliers of its values, which can change a child that does not read the commit. */
  managers: readonly Release[];
}

/** It is empty if the child has no record of the commit. */
export type UnsuccessfulAttempt = Pick<RevisionProgress, "rollout" | "renderError">;

/**
 * Returns undefined if the held Release is excused.
 * @param child must have the equal revisions of its last rollout if the commit is replaced
 * @param inputs those that get the commit
 */
export function findUnsuccessfulAttempt(
  child: Release,
  inputs: readonly Input[],
  commit: AwaitedCommit,
): UnsuccessfulAttempt | undefined {
  const { history = [], failedRevisions = [], source, observedSince } = child.status ?? {};
  const direct = inputs.filter(({ kind }) => kind !== "Generator");
  if (direct.length === 0) {
    const managers = [...commit.managers, ...inputs.map(({ use }) => use)];
    return findAttemptSince(child, findChangeTime({ ...commit, managers }));
  }
  const renderError = findRenderError(child, commit.revision);
  if (renderError) return { renderError };
  for (const { read } of direct) {
    const rollout = findRollout(history, read, commit.revision);
    const hasChangedOthers = child.spec.hub && rollout !== history.at(-1);
    if (rollout && (!isSuccess(rollout) || hasChangedOthers)) return { rollout };
    if (rollout || !commit.isReplaced || observedSince) continue;
    // The records are limited, and a reconcile can skip a commit. Their silence counts only if the hold came first.
    const later = listLaterRevisions(commit);
    const tried = [read(source), ...history.map(read), ...failedRevisions.map(({ revision }) => revision)];
    if (tried.some((one) => one !== undefined && (later?.some((other) => matchesRevision(one, other)) ?? true))) {
      return {};
    }
  }
  return undefined;
}

/** Returns the step in which a paused or pinned set has not finished the commit, or undefined if the set is excused. */
export function findUnsuccessfulStep(
  set: ReleaseSet,
  readsCommit: boolean,
  commit: AwaitedCommit,
): Pick<SetHistoryEntry, "step" | "result"> | undefined {
  const { revisions = [], history = [] } = set.status ?? {};
  const since = findChangeTime(commit);
  const own = readsCommit
    ? revisions.find(({ sources }) => sources?.some(({ revision }) => matchesRevision(revision, commit.revision)))
    : revisions.find(({ createdAt }) => Date.parse(createdAt) >= since);
  if (!own) return undefined;
  const promotions = history.filter(({ trigger, startedAt }) => trigger === "Promotion" && startedAt >= own.createdAt);
  const last = promotions.findLast(({ revision }) => revision === own.revision);
  // A pin does not stop the earlier steps.
  if (last?.result === "Progressing") return set.spec.suspend ? last : undefined;
  if (last?.result === "Failed" || last?.result === "Superseded") return last;
  const step = Math.max(own.passedSteps, last?.step ?? 0) + 1;
  const isOvertaken = promotions.some((entry) =>
    entry.step === step && isNewerRevision(set, entry.revision, own.revision)
  );
  return isOvertaken && own.heldStep !== step ? { step, result: "Superseded" } : undefined;
}

/** Returns the recent revisions of a GitRepository, newest first. */
export function listFetchedRevisions(repository: GitRepository | undefined): string[] {
  const { artifact, changes = [] } = repository?.status ?? {};
  return artifact ? [artifact, ...changes].map(({ revision }) => revision) : [];
}

/** Returns the commits after this one, or undefined if they are unknown. */
function listLaterRevisions({ revision, revisions }: AwaitedCommit): string[] | undefined {
  const age = revisions.findIndex((one) => matchesRevision(one, revision));
  return age < 0 ? undefined : revisions.slice(0, age);
}

/** Returns when the first manager started to apply the commit's changes, in ms, or Infinity if it changed none of them. */
function findChangeTime(commit: AwaitedCommit): number {
  const revisions = [commit.revision, ...listLaterRevisions(commit) ?? []];
  const rollouts = commit.managers.flatMap((manager) =>
    listFileInputs(manager).flatMap(({ read }) =>
      manager.status?.history?.find((entry) => revisions.some((one) => matchesRevision(read(entry), one))) ?? []
    )
  );
  return Math.min(...rollouts.map(({ startedAt }) => Date.parse(startedAt)));
}

function findAttemptSince({ status }: Release, since: number): UnsuccessfulAttempt | undefined {
  const failure = status?.failedRevisions?.find(({ time = "" }) => Date.parse(time) >= since);
  if (failure) return { renderError: failure.message };
  // One commit can start several rollouts, through several managers. Only the last has all of its changes.
  const rollout = status?.history?.findLast(({ action, startedAt }) =>
    action !== "Rollback" && Date.parse(startedAt) >= since
  );
  return rollout && !isSuccess(rollout) ? { rollout } : undefined;
}

function isSuccess({ result }: HistoryEntry): boolean {
  return result === "Succeeded" || result === "Suspended";
}
