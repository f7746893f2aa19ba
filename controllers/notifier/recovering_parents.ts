/**
 * A parent reports the failure of a child until the child has recovered and the health loop has seen that. Such a failure
 * says nothing about a later commit until that commit has had its chance to repair the child.
 * @module
 */
import type { GitRepository, Release } from "../../shared/api/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";

/** Covers the render of a child after the fetch, and the parent's reaction to the end of the child's rollout. */
const RECOVERY_MS = 15_000;

/**
 * Returns the keys of the parents whose failure predates the fetched commit and may still end, each with the ms after
 * which to decide again.
 * @param releases all Releases of the namespace
 */
export function findRecoveringParents(
  repository: GitRepository,
  releases: readonly Release[],
  now: number,
): Map<string, number> {
  const fetchedAt = Date.parse(repository.status?.artifact?.lastUpdateTime ?? "");
  const parents = releases.filter((release) => release.spec.hub && hasOnlyEarlierFailures(release, fetchedAt));
  if (parents.length === 0) return new Map();
  let lastActivity = fetchedAt;
  for (const { status } of releases) {
    const rollout = status?.history?.at(-1);
    if (!rollout || Date.parse(rollout.startedAt) < fetchedAt) continue;
    lastActivity = Math.max(lastActivity, rollout.finishedAt ? Date.parse(rollout.finishedAt) : now);
  }
  const remaining = lastActivity + RECOVERY_MS - now;
  return new Map(remaining > 0 ? parents.map((parent) => [keyOf(parent), remaining]) : []);
}

/** A failure of `Applied` is the parent's own, and no child can end it. */
function hasOnlyEarlierFailures({ status }: Release, fetchedAt: number): boolean {
  const failures = (status?.conditions ?? [])
    .filter(({ type, status }) => status === "False" && ["Applied", "Healthy", "RolloutSucceeded"].includes(type));
  return failures.length > 0 &&
    failures.every(({ type, lastTransitionTime }) => type !== "Applied" && Date.parse(lastTransitionTime) <= fetchedAt);
}
