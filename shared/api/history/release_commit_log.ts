/** Derives the rows of a Release's `status.commitLog` from its history. @module */
import type { Release } from "../kinds/types.ts";
import type { Revisions } from "../queries/input_revisions.ts";
import {
  abbreviateRender,
  type Attempt,
  type AttemptResult,
  extendAttempt,
  parseCommitLog,
  toLoggedCommits,
} from "./commit_log.ts";
import { type HistoryEntry, isFailedResult } from "./entries.ts";

/** The results of older rows no longer change, because the history has dropped their entries. */
const OPEN_ROWS = 40;

const converted = new WeakMap<Release, readonly Attempt[]>();

/** Returns the commits among the revisions of a Release's inputs. */
export function listInputCommits({ spec }: Pick<Release, "spec">, revisions: Revisions | undefined): string[] {
  return toLoggedCommits([spec.source.git && revisions?.revision, revisions?.valuesRevision]);
}

/** Returns the attempts of a Release, oldest first. A status of an earlier version has only its history and its recent errors. */
export function listAttempts(release: Release): readonly Attempt[] {
  const { status } = release;
  if (status?.commitLog) return parseCommitLog(status.commitLog);
  return status ? converted.getOrInsertComputed(release, convertHistory) : [];
}

function convertHistory(release: Release): Attempt[] {
  const { status } = release;
  const { history = [], failedRevisions = [] } = status ?? {};
  const rollouts = followHistory([], release).map((attempt) => {
    const { equalRevisions = [] } = findAttemptEntry(history, attempt)!;
    return extendAttempt(attempt, equalRevisions.flatMap((one) => listInputCommits(release, one)));
  });
  const failures: { attempt: Attempt; time: number }[] = [];
  for (const [index, { revision, time, applied }] of failedRevisions.entries()) {
    const commits = toLoggedCommits([revision]);
    const attempt: Attempt = { results: ["Invalid"], first: commits, last: [] };
    if (index > 0 && failedRevisions[index - 1]!.applied === applied) failures.at(-1)!.attempt.last = commits;
    else failures.push({ attempt, time: Date.parse(time ?? "") || Infinity });
  }
  return [...rollouts.map((attempt) => ({ attempt, time: readStartTime(attempt) })), ...failures]
    .sort((a, b) => a.time - b.time).map(({ attempt }) => attempt);
}

export function identifyRollout({ startedAt }: Pick<HistoryEntry, "startedAt">): string {
  return Math.floor(Date.parse(startedAt) / 1000).toString(36);
}

/** Returns when the rollout of a Release's attempt started, in ms, or NaN if it had none. */
export function readStartTime({ id = "" }: Attempt): number {
  return parseInt(id, 36) * 1000;
}

export function findAttemptEntry(
  history: readonly HistoryEntry[] | undefined,
  { id }: Attempt,
): HistoryEntry | undefined {
  return history?.findLast((entry) => identifyRollout(entry) === id);
}

/**
 * Returns the abbreviated name of the Render that a row of `status.commitLog` deployed. Rows written by Convoy 0.5.0
 * lack that name, so it is then looked up in `status.history`.
 */
export function findAttemptRender({ status }: Pick<Release, "status">, attempt: Attempt): string | undefined {
  if (attempt.render || !attempt.id) return attempt.render;
  const entry = findAttemptEntry(status?.history, attempt);
  return entry && abbreviateRender(entry.renderRef);
}

/** Returns the last row of `status.commitLog` that deployed, or tried to deploy, the Render named `renderRef`. */
export function findRenderAttempt(release: Release, renderRef: string | undefined): Attempt | undefined {
  const render = abbreviateRender(renderRef ?? "");
  return listAttempts(release).findLast((one) => findAttemptRender(release, one) === render);
}

/** Whether the rollout returns to an earlier Render, so that it is no attempt of a commit. */
export function isRollback({ action, rollbackOf }: HistoryEntry): boolean {
  return action === "Rollback" || rollbackOf !== undefined;
}

/**
 * Copies the results of a Release's rollouts to their attempts, and adds an attempt for each new Render.
 * @param others the commits that the newest rollout has received through other Releases
 */
export function followHistory(
  attempts: readonly Attempt[],
  release: Release,
  others: readonly string[] = [],
): Attempt[] {
  const { history = [] } = release.status ?? {};
  const newest = attempts.findLast(({ id }) => id);
  const ids = history.map(identifyRollout);
  const followed = attempts.map((attempt, position) => {
    if (!attempt.id || position < attempts.length - OPEN_ROWS) return attempt;
    let index = ids.indexOf(attempt.id);
    // An automatic retry replaces the entry before it.
    if (index < 0 && attempt.id === newest!.id) {
      index = history.findIndex(({ retries, startedAt }) => retries && Date.parse(startedAt) > readStartTime(attempt));
    }
    return index < 0 ? attempt : withResult(attempt, history, index);
  });
  for (const [index, entry] of history.entries()) {
    const known = followed.findLast(({ id }) => id);
    if (known && Date.parse(entry.startedAt) <= readStartTime(known)) continue;
    if (isRollback(entry) || entry.renderRef === history[index - 1]?.renderRef) continue;
    // Add no row if the Release is pinned to a Render that already has one. For example, a reinstall after `convoy
    // retire` deploys that Render again, but no new commit.
    if (release.status!.pin && followed.some(({ render }) => render === abbreviateRender(entry.renderRef))) continue;
    const first = listInputCommits(release, entry);
    const commits = index === history.length - 1 ? [...new Set([...first, ...others])] : first;
    followed.push(withResult({ results: [], first: commits, last: [] }, history, index));
  }
  return followed;
}

/** Later entries of the same Render, such as retries, decide until one has succeeded. */
function withResult(attempt: Attempt, history: readonly HistoryEntry[], start: number): Attempt {
  let index = start;
  while (history[index]!.result !== "Succeeded" && history[index + 1]?.renderRef === history[index]!.renderRef) index++;
  const entry = history[index]!;
  const id = identifyRollout(entry);
  // An apply can fail long before its rollout times out.
  const hasFailed = id === attempt.id && attempt.results[0] === "Failed";
  return { ...attempt, results: [readResult(entry, hasFailed)], id, render: abbreviateRender(entry.renderRef) };
}

function readResult({ result, message }: HistoryEntry, hasFailed: boolean): AttemptResult {
  if (result === "Succeeded") return result;
  if (isFailedResult(result) || hasFailed || (result === "Superseded" && message)) return "Failed";
  return result === "Progressing" ? result : "Replaced";
}
