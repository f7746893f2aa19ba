/** Maintains `status.commitLog`: the result of each revision in each step, with its commits. @module */
import {
  extendAttempt,
  followRevisions,
  formatCommitLog,
  identifyRevision,
  listSetAttempts,
  toLoggedCommits,
} from "../../../shared/api/history/mod.ts";
import type { ReleaseSet, ReleaseSetStatus } from "../../../shared/api/mod.ts";
import { hasUnrecordedInputs } from "../../../shared/api/state/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { trimAttempts } from "../../../shared/relations/mod.ts";
import type { SetDeps } from "../deps.ts";

/** @param status the new status */
export async function recordAttempts(
  deps: Pick<SetDeps, "client" | "releases" | "repositories">,
  set: ReleaseSet,
  status: ReleaseSetStatus,
): Promise<string[] | undefined> {
  if (set.spec.items?.pullRequests) return undefined;
  const known = listSetAttempts(set.status);
  const attempts = followRevisions(known, { ...status, commitLog: [] });
  const index = attempts.findLastIndex(({ id }) => id === identifyRevision(status.revisions![0]!));
  if (index >= 0 && !hasUnrecordedInputs({ status })) {
    const sources = status.sources?.filter(({ kind }) => kind === "GitRepository") ?? [];
    const read = toLoggedCommits([...sources.map(({ revision }) => revision), status.itemsRevision]);
    const attempt = attempts[index]!;
    attempts[index] = index < known.length
      ? extendAttempt(attempt, read)
      : { ...attempt, first: [...new Set([...attempt.first, ...read])] };
  }
  // A set without a commit needs no log.
  if (attempts.every(({ first, last }) => first.length + last.length === 0)) return undefined;
  if (attempts.length <= known.length) return formatCommitLog(attempts);
  const related = [{ ...set, status }, deps.releases.get(getOwner(set)?.release ?? "") ?? []].flat();
  return formatCommitLog(await trimAttempts(deps, related, attempts));
}
