/**
 * Looks up whether a Release's cluster runs a commit. It uses only the rollouts that have happened, and not what is
 * requested or blocked, for example by a pin or a pause.
 * @module
 */
import {
  abbreviateRender,
  type Attempt,
  findAttemptRender,
  findRenderAttempt,
  type HistoryEntry,
  isFailedResult,
  isRollback,
  listAttempts,
  readStartTime,
} from "../../api/history/mod.ts";
import type { Release } from "../../api/mod.ts";
import { type Placement, readReleaseState } from "../../api/state/mod.ts";
import { findNewestAge } from "../attempts.ts";
import type { CommitScope } from "../scope.ts";
import { findChangeAge, listAttemptsWith } from "./carrier.ts";

export interface Presence {
  /**
   * Whether the manifests of the Release's last rollout include the commit. It can be undefined for a rollout by Convoy
   * 0.5.0, which did not record this.
   */
  hasCommit: boolean | undefined;
  /**
   * The state of the commit on the cluster, or undefined if it is fully deployed. `RollingOut`, `Failed`, `RollingBack`
   * and `RollbackFailed` mean that a rollout began to add or remove the commit, and no rollout has succeeded since. The
   * cluster can then have a mix of old and new objects.
   */
  state: Exclude<Placement, "Deployed" | "Waiting" | "Reverted" | "Unchanged" | "Stopped" | "Observed"> | undefined;
  /** When `hasCommit` got its current value: the start of the rollout that brought the commit or rolled it back. */
  since?: string | undefined;
}

type Contains = (entry: HistoryEntry) => boolean | undefined;

/**
 * Returns whether the Release's cluster runs the commit in `scope`. `scope.age` must be set, which means that Convoy
 * has found the commit on the branch. If the commit leaves the Release unchanged, the answer is for the last earlier
 * commit that changed the Release.
 */
export function findPresence(scope: CommitScope, release: Release): Presence {
  const rows = listRollouts(scope, release);
  const renders = new Set(rows.map((row) => findAttemptRender(release, row)));
  return readPresence(release, (entry) => {
    const render = abbreviateRender(entry.renderRef);
    if (renders.has(render)) return true;
    if (rows.length === 0 || findRenderAttempt(release, entry.renderRef)) return false;
    // Convoy 0.5.0 did not link commits to rendered manifests, so this history entry's commit is unknown. Assume that
    // the entry has the commit in either of two cases:
    // - The entry's revision includes the commit.
    // - The entry is not a rollback, and started with or after the commit's first rollout.
    const isLater = !isRollback(entry) && Date.parse(entry.startedAt) >= readStartTime(rows[0]!);
    if (isLater || scope.isIn(entry.revision)) return true;
    return renders.has(undefined) ? undefined : false;
  });
}

export function readPresence(release: Release, contains: Contains): Presence {
  const { history = [] } = release.status ?? {};
  const last = history.at(-1);
  if (!last) return { hasCommit: false, state: "RolledBack" };
  const hasCommit = contains(last);
  if (hasCommit === undefined) return { hasCommit, state: "Unknown" };
  const start = history.findLastIndex((entry) => contains(entry) !== hasCommit) + 1;
  const since = history[start]!.startedAt;
  if (start === 0 || history.slice(start).some(({ result }) => result === "Succeeded" || result === "Suspended")) {
    return { hasCommit, state: hasCommit ? undefined : "RolledBack", since };
  }
  // The Applied condition is checked too, because an apply can fail long before its rollout times out.
  const { reason = "" } = readReleaseState(release).conditions.Applied.current ?? {};
  const hasFailed = isFailedResult(last.result) || ["ApplyFailed", "OwnershipConflict"].includes(reason);
  if (hasCommit) return { hasCommit, state: hasFailed ? "Failed" : "RollingOut", since };
  return { hasCommit, state: hasFailed ? "RollbackFailed" : "RollingBack", since };
}

/** Whether the stored manifests `renderRef` certainly lack the commit. Returns false if that is unknown. */
export function lacksCommit(scope: CommitScope, release: Release, renderRef: string): boolean {
  const renders = listRollouts(scope, release).map((row) => findAttemptRender(release, row));
  return !renders.includes(undefined) && !renders.includes(abbreviateRender(renderRef));
}

/**
 * Whether a rollback removed the commit from the cluster, and a later commit then reverted it in Git. The commit is
 * then still reported as rolled back, even after the cluster has deployed commits that descend from it.
 */
export function wasRolledBackAndReverted(scope: CommitScope, release: Release): boolean {
  const { branch } = scope.changes!;
  const rollbacks = release.status?.history?.filter(isRollback) ?? [];
  const revert = rollbacks.length > 0 ? branch.findRevert(scope.age!, 0) : undefined;
  if (revert === undefined) return false;
  const rows = listRollouts(scope, release).filter(({ first }) => findNewestAge(branch, first) > revert);
  const renders = rows.map((row) => findAttemptRender(release, row));
  const reverted = listAttempts(release).find(({ id, first }) => id && findNewestAge(branch, first) <= revert);
  return rows.length > 0 && !renders.includes(undefined) && rollbacks.some(({ startedAt, renderRef }) => {
    const time = Date.parse(startedAt);
    return time > readStartTime(rows[0]!) && !(reverted && time > readStartTime(reverted)) &&
      !renders.includes(abbreviateRender(renderRef));
  });
}

/** Lists the Release's rollouts whose manifests include the commit. */
function listRollouts(scope: CommitScope, release: Release): Attempt[] {
  return listAttemptsWith(scope, release, findChangeAge(scope, release)).filter(({ id }) => id);
}
