/** Bounds the time in which a commit may still repair the child of a failed parent. @module */
import type { GitRepository, Release } from "../../shared/api/mod.ts";
import { mayBeRepaired } from "../../shared/api/state/mod.ts";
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
  const parents = releases.filter((release) => mayBeRepaired(release, repository));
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
