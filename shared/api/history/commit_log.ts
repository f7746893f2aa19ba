/**
 * Reads and writes `status.commitLog`, in which a Release or a ReleaseSet lists what came of the commits that it has read.
 * A row is `RESULTS FIRST[..LAST] [ID]`, such as `S 4f2a9c1b0e..8d03b7e5aa s6k3a0`.
 * @module
 */
import { parseCommit } from "../queries/revision.ts";

const LETTERS = {
  Progressing: "P",
  Succeeded: "S",
  Failed: "F",
  /** A later rollout started before this one had a result. */
  Replaced: "R",
  /** The commits could not be rendered. */
  Invalid: "I",
  /** The commits were rendered, and another tool deploys them. */
  Observed: "O",
  /** Follows Observed if the cluster rejected a manifest of the first commit. It is added with the next attempt. */
  Rejected: "X",
  /** No attempt, but the arrival of values that another Release has applied with these commits. */
  Supplied: "V",
  /** The step has not started the revision. */
  None: "-",
} as const;
export type AttemptResult = keyof typeof LETTERS;
const RESULTS = new Map(Object.entries(LETTERS).map(([result, letter]) => [letter as string, result as AttemptResult]));

const HASH_LENGTH = 10;

export interface Attempt {
  /** One for each step of a set, or that of a Release. */
  results: AttemptResult[];
  /** The commits with which it started, one for each branch. */
  first: string[];
  /** Later commits that needed no other attempt. */
  last: string[];
  /** The start of a Release's rollout, or a set's revision. */
  id?: string | undefined;
}

const parsed = new WeakMap<readonly string[], readonly Attempt[]>();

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

/** Returns the attempt with further commits that have its result. */
export function extendAttempt(attempt: Attempt, commits: readonly string[]): Attempt {
  const isKnown = commits.every((commit) => attempt.first.includes(commit) || attempt.last.includes(commit));
  return isKnown ? attempt : { ...attempt, last: [...commits] };
}
