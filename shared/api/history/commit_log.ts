/**
 * Reads and writes `status.commitLog`, in which a Release or a ReleaseSet records the result of each commit that it has
 * read. Each row is one attempt to deploy commits, in the form `RESULTS FIRST[..LAST] [ID [RENDER]]
 * [REFERENCE@TIME...]`. The parts are the fields of {@link Attempt}.
 *
 * For example, `S 4f2a9c1b0e..8d03b7e5aa s6k3a0 5c0e77d1` says that the rollout `s6k3a0` of commit `4f2a9c1b0e`
 * succeeded, and that later commits up to `8d03b7e5aa` needed no new rollout. `5c0e77d1` abbreviates the name of the
 * deployed Render, which is the stored snapshot of the rendered manifests.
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
const RENDER_LENGTH = 8;

export interface Attempt {
  /** One for each step of a set, or that of a Release. */
  results: AttemptResult[];
  /** The commits with which it started, one for each branch. */
  first: string[];
  /** Later commits that needed no other attempt. */
  last: string[];
  /** The start of a Release's rollout, or a set's revision. */
  id?: string | undefined;
  /** The abbreviated name of the Render (snapshot of manifests) that was deployed. Convoy 0.5.0 did not record it. */
  render?: string | undefined;
  /**
   * The ConfigMaps and Secrets that these commits change. Only those that supply values to other Releases are listed.
   * The field is set only for an observe-only Release, whose objects another tool deploys.
   */
  values?: ChangedValues[] | undefined;
}

export interface ChangedValues {
  /** The ConfigMap or Secret as `KIND/NAME/NAMESPACE`, such as `ConfigMap/settings/shop`. */
  reference: string;
  /** The earliest time at which the cluster can have received the object's new content, in ms since the epoch. */
  since: number;
}

const parsed = new WeakMap<readonly string[], readonly Attempt[]>();

export function parseCommitLog(rows: readonly string[]): readonly Attempt[] {
  return parsed.getOrInsertComputed(rows, () =>
    rows.map((row): Attempt => {
      const [letters = "", range = "", ...rest] = row.split(" ");
      const [id, render] = rest.filter((word) => !word.includes("@"));
      const values = rest.filter((word) => word.includes("@")).map((word) => {
        const [reference = "", time = ""] = word.split("@");
        return { reference, since: parseInt(time, 36) * 1000 };
      });
      const [first = [], last = []] = range.split("..").map((list) => list.split(",").filter(Boolean));
      const results = [...letters].map((letter) => RESULTS.get(letter) ?? "None");
      return { results, first, last, id, ...render && { render }, ...values.length > 0 && { values } };
    }));
}

export function formatCommitLog(attempts: readonly Attempt[]): string[] {
  return attempts.map(({ results, first, last, id, render, values = [] }) => {
    const range = first.join() + (last.length > 0 ? `..${last.join()}` : "");
    const changes = values.map(({ reference, since }) => `${reference}@${Math.floor(since / 1000).toString(36)}`);
    const rollout = id ? [id, render ?? []].flat() : [];
    return [results.map((result) => LETTERS[result]).join(""), range, ...rollout, ...changes].join(" ");
  });
}

/** Returns the last characters of a Render's name, which are part of its digest. */
export function abbreviateRender(renderRef: string): string {
  return renderRef.slice(-RENDER_LENGTH);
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
