/** The gates that a step passes before it starts a revision, and again before it updates any cluster. @module */
import { findSkip } from "../../api/state/mod.ts";
import { findStepApproval } from "./approvals.ts";
import { readOpenChecks, waitForChecks } from "./checks.ts";
import { finishedEarlier, formatClusters, participates, type StepContext } from "./context.ts";
import { listGuarded } from "./step_clusters.ts";
import type { ClusterState, StepClusters, Verdict } from "./types.ts";

export const UNAPPROVED: Verdict = { reason: "WaitingForApproval", message: "Waiting for approval", isStuck: true };

/** Returns the first gate that keeps the step from starting a revision. */
export function checkStart(
  context: StepContext,
  revision: string,
  { earlier, own, shared, later }: StepClusters,
): Verdict | undefined {
  if (![...own, ...listGuarded(context, later)].some(isClusterOutdated)) return undefined;
  const outdated = own.filter((state) => !state.current && participates(context, state));
  const checked = (own.length > 0 ? own : shared).filter((state) => participates(context, state));
  return checkPermission(context, revision, outdated.length > 0 ? outdated : checked) ?? checkTime(context, outdated) ??
    (outdated.length > 0 ? checkObserved(earlier, context.record.find(revision)?.finishedAt) : undefined);
}

/** Returns the wait for the clusters that have the revision and whose health is stale. */
export function checkObserved(states: readonly ClusterState[], finishedAt: string | undefined): Verdict | undefined {
  const unobserved = states.filter((state) =>
    state.current && state.healthOutage !== undefined && state.unreachableSince === undefined && !state.excluded &&
    !finishedEarlier(state, finishedAt)
  );
  if (unobserved.length === 0) return undefined;
  const message = `Waiting for the current health of ${formatClusters(unobserved)}: ${unobserved[0]!.healthOutage}`;
  return { reason: "WaitingForObserver", message };
}

/** Returns the first gate that keeps the step from updating these clusters to its revision. */
export function checkUpdate(context: StepContext, outdated: readonly ClusterState[]): Verdict | undefined {
  if (outdated.length === 0) return undefined;
  return checkPermission(context, context.record.status.revision!, outdated) ?? checkTime(context, outdated);
}

/**
 * Returns the wait for an approval that later clusters need before the step passes its revision on. A step can have
 * started without one: because of a pin, or because the revision changed none of the clusters that it had to guard then.
 */
export function checkLaterApproval(context: StepContext, { later }: StepClusters): Verdict | undefined {
  const { input, step, record } = context;
  const { revision } = record.revision!;
  if (step.approval !== "Required" || findSkip(input.spec, record.status.step, revision)) return undefined;
  // A cluster that is pinned to a newer revision also differs from this one, but does not wait for it.
  const isWaiting = (state: ClusterState): boolean =>
    isClusterOutdated(state) && (!state.lastUpdate || record.isNewer(revision, state.lastUpdate.revision));
  return listGuarded(context, later).some(isWaiting) ? checkApproval(context, revision) : undefined;
}

/** A held Release counts, because it gets the revision when its hold ends. */
export function isClusterOutdated({ current, members }: ClusterState): boolean {
  return !current || members.some((member) => !member.current);
}

function checkPermission(
  context: StepContext,
  revision: string,
  outdated: readonly ClusterState[],
): Verdict | undefined {
  if (context.input.spec.suspend) return { reason: "Suspended", message: "The rollout is suspended by spec.suspend" };
  const unapproved = checkApproval(context, revision);
  if (unapproved) return unapproved;
  const open = readOpenChecks(context, "Before", revision, outdated);
  return open.length === 0 ? undefined : waitForChecks(open);
}

function checkApproval(context: StepContext, revision: string): Verdict | undefined {
  const { step, record } = context;
  if (step.approval !== "Required" || record.status.approvedRevision === revision) return undefined;
  const approval = findStepApproval(context, revision);
  if (!approval) return UNAPPROVED;
  if (record.status.revision === revision) record.approve(approval);
  return undefined;
}

function checkTime(
  { input: { opensAt, now }, step, index }: StepContext,
  outdated: readonly ClusterState[],
): Verdict | undefined {
  if (outdated.length === 0) return undefined;
  if (opensAt === now) return checkFrozenClusters(outdated);
  const when = opensAt === undefined ? "none will open again" : `the next opens at ${new Date(opensAt).toISOString()}`;
  const message = `No window in spec.strategy.${step.windows ? `steps[${index}].` : ""}windows is open and ${when}`;
  return { reason: "WaitingForWindow", message, requeueAt: opensAt };
}

/** The step waits for its frozen clusters once it has updated the others. */
export function checkFrozenClusters(outdated: readonly ClusterState[]): Verdict | undefined {
  if (outdated.length === 0 || !outdated.every(({ isFrozen }) => isFrozen)) return undefined;
  return { reason: "Frozen", message: `Waiting for the end of the freeze of ${formatClusters(outdated)}` };
}
