/**
 * Once a parent has a later commit than the expected one, its children are awaited at that later commit. Their success
 * must not hide that the expected commit never succeeded on them.
 * @module
 */
import { matchesRevision, parseCommit, type Release, type ReleaseSet } from "../../shared/api/mod.ts";
import type { HistoryEntry } from "../../shared/api/history/mod.ts";
import { findRevisions } from "../../shared/api/state/mod.ts";

/**
 * Describes the child's rollout for the commit, if another one replaced it before it succeeded.
 * @param parent the parent's rollout of the commit
 */
export function describeReplacedRollout({ metadata, status }: Release, parent: HistoryEntry): string | undefined {
  const history = status?.history ?? [];
  const own = history.findLast(({ revision, valuesRevision }) =>
    [revision, valuesRevision].some((known) => matchesRevision(known, parseCommit(parent.revision) ?? parent.revision))
  );
  // A commit that changes no object has the result of the rollout before it.
  const rollout = own ?? history.findLast(({ startedAt }) => Date.parse(startedAt) <= Date.parse(parent.startedAt));
  if (!rollout || rollout === history.at(-1) || ["Succeeded", "Suspended"].includes(rollout.result)) return undefined;
  return `the rollout of release "${metadata.name}" ended as ${
    [rollout.result, rollout.message].filter(Boolean).join(": ")
  }`;
}

/** Describes the step in which the commit failed. As in a wait for the set, a revision may supersede one that has not. */
export function describeFailedStep(set: ReleaseSet, parent: HistoryEntry): string | undefined {
  const [found] = findRevisions(set, parseCommit(parent.revision) ?? parent.revision);
  const last = set.status?.history?.findLast(({ revision }) => revision === found?.revision);
  if (last?.result !== "Failed") return undefined;
  return `step ${last.step} of ReleaseSet "${set.metadata.name}" failed${last.message ? `: ${last.message}` : ""}`;
}
