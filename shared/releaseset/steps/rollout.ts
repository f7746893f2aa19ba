/** Advances the revision that a step has started: it updates the clusters, collects the evidence and passes. @module */
import { isGateEdit } from "../../api/history/mod.ts";
import { findSkip, formatNamespaceFlag, LOST_RELEASE, type StepSkip } from "../../api/state/mod.ts";
import { formatCount } from "../../base/format/mod.ts";
import { findStepApproval } from "./approvals.ts";
import {
  findFailureCause,
  formatClusters,
  getSoakMs,
  getTimeoutAt,
  hasClusterRolledOut,
  MIN_SUPERSEDED,
  participates,
  resolveCount,
  type StepContext,
} from "./context.ts";
import {
  checkBlocked,
  checkDeletions,
  checkItems,
  checkUnknownClusters,
  deployNothing,
  describeNoClusters,
  guardsNothing,
  isEvidence,
} from "./evidence.ts";
import { findStoppingFailure, hasFailed } from "./failures.ts";
import { checkLaterApproval, checkObserved, checkUpdate, isClusterOutdated } from "./gates.ts";
import { isDelayed } from "./holds.ts";
import { findOriginRevision, recordPasses, revokePasses } from "./passes.ts";
import {
  checkIdleWorkloads,
  checkInSync,
  checkPods,
  describeDifference,
  describeSettling,
  listSettling,
} from "./pods.ts";
import { checkSoak, findLateCheckFailure } from "./soak.ts";
import type { ClusterState, StepClusters, Verdict } from "./types.ts";

export const DONE: Verdict = { reason: "Succeeded", message: "" };

/** Returns what the step does next. `DONE` means that it has passed and that its clusters are up to date. */
export function advanceRollout(context: StepContext, clusters: StepClusters): Verdict {
  const { record } = context;
  const evaluated = evaluateStep(context, clusters);
  const verdict = evaluated.suspects ? reject(context, clusters, evaluated) : evaluated;
  const { status } = record;
  // A step that needs no evidence is done without recording a pass, so it is evaluated again when it gets a cluster.
  const isFinished = status.passed === true || verdict === DONE;
  if (isFinished) recordPasses(context, clusters.own);
  const unapproved = isFinished ? checkLaterApproval(context, clusters) : undefined;
  const doubt = isFinished ? recheckEvidence(context, clusters) : undefined;
  if (unapproved) record.holdForApproval();
  else record.promote(isFinished && (!doubt || record.revision!.finishedAt !== undefined));
  recordResult(context, verdict);
  if (!status.passed && !KEEPS_SOAK.includes(verdict.reason)) delete status.soak;
  return verdict === DONE ? doubt ?? unapproved ?? DONE : verdict;
}

/** Revokes the passes of content that has failed. A rollback helps only a cluster that has other content to return to. */
function reject(context: StepContext, { own }: StepClusters, failure: Verdict): Verdict {
  const { revision, finishedAt } = context.record.revision!;
  if (finishedAt === undefined) revokePasses(context, own, failure.suspects!);
  const isFinalFailure = failure.isFinalFailure ??
    failure.suspects!.some((state) =>
      state.isFailureFinal && state.current && participates(context, state) &&
      !context.records.isProven(state.cluster, revision)
    );
  return { ...failure, isFinalFailure };
}

/** Returns why the later steps cannot rely on the step's pass at the moment. The pass counts again when that ends. */
function recheckEvidence(context: StepContext, { own, later }: StepClusters): Verdict | undefined {
  const { input, record } = context;
  const { revision, finishedAt } = record.revision!;
  if (findSkip(input.spec, record.status.step, revision)) return undefined;
  if (finishedAt !== undefined || deployNothing(later)) return checkUnknownClusters(context);
  const running = own.filter((state) => participates(context, state) && state.members.some(({ isGiven }) => isGiven));
  const altered = running.filter(({ difference, members }) =>
    difference || members.some((member) => !member.excluded && !isEvidence(member))
  );
  const doubt = altered.length > 0 && (describeDifference(altered) ?? checkItems(context, running, running, later));
  if (doubt) record.withdrawSince(findOriginRevision(context, altered));
  return doubt || checkUnknownClusters(context);
}

function recordResult({ record }: StepContext, verdict: Verdict): void {
  if (record.status.passed) {
    if (record.status.trigger === "Unpin" && verdict === DONE) record.conclude("Deployed");
  } else if (verdict === DONE) record.conclude("Passed");
  else if (["Failed", "CheckFailed", "ClustersLost"].includes(verdict.reason)) {
    record.conclude("Failed", verdict.cause ?? verdict.message);
  } else record.conclude("Progressing");
}

/** The reasons that do not interrupt a soak period. */
const KEEPS_SOAK = ["Soaking", "WaitingForChecks", "WaitingForObserver", "CheckFailed", "Succeeded"];

function evaluateStep(context: StepContext, clusters: StepClusters): Verdict {
  const { input, step, record } = context;
  const { status } = record;
  const { revision, finishedAt } = record.revision!;
  // A step whose clusters all belong to earlier steps soaks the revision on those.
  const isSoakOnly = clusters.own.length === 0 && getSoakMs(step) > 0 && clusters.shared.length > 0;
  const group = isSoakOnly ? clusters.shared.filter(({ current }) => current) : clusters.own;
  const active = group.filter((state) => participates(context, state));
  const healthy = active.filter((state) => isHealthy(context, state));
  const skip = findSkip(input.spec, status.step, revision);
  if (skip) {
    // A rollback or the end of a pin deploys `passedRevision` without an approval, so that must not be an unapproved one.
    const isUnapproved = step.approval === "Required" && status.approvedRevision !== revision &&
      !findStepApproval(context, revision) && clusters.own.some(isClusterOutdated);
    if (!status.passed) pass(context, clusters, skip, !isUnapproved);
    else if (!isUnapproved) record.setRollbackTarget();
    return catchUp(context, clusters, active);
  }
  if (!status.passed && wasFinishedBeforeUpgrade(context, clusters)) pass(context, clusters);

  let failure = findStoppingFailure(context, clusters, group);
  if (status.passed && finishedAt === undefined) {
    failure ??= findLateCheckFailure(context, healthy);
    // If most clusters were unreachable when the step passed, the cause may have been Convoy's own network. The step
    // therefore has to pass again when they return without the revision.
    const isMostlyOutdated = active.filter(({ current }) => !current).length * 2 > active.length;
    if (failure || isMostlyOutdated || checkBlocked(context, clusters)) record.withdraw();
  }
  if (failure) return failure;
  if (status.passed) return catchUp(context, clusters, active);
  if (clusters.own.length === 0 && !isSoakOnly && selectsAny(context, clusters)) {
    if (finishedAt !== undefined) pass(context, clusters);
    return DONE;
  }
  if (!isSoakOnly && guardsNothing(clusters)) return DONE;
  if (active.length === 0) return checkUnknownClusters(context) ?? describeNoClusters(context, group);

  const waiting = update(context, clusters, active, active.filter(({ current }) => !current));
  if (waiting) return waiting;
  if (healthy.length === 0) {
    const summary = `Failed on ${formatCount(active.length, "cluster")}: ${formatClusters(active)}`;
    const message = [summary, findFailureCause(active)].filter(Boolean).join("; ");
    return { reason: "Failed", message, isStuck: true };
  }
  const unproven = checkItems(context, group, healthy, clusters.later);
  // Mutated Releases are no evidence, but none is needed if no later cluster deploys anything.
  if (unproven?.reason === "WaitingForClusters" && deployNothing(clusters.later)) {
    return finishedAt === undefined ? checkPods(context, healthy, clusters) ?? DONE : DONE;
  }
  const missing = unproven ?? checkBlocked(context, clusters) ?? checkInSync(context, healthy, clusters) ??
    checkIdleWorkloads(context, healthy, clusters) ?? checkDeletions(context, healthy, clusters) ??
    checkSoak(context, healthy) ?? checkPods(context, healthy, clusters);
  if (missing) return missing;
  // A withdrawn revision must not become the one that a rollback returns to.
  if (!record.mayDeploy()) return { reason: "Soaking", message: "", isStuck: true };
  pass(context, clusters);
  return DONE;
}

/**
 * Whether the step selects a cluster that belongs to another step, because an earlier one took it or `upTo` leaves no room.
 * Such a step is not empty by mistake, so it applies its gates and needs no evidence.
 */
function selectsAny({ index, isFinal, step }: StepContext, { shared, later }: StepClusters): boolean {
  const selected = later.filter((state) => state.steps[index] && state.excluded !== "Absent").length;
  return isFinal || shared.length > 0 || (selected > 0 && resolveCount(step.upTo, selected) === 0);
}

function pass(
  { input, step, record, records }: StepContext,
  { own }: StepClusters,
  skip?: StepSkip,
  isRollbackTarget = true,
): void {
  const { revision, step: number } = record.status;
  const waivers = (step.checks ?? []).flatMap(({ name }) => findSkip(input.spec, number, revision!, name) ?? []);
  const isMissed = (state: ClusterState) =>
    state.members.some(({ excluded }) => excluded === "Blocked") ||
    (!state.excluded && state.unreachableSince === undefined &&
      !hasClusterRolledOut(state, record.revision!.finishedAt));
  if (own.some(isMissed)) record.revision!.incomplete = true;
  if (isRollbackTarget) record.setRollbackTarget();
  for (const { cluster } of own) {
    if (records.get(cluster).failure?.step === number) records.get(cluster).failure = undefined;
  }
  const edits = input.changes?.filter((change) => isGateEdit(change) && change.at >= record.revision!.createdAt);
  record.pass(skip ? [skip] : waivers, edits?.map(({ by, detail }) => `${by} ${detail}`));
}

/**
 * Whether an earlier version of Convoy finished the step, and one of its clusters confirms that. Those versions also
 * finished a step whose clusters were all held, which must not count as a pass.
 */
function wasFinishedBeforeUpgrade({ input, index }: StepContext, { own, shared, later }: StepClusters): boolean {
  if (!input.finishedBeforeUpgrade?.[index]) return false;
  return (own.length > 0 ? own : shared).some((state) => !state.excluded && hasClusterRolledOut(state)) ||
    [...own, ...later].every(({ current }) => current);
}

function isHealthy({ isFinal, record }: StepContext, state: ClusterState): boolean {
  return state.unreachableSince === undefined && hasClusterRolledOut(state, record.revision!.finishedAt) &&
    (isFinal || state.health === "Succeeded");
}

/** Brings the revision to clusters that were held or unreachable when it passed, or that have joined the step since. */
export function catchUp(context: StepContext, clusters: StepClusters, active: readonly ClusterState[]): Verdict {
  const { record, index } = context;
  // A cluster that replaced an unavailable one in an earlier step may have a newer revision. It is not downgraded.
  const isAhead = ({ lastUpdate, steps }: ClusterState) =>
    lastUpdate !== undefined && record.isNewer(lastUpdate.revision, record.status.revision) &&
    lastUpdate.step <= index && (lastUpdate.step === 0 || steps[lastUpdate.step - 1] === true) &&
    !context.input.progress.steps.some(({ failedRevision }) => failedRevision === lastUpdate.revision);
  return update(context, clusters, active, active.filter((state) => !state.current && !isAhead(state))) ?? DONE;
}

/** Returns what the step does or waits for until its clusters have rolled the revision out. */
function update(
  context: StepContext,
  { earlier, own, later }: StepClusters,
  active: readonly ClusterState[],
  outdated: readonly ClusterState[],
): Verdict | undefined {
  const { input, record, isFinal } = context;
  const { passed } = record.status;
  const { finishedAt } = record.revision!;
  if (outdated.length > 0 && !mayUpdate(context)) return { reason: "Progressing", message: "", isStuck: true };
  const gate = checkUpdate(context, [...outdated, ...active.filter((state) => isDelayed(context, state))]);
  if (gate) return gate;
  if (outdated.length > 0 || !(passed || isFinal)) {
    const unobserved = checkObserved([...earlier, ...active], finishedAt);
    if (unobserved) return unobserved;
  }
  // A failure that reaches this point does not stop the step.
  const unfinished = active.filter((state) =>
    state.current && !hasFailed(state, finishedAt) &&
    !(passed ? hasClusterRolledOut(state, finishedAt) : isHealthy(context, state))
  );
  if (outdated.length + unfinished.length === 0) return undefined;
  const timeouts = unfinished.flatMap((state) =>
    state.unreachableSince === undefined ? [] : getTimeoutAt(input, state)
  );
  const requeueAt = timeouts.length > 0 ? Math.min(...timeouts) : undefined;
  if (outdated.length === 0 && unfinished.every(({ awaitsSync }) => awaitsSync)) {
    const message = unfinished.some(({ overwrites }) => overwrites)
      ? `The Releases on ${formatClusters(unfinished)} wait for "convoy sync --rebuilt${
        formatNamespaceFlag(context.input)
      }", because they would change ` +
        `the objects of ${LOST_RELEASE}`
      : `Waiting for convoy sync of the Releases on ${formatClusters(unfinished)}`;
    return { reason: "WaitingForSync", message, requeueAt };
  }
  const delegated = unfinished.filter(({ controllerWait }) => controllerWait);
  // These waits have no timeout: for another controller, for retries, and for a cluster that became unready later.
  const isStuck = delegated.some(({ controllerWait }) => !controllerWait!.isTimed || !isStarving(context)) ||
    unfinished.some((state) =>
      state.stall === "Retrying" || (hasClusterRolledOut(state) && state.unreachableSince === undefined)
    );
  // With `onFailure: Continue`, failed updates can use up the budget. Only another revision is likely to free it.
  const fleet = [...earlier, ...own, ...later].filter((state) => participates(context, state));
  const budget = Math.max(1, resolveCount(input.spec.strategy.maxUnavailable, fleet.length));
  const isOutOfBudget = outdated.length > 0 && unfinished.length === 0 &&
    active.filter((state) => hasFailed(state, finishedAt)).length >= budget;
  const drift = describeDifference(unfinished.filter(({ difference }) => difference?.isInPods));
  const heldBack = unfinished.filter(({ stall }) => stall === "HeldBack");
  const settling = outdated.length > 0 ? listSettling(context, active, budget) : [];
  // No watch reports that Pods have stayed up.
  const rechecks = settling.map(({ settlesAt = 0 }) => Math.max(settlesAt, input.now + 1000));
  return {
    reason: "Progressing",
    message: heldBack.length > 0
      ? `The Releases on ${formatClusters(heldBack)} wait: ${heldBack[0]!.stallCause}`
      : delegated.length > 0
      ? describeDelegated(delegated)
      : drift?.message ?? (settling.length > 0 ? describeSettling(settling) : ""),
    settling,
    wanted: outdated.filter(({ isFrozen }) => !isFrozen),
    requeueAt: settling.length > 0 ? Math.min(...timeouts, ...rechecks) : requeueAt,
    isStuck: isStuck || isOutOfBudget,
  };
}

function describeDelegated(states: readonly ClusterState[]): string {
  const { message, isForNode } = states[0]!.controllerWait!;
  const alike = states.filter(({ controllerWait }) => controllerWait!.isForNode === isForNode);
  return `Waiting for ${isForNode ? "a lost node" : "another rollout controller"} on ${
    formatClusters(alike)
  }: ${message}`;
}

/** Whether so many revisions in a row were superseded in the step that the current one should finish. */
function isStarving({ input, record }: StepContext): boolean {
  const earlier = input.progress.history.filter(({ step }) => step === record.status.step).slice(0, -1);
  return earlier.length - 1 - earlier.findLastIndex(({ result }) => result !== "Superseded") >= MIN_SUPERSEDED;
}

/** Whether the step's revision may reach more clusters. With `onChange: Restart`, only the newest may pass a step. */
export function mayUpdate({ input, record }: StepContext): boolean {
  const revision = record.revision!;
  if (!record.mayDeploy()) return false;
  if (input.spec.strategy.onChange === "Queue") return true;
  const { passed, trigger } = record.status;
  // The return from a pin finishes a rollback, which must not wait for a source.
  if (trigger === "Unpin") return true;
  return !input.isNewestUncertain && (passed === true || revision === input.progress.revisions[0]);
}
