/** Limits the updates of all steps by `maxUnavailable`. @module */
import { findSkip } from "../../api/state/mod.ts";
import {
  finishedEarlier,
  getTimeoutAt,
  hasClusterRolledOut,
  participates,
  resolveCount,
  type StepResult,
} from "./context.ts";
import type { ClusterState, PlanInput } from "./types.ts";

/** A cluster with an unfinished or failed update, from its step's revision or an earlier one. */
interface Unavailable {
  result: StepResult;
  state: ClusterState;
}

export interface Updates {
  /** The names of the clusters to update. */
  chosen: string[];
  /** The names of the clusters that were unavailable before. */
  unavailable: string[];
}

/** Selects as many of the updates that the steps want as the budget allows. */
export function selectUpdates(
  input: PlanInput,
  results: readonly StepResult[],
): Updates {
  const total = results.flatMap(({ context, clusters }) =>
    clusters.own.filter((state) => participates(context, state))
  );
  const budget = Math.max(1, resolveCount(input.spec.strategy.maxUnavailable, total.length));
  // An outdated cluster without a current result may still be available. Updating it therefore uses budget, and it is
  // updated before the others in case it is not.
  const uncertain = new Set(results.flatMap(({ running }) => running?.wanted ?? []).filter(mayBeAvailable));
  const unavailable = results.flatMap((result) =>
    result.clusters.own.filter((state) => !uncertain.has(state) && isUnavailable(result, state))
      .map((state) => ({ result, state }))
  );
  const isCounted = new Set(unavailable.map(({ state }) => state));
  const chosen: string[] = [];
  let started = 0;
  // Later steps come first, so that frequent commits cannot use up the budget in the first one.
  for (const result of results.toReversed()) {
    const wanted = (result.running?.wanted ?? []).filter((state) => mayInstall(result, state)).toSorted((a, b) =>
      Number(uncertain.has(b)) - Number(uncertain.has(a))
    );
    let free = wanted.length > 0 ? countFree(result, budget, unavailable, started) : 0;
    for (const state of wanted) {
      // Updating a cluster that is already unavailable uses none of the budget.
      if (!isCounted.has(state)) {
        if (free <= 0) continue;
        free--;
        started++;
      }
      chosen.push(state.cluster);
    }
  }
  return { chosen: chosen.sort(), unavailable: unavailable.map(({ state }) => state.cluster) };
}

/** Inputs that cannot be read yet may have an override for a cluster that has just joined. */
function mayInstall({ context: { input, records } }: StepResult, { cluster, members }: ClusterState): boolean {
  return !input.isNewestUncertain || records.get(cluster).passed.length > 0 || !members.every((m) => m.isMissing);
}

function mayBeAvailable({ health, stall, members }: ClusterState): boolean {
  return health !== "Failed" && stall === undefined && members.some(({ isResultStale }) => isResultStale);
}

function countFree(result: StepResult, budget: number, unavailable: readonly Unavailable[], started: number): number {
  const { trigger, revision, passedRevision } = result.context.record.status;
  if (trigger === "Pin" || trigger === "Rollback") {
    // A hotfix or rollback counts only its own updates, so that it starts immediately. A cluster that fails to return to
    // a revision that has passed the step is not counted, so that it cannot block the rollback of the others.
    const counts = ({ current, health }: ClusterState) =>
      current && (health !== "Failed" || revision !== passedRevision);
    return budget - unavailable.filter((other) => other.result === result && counts(other.state)).length;
  }
  const free = budget - unavailable.length - started;
  // Clusters of other steps that failed or stalled under another revision must not block this one, which may fix them.
  const hasFailedElsewhere = ({ result: other, state }: Unavailable) =>
    other !== result && (state.health === "Failed" || state.stall !== undefined) &&
    (!state.current || other.context.record.status.revision !== revision);
  return free <= 0 && started === 0 && unavailable.every(hasFailedElsewhere) ? 1 : free;
}

function isUnavailable({ context, running }: StepResult, state: ClusterState): boolean {
  const { input, record } = context;
  const { revision, passed, step } = record.status;
  const finishedAt = record.revision?.finishedAt;
  if (state.excluded || state.awaitsSync || state.health === "None" && !state.current) return false;
  if (state.unreachableSince !== undefined && input.now >= getTimeoutAt(input, state)) return false;
  if (state.health === "Failed" && revision && findSkip(input.spec, step, revision)) return false;
  if (!state.current) return state.rolledOutAt === undefined;
  if (!hasClusterRolledOut(state, finishedAt) || running?.settling?.includes(state)) return true;
  const isUpdating = !passed && (running?.wanted?.length ?? 0) > 0 && !finishedEarlier(state, finishedAt);
  return isUpdating && participates(context, state) &&
    (state.unreachableSince !== undefined || state.health !== "Succeeded");
}
