/**
 * Reads and writes `status.commitLog`, in which a Release or a ReleaseSet lists what came of the commits that it has read.
 * A row is `RESULTS FIRST[..LAST] [ID]`, such as `S 4f2a9c1b0e..8d03b7e5aa s6k3a0`.
 * @module
 */
import type { Release } from "../kinds/types.ts";
import type { Revisions } from "../queries/input_revisions.ts";
import { parseCommit } from "../queries/revision.ts";
import { type HistoryEntry, isFailedResult } from "./entries.ts";

const LETTERS = {
  Progressing: "P",
  Succeeded: "S",
  Failed: "F",
  /** A later rollout started before this one had a result. */
  Replaced: "R",
  /** The commits could not be rendered. */
  Invalid: "I",
  /** No attempt, but the arrival of values that another Release has applied with these commits. */
  Supplied: "V",
  /** The step has not started the revision. */
  None: "-",
} as const;
export type AttemptResult = keyof typeof LETTERS;
const RESULTS = new Map(Object.entries(LETTERS).map(([result, letter]) => [letter as string, result as AttemptResult]));

const HASH_LENGTH = 10;
/** The results of older rows no longer change, because the history has dropped their entries. */
const OPEN_ROWS = 40;

export interface Attempt {
  /** One for each step of a set, or the only one of a Release. */
  results: AttemptResult[];
  /** The commits with which it started, one for each branch. */
  first: string[];
  /** Later commits that needed no other attempt. */
  last: string[];
  /** The start of a Release's rollout, or a set's revision. */
  id?: string | undefined;
}

const parsed = new WeakMap<object, readonly Attempt[]>();

export function parseCommitLog(rows: readonly string[]): readonly Attempt[] {
  return parsed.getOrInsertComputed(rows, () =>
    rows.map((row): Attempt => {
      const [letters = "", range = "", id] = row.split(" ");
      const [first = [], last = []] = range.split("..").map((list) => list.split(",").filter(Boolean));
      return { results: [...letters].map((letter) => RESULTS.get(letter) ?? "None"), first, last, id };
    }));
}

export function formatCommitLog(attempts: readonly Attempt[]): string[] {
  return attempts.map(({ results, first, last, id }) => {
    const range = first.join() + (last.length > 0 ? `..${last.join()}` : "");
    return `${results.map((result) => LETTERS[result]).join("")} ${range}${id ? ` ${id}` : ""}`;
  });
}

/** Returns the abbreviated commits of Git revisions. */
export function toLoggedCommits(revisions: readonly (string | undefined)[]): string[] {
  return [...new Set(revisions.flatMap((revision) => parseCommit(revision)?.slice(0, HASH_LENGTH) ?? []))];
}

/** Returns the commits among the revisions of a Release's inputs. */
export function listInputCommits({ spec }: Pick<Release, "spec">, revisions: Revisions | undefined): string[] {
  return toLoggedCommits([spec.source.git && revisions?.revision, revisions?.valuesRevision]);
}

/** Returns the attempt with further commits that have its result. */
export function extendAttempt(attempt: Attempt, commits: readonly string[]): Attempt {
  const isKnown = commits.every((commit) => attempt.first.includes(commit) || attempt.last.includes(commit));
  return isKnown ? attempt : { ...attempt, last: [...commits] };
}

/** Returns the attempts of a Release, oldest first. A status of an earlier version has only its history and its recent errors. */
export function listAttempts(release: Release): readonly Attempt[] {
  const { status } = release;
  if (status?.commitLog) return parseCommitLog(status.commitLog);
  return status ? parsed.getOrInsertComputed(status, () => convertHistory(release)) : [];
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
    if (index > 0 && failedRevisions[index - 1]!.applied === applied) failures.at(-1)!.attempt.last = commits;
    else {failures.push({
        attempt: { results: ["Invalid"], first: commits, last: [] },
        time: Date.parse(time ?? "") || Infinity,
      });}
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
  return { ...attempt, results: [readResult(entry, hasFailed)], id };
}

function readResult({ result, message }: HistoryEntry, hasFailed: boolean): AttemptResult {
  if (result === "Succeeded") return result;
  if (isFailedResult(result) || hasFailed || (result === "Superseded" && message)) return "Failed";
  return result === "Progressing" ? result : "Replaced";
}
