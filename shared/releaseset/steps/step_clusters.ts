/** Decides which clusters belong to a step. @module */
import { listActivePins } from "../../api/state/mod.ts";
import { isLost, participates, resolveCount, type StepContext } from "./context.ts";
import type { ClusterState, StepClusters } from "./types.ts";

/** Returns the numbers of the steps that keep their clusters and their revision, whatever the steps select. */
export function getPinnedSteps(set: Parameters<typeof listActivePins>[0], now: number): Set<number | undefined> {
  return new Set(listActivePins(set, now).map(({ step }) => step));
}

/** Gives the step the clusters that it selects and that no earlier step has, as far as `upTo` allows. A pinned step keeps its own. */
export function assignClusters(context: StepContext, revision: string): StepClusters {
  const { input, step, index, isFinal, taken, records } = context;
  const isSelected = (state: ClusterState) => state.excluded !== "Absent" && (isFinal || state.steps[index] === true);
  const all = input.observe(revision);
  const earlier = all.filter(({ cluster }) => taken.has(cluster));
  const rest = all.filter(({ cluster }) => !taken.has(cluster));
  const shared = earlier.filter(isSelected);
  const total = shared.length + rest.filter(isSelected).length;
  const room = Math.max(0, resolveCount(step.upTo, total) - shared.length);
  const pinned = getPinnedSteps(input, input.now);
  const candidates = rest.filter((state) => isSelected(state) && !pinned.has(records.get(state.cluster).step));
  const choose = (): ClusterState[] => {
    if (!pinned.has(index + 1)) {
      return room < candidates.length ? chooseClusters(context, revision, shared, candidates, room) : candidates;
    }
    // A pin needs no evidence, so it replaces no cluster, and takes none from a later step to fill `upTo`.
    const kept = rest.filter((state) => state.excluded !== "Absent" && records.get(state.cluster).step === index + 1);
    const added = candidates.filter(({ cluster }) => step.upTo === "100%" || records.get(cluster).step === undefined);
    return [...kept, ...added.slice(0, Math.max(0, room - kept.filter(isSelected).length))];
  };
  const own = new Set(choose());
  // A later step can have another revision, which would reach these clusters without passing this step's gates.
  const absent = rest.filter((state) => state.excluded === "Absent" && state.steps[index]);
  const hasRoomForAll = resolveCount(step.upTo, total + absent.length) >= total + absent.length;
  return {
    own: rest.filter((state) => own.has(state)),
    shared,
    earlier,
    later: rest.filter((state) => !own.has(state)),
    reserved: hasRoomForAll ? absent : [],
  };
}

/**
 * Chooses the first clusters by name. One that is held or unreachable is replaced, unless it already has the revision.
 * One whose Release cannot be written still counts toward `upTo`, and stays in the step unless another takes its place.
 * @param room how many clusters the step would have if all were available
 */
function chooseClusters(
  context: StepContext,
  revision: string,
  shared: readonly ClusterState[],
  candidates: readonly ClusterState[],
  room: number,
): ClusterState[] {
  const { step, index, input, record } = context;
  const isAvailable = (state: ClusterState) => participates(context, state);
  const updatingStep = ({ current, lastUpdate }: ClusterState) =>
    current && lastUpdate?.revision === revision && lastUpdate.step > 0 ? lastUpdate.step - 1 : undefined;
  const updated = candidates.filter((state) => updatingStep(state) === index);
  const sharing = shared.filter(isAvailable).length;
  const isBlocked = ({ excluded }: ClusterState) => excluded === "Blocked";
  const counted = candidates.filter((state) => isAvailable(state) || isBlocked(state));
  const goal = resolveCount(step.upTo, sharing + counted.length);

  // A cluster that a later step with an approval or a Before check selects is no replacement, because it would skip that gate.
  const guarded = (input.spec.strategy.steps ?? []).flatMap(({ clusters, approval, checks }, i) =>
    i > index && clusters && (approval === "Required" || checks?.some((check) => check.when === "Before")) ? i : []
  );
  // A step that has passed needs no more evidence, so it sends the revision to no replacement.
  const hasPassed = record.status.passed === true && record.status.revision === revision;
  const mayReplace = (state: ClusterState): boolean =>
    (!hasPassed || state.current) && !guarded.some((i) => state.steps[i]);
  const open = candidates.filter((state, position) =>
    updatingStep(state) !== index && (position < room || mayReplace(state))
  );
  // Releases that an earlier version of Convoy updated do not name their step, so they may be this step's and come first.
  // Clusters that got the revision from another step come last.
  const rank = (state: ClusterState): number => {
    if (updatingStep(state) !== undefined) return 2;
    return state.current && !state.lastUpdate ? 0 : 1;
  };
  const needed = Math.max(0, goal - sharing - updated.length);
  const chosen = open.filter(isAvailable).sort((a, b) => rank(a) - rank(b)).slice(0, needed);
  const unreplaced = open.filter(isBlocked).slice(0, needed - chosen.length);
  const lost = open.filter((state) => !state.lastUpdate && !isAvailable(state) && isLost(context, state));
  const clusters = [...updated, ...chosen, ...lost];
  // A step whose clusters are all unavailable waits for them.
  if (clusters.length === 0 && (sharing === 0 || goal > sharing)) return candidates.slice(0, room);
  return [...clusters, ...unreplaced];
}

/** Lists the later clusters that rely on this step's gates, because no later step with an approval is sure to get them. */
export function listGuarded({ input, index }: StepContext, later: readonly ClusterState[]): ClusterState[] {
  const approving = (input.spec.strategy.steps ?? []).flatMap(({ approval, upTo }, i) =>
    i > index && approval === "Required" && upTo === "100%" ? i : []
  );
  return later.filter((state) => !approving.some((i) => state.steps[i]));
}
