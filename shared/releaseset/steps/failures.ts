/** Decides whether a step's revision has failed on its clusters. @module */
import { formatCount } from "../../base/format/mod.ts";
import {
  describeRestoreBlock,
  finishedEarlier,
  formatClusters,
  hasClusterRolledOut,
  hasRestore,
  isLost,
  participates,
  resolveCount,
  type StepContext,
} from "./context.ts";
import { checkIdleWorkloads } from "./pods.ts";
import type { ClusterState, StepClusters, Verdict } from "./types.ts";

const MAX_LISTED = 20;

/** Returns the failure that stops the step. It also records the failures of clusters. */
export function findStoppingFailure(
  context: StepContext,
  clusters: StepClusters,
  group: readonly ClusterState[],
): Verdict | undefined {
  const { input, record, isFinal } = context;
  const { finishedAt } = record.revision!;
  const loss = findLoss(context, clusters, group);
  const active = group.filter((state) => participates(context, state));
  const blocked = new Set(
    active.filter((state) => hasFailed(state, finishedAt) && hasRestore(state, "RestoreBlocked")),
  );
  const block = blocked.size > 0 ? describeRestoreBlock([...blocked]) : undefined;
  if (input.spec.strategy.onFailure === "Continue") return loss ?? (blocked.size === active.length ? block : undefined);

  // No later step relies on the health of the final step's clusters, so it ends when all of them have rolled out.
  const isOver = isFinal && active.every((state) => hasClusterRolledOut(state, finishedAt));
  const failed = isOver ? [] : active.filter((state) => hasFailed(state, finishedAt) && !blocked.has(state));
  const hidden = finishedAt === undefined ? listHiddenFailures(context, clusters, group, failed) : [];
  if (loss) return loss;
  if (failed.length > 0) {
    const summary = `Failed on ${formatCount(failed.length, "cluster")}: ${formatClusters(failed)}`;
    const problem = failed[0]!.members.find(({ problem }) => problem)?.problem;
    const detail = problem ? `; ${problem.reason}: ${problem.message}` : "";
    return {
      reason: "Failed",
      message: `${summary}; further updates are paused until the failure is resolved${detail}`,
      cause: summary + detail,
      isStuck: true,
      suspects: failed,
    };
  }
  if (hidden.length === 0) return block;
  const difference = hidden.find((state) => state.difference)?.difference;
  const drift = difference ? `, which is not in sync (${difference.message})` : "";
  const message =
    `Failed or was rolled back on ${formatCount(hidden.length, "cluster")}, and has not succeeded there ` +
    `since: ${formatClusters(hidden)}${drift}; deploy a fix, or run convoy approve --skip to accept the revision`;
  return { reason: "Failed", message, isStuck: true, suspects: hidden };
}

export function hasFailed(state: ClusterState, finishedAt: string | undefined): boolean {
  return state.current && state.health === "Failed" && state.unreachableSince === undefined &&
    !finishedEarlier(state, finishedAt);
}

/** Lists the failed clusters that the step no longer waits for, because they are held, repaired by hand, unreachable or in another step. */
function listHiddenFailures(
  context: StepContext,
  clusters: StepClusters,
  group: readonly ClusterState[],
  failed: readonly ClusterState[],
): ClusterState[] {
  const { record, records, index } = context;
  const { own, earlier, later } = clusters;
  const { status } = record;
  const revision = status.revision!;
  // A newer revision that leaves the Release unchanged still contains what the user has rejected.
  const isUnproven = (id: string | undefined): boolean => {
    const { passedSteps = Infinity, finishedAt } = record.find(id) ?? {};
    return id === revision || (passedSteps <= index && !finishedAt);
  };
  const isRejected = ({ members }: ClusterState): boolean =>
    members.some(({ isRejected, current, lastUpdate }) => isRejected && current && isUnproven(lastUpdate?.revision));
  const isAltered = (state: ClusterState): boolean => {
    const { members, current, difference, health } = state;
    if (members.some(({ excluded }) => excluded === "Held")) return true;
    if (!current) return false;
    const isScaledAway = health === "Succeeded" && checkIdleWorkloads(context, [state], clusters) !== undefined;
    return isScaledAway || difference !== undefined || members.some(({ doubt, deploys }) => doubt && deploys);
  };
  // After a repair, health can be reported before the drift, so a recovery needs Pods that have stayed up.
  const hasRecovered = (state: ClusterState): boolean =>
    (state.health === "Succeeded" || (context.isFinal && state.health !== "Failed")) && hasClusterRolledOut(state) &&
    !state.excluded && !isAltered(state) && state.settlesAt === undefined;
  const found = new Set([...group.filter(isRejected), ...failed].map(({ cluster }) => cluster));
  const all = [...own, ...earlier, ...later].filter((state, position) => {
    const stored = records.get(state.cluster);
    const { failure } = stored;
    const isOwn = failure && (failure.step === undefined ? position < own.length : failure.step === status.step);
    const stands = found.has(state.cluster) ||
      (isOwn && records.hasFailed(state.cluster, revision) && !hasRecovered(state));
    if (isOwn || !failure) stored.failure = stands ? { revision, step: status.step } : undefined;
    return stands;
  });
  status.failedClusters = all.length > 0 ? all.slice(0, MAX_LISTED).map(({ cluster }) => cluster) : undefined;
  const awaited = new Set(group.filter((state) => participates(context, state)));
  return all.filter((state) => !awaited.has(state) || isAltered(state));
}

/**
 * Stops the step if too many clusters became unreachable after their update: all of the step's, or several that outnumber
 * either the clusters that succeeded or `maxUnavailable`.
 */
function findLoss(context: StepContext, clusters: StepClusters, group: readonly ClusterState[]): Verdict | undefined {
  const lost = group.filter((state) => isLost(context, state));
  if (lost.length === 0) return undefined;
  const fleet = [...clusters.earlier, ...clusters.own, ...clusters.later].filter((state) =>
    participates(context, state)
  );
  const succeeded = fleet.filter((state) => state.current && state.health === "Succeeded" && !isLost(context, state));
  const budget = resolveCount(context.input.spec.strategy.maxUnavailable, fleet.length);
  const hasNoneLeft = !context.isFinal && !group.some((state) => participates(context, state));
  if (!hasNoneLeft && lost.length <= Math.max(1, Math.min(budget, succeeded.length))) return undefined;
  const summary = `${formatCount(lost.length, "cluster")} became unreachable after being updated`;
  return { reason: "ClustersLost", message: `${summary}: ${formatClusters(lost)}`, isStuck: true };
}
