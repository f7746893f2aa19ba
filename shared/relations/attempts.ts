/** Relates the rows of `status.commitLog` to the commits of a branch. @module */
import {
  type Attempt,
  listAttempts,
  listSetAttempts,
  type RemovedObject,
  toLoggedCommits,
} from "../api/history/mod.ts";
import { listFileInputs } from "../api/state/mod.ts";
import { mapLimit } from "../base/runtime/mod.ts";
import type { SourceDeps } from "../hub/source_use/mod.ts";
import { type Branch, loadBranch, MAX_COMMITS } from "../hub/unaffected/mod.ts";
import { keyOf, type KubeClient } from "../kube/client/mod.ts";
import { getFollowed, listReadSources } from "../releaseset/order/mod.ts";
import { type Application, isSet } from "./view.ts";

/** A log this short costs less than reading its branches. */
const MIN_ATTEMPTS = 20;
/** A commit can have several attempts, as for new values or images. */
const MAX_ATTEMPTS = 2 * MAX_COMMITS;

export function listLoggedAttempts(application: Application): readonly Attempt[] {
  return isSet(application) ? listSetAttempts(application.status) : listAttempts(application);
}

/** Returns the age of the newest of the commits, or Infinity if the branch has none of them. */
export function findNewestAge(branch: Branch, commits: readonly string[]): number {
  return Math.min(...commits.map((commit) => branch.findAge(commit) ?? Infinity));
}

const lastAges = new WeakMap<Branch, WeakMap<Attempt, number>>();

/** Returns the age of the newest commit that has the attempt's result. Every open commit asks this of every attempt. */
export function findLastAge(branch: Branch, attempt: Attempt): number {
  return lastAges.getOrInsertComputed(branch, () => new WeakMap())
    .getOrInsertComputed(attempt, ({ first, last }) => findNewestAge(branch, [...first, ...last]));
}

/**
 * Drops the oldest attempts whose commits have left the stored branches.
 * @param related the application, and those through which it gets commits
 */
export async function trimAttempts(
  deps: Pick<SourceDeps, "repositories"> & { client: KubeClient },
  related: readonly Application[],
  attempts: readonly Attempt[],
): Promise<readonly Attempt[]> {
  if (attempts.length <= MIN_ATTEMPTS) return attempts;
  const sources = related.flatMap((one) =>
    isSet(one) ? listReadSources(one) : listFileInputs(one).map(({ use }) => getFollowed(deps, use))
  );
  const keys = new Set(sources.filter(({ kind }) => kind === "GitRepository").map((metadata) => keyOf({ metadata })));
  const repositories = [...keys].flatMap((key) => deps.repositories.get(key) ?? []);
  const branches = await mapLimit(repositories, (repository) => loadBranch(deps.client, repository));
  const known = attempts.findIndex((attempt) => branches.some((branch) => findLastAge(branch, attempt) < Infinity));
  // The attempt before them can be the one that was running at the oldest commit.
  const start = Math.min(known < 0 ? Infinity : known - 1, attempts.length - MIN_ATTEMPTS);
  return attempts.slice(Math.max(0, start, attempts.length - MAX_ATTEMPTS));
}

/** Summarizes the log of a child that is about to be removed: the commits between the two have succeeded in it. */
export function findRolledOutRange(
  child: Application,
  branch: Branch,
): Pick<RemovedObject, "failedAt" | "succeededAt"> {
  const attempts = listLoggedAttempts(child);
  const [failedAt, succeededAt] = [
    attempts.findLast(({ results }) => results.includes("Failed") || results.includes("Invalid")),
    attempts.findLast(({ results }) => results.every((result) => result === "Succeeded" || result === "Observed")),
  ].map((attempt) => attempt && toLoggedCommits([branch.commits[findLastAge(branch, attempt)]?.revision])[0]);
  return { ...failedAt && { failedAt }, ...succeededAt && { succeededAt } };
}
