/** Describes the clusters that do not run their step's revision yet. It has no effect on the plan. @module */
import { formatNames } from "../../base/format/mod.ts";
import type { Updates } from "./budget.ts";
import { formatClusters, hasClusterRolledOut, hasRestore, participates, type StepResult } from "./context.ts";
import { isClusterOutdated } from "./gates.ts";
import { mayUpdate } from "./rollout.ts";
import type { ClusterState, Reason, ReleaseEvidence } from "./types.ts";
import { formatNamespaceFlag } from "../../api/state/mod.ts";

const GATES: Partial<Record<Reason, string>> = {
  WaitingForApproval: "waiting for approval",
  WaitingForChecks: "waiting for checks",
  WaitingForObserver: "waiting for current health results",
  WaitingForWindow: "waiting for a rollout window",
};

/** Names these clusters, what delays each, and why the step has this revision. Returns undefined if there are none. */
export function describeLagging(result: StepResult, updates: Updates): string | undefined {
  const { context: { record }, clusters, running } = result;
  if (!running) return undefined;
  const lagging = clusters.own.filter((state) =>
    state.excluded !== "Observing" &&
    (isClusterOutdated(state) || (!state.excluded && !hasClusterRolledOut(state, record.revision?.finishedAt)))
  );
  if (lagging.length === 0) return undefined;
  const chosen = new Set(updates.chosen);
  const wanted = new Set(running.wanted);
  const budget = describeBudget(updates);
  const groups = Map.groupBy(lagging, (state) => {
    if (chosen.has(state.cluster)) return "in progress";
    return wanted.has(state) ? `waiting for ${budget}` : describeDelay(result, state);
  });
  const delays = [...groups].map(([delay, states]) => `${formatClusters(states)} (${delay})`);
  return `${describeCause(result, lagging)} is not yet on ${delays.join(", ")}`;
}

/** Explains why a step updates none of its clusters, if that is because of the updates in other steps. */
export function describeBudgetWait({ clusters, running }: StepResult, updates: Updates): string | undefined {
  const users = new Set([...updates.unavailable, ...updates.chosen]);
  return running?.wanted?.length && users.size > 0 && !clusters.own.some(({ cluster }) => users.has(cluster))
    ? `Waiting for ${describeBudget(updates)}`
    : undefined;
}

function describeBudget({ unavailable, chosen }: Updates): string {
  return `maxUnavailable, which is used up by ${formatNames([...new Set([...unavailable, ...chosen])])}`;
}

/** Names the clusters that got a revision before an earlier step withdrew it. */
export function describeWithdrawn({ context, clusters, isPinned, targets }: StepResult): string | undefined {
  const { input, record, records, index } = context;
  if (isPinned || !input.progress.revisions.some(({ withdrawn }) => withdrawn)) return undefined;
  const mayDeploy = record.mayDeploy();
  // A withdrawn revision can give a cluster the same content as an earlier one that still stands.
  const isEstablished = (cluster: string, id: string): boolean =>
    records.isProven(cluster, id) &&
    input.progress.revisions.some(({ sequence, withdrawn }) =>
      sequence === records.get(cluster).passed[0]!.first && !withdrawn
    );
  // A delayed Release still runs an earlier revision, whose pass a rollback can have revoked.
  const findRunning = (cluster: string, { lastUpdate, lastStartedAt }: ReleaseEvidence): string | undefined => {
    if (lastStartedAt === undefined) return lastUpdate?.revision;
    const entry = input.progress.history.findLast(({ step, startedAt }) =>
      step === index + 1 && startedAt <= lastStartedAt
    );
    return (entry ?? records.get(cluster).passed[0])?.revision;
  };
  const findWithdrawn = ({ cluster, members }: ClusterState): string | undefined =>
    members.filter(({ isGiven, isMissing, deploys }) =>
      deploys && !isMissing && !(isGiven && mayDeploy && !targets?.has(cluster))
    )
      .map((member) => record.find(findRunning(cluster, member)))
      .find((revision) =>
        revision?.withdrawn && revision.passedSteps < index && !isEstablished(cluster, revision.revision)
      )?.revision;
  const affected = clusters.own.filter(findWithdrawn);
  if (affected.length === 0) return undefined;
  const revision = findWithdrawn(affected[0]!);
  return `The stopped revision ${revision} is already on ${formatClusters(affected)}: ` +
    `convoy rollback releaseset/${input.metadata.name} --step ${index + 1}${formatNamespaceFlag(input)} undoes that`;
}

/** Names the clusters to which a rollback gives another revision than the step's. */
export function describeTargets({ targets }: StepResult): string | undefined {
  const names = [...targets ?? []].map(([cluster, revision]) => `${revision} on ${cluster}`);
  return names.length > 0
    ? `Some clusters get a different revision, which is the last one that passed on them: ${formatNames(names)}`
    : undefined;
}

function describeCause({ context: { record } }: StepResult, lagging: readonly ClusterState[]): string {
  const { status: { trigger, revision, failedRevision }, entry } = record;
  const effect = `so the step returns to revision ${revision}, which`;
  if (trigger === "Rollback") return `Revision ${failedRevision} failed, ${effect}`;
  // The trigger stays after the return has finished, and a cluster that joins later was never pinned.
  const isReturning = trigger === "Unpin" &&
    (entry?.result === "Progressing" ||
      lagging.some(({ lastUpdate }) => record.isNewer(lastUpdate?.revision, revision)));
  if (!isReturning) return `The step's revision ${revision}`;
  // Only the entry of an expiry has a message.
  return `${!entry ? "The pin has ended" : entry.message ?? "The pin was removed"}, ${effect}`;
}

/** Returns what delays a cluster that the step does not want to update in this pass. */
function describeDelay({ context, running }: StepResult, state: ClusterState): string {
  const { input, record } = context;
  if (state.excluded === "Blocked") return "see status.problems";
  if (state.unreachableSince !== undefined) return "unreachable";
  if (!participates(context, state) || (state.current && isClusterOutdated(state))) return "held";
  if (state.current) {
    if (context.records.get(state.cluster).hold && !record.mayDeploy()) return "the revision was withdrawn";
    if (state.awaitsSync) return "waiting for convoy sync";
    if (hasRestore(state, "RestoreBlocked")) return "blocked after a restore";
    return state.health === "Failed" ? "failed" : state.stallCause ?? "in progress";
  }
  if (input.spec.suspend) return "the set is suspended";
  if (record.status.trigger !== "Rollback" && !mayUpdate(context)) {
    return input.isNewestUncertain ? "waiting for the set's inputs" : "the revision was superseded or withdrawn";
  }
  if (state.isFrozen) return "waiting for the end of the freeze";
  if (running!.reason === "Succeeded") return "it has a newer revision from an earlier step";
  return GATES[running!.reason] ?? `stopped with the reason ${running!.reason}`;
}
