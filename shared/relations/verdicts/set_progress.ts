/** Formats the verdict on a revision of a ReleaseSet as the progress of a wait. @module */
import { isRetryPending, type Release, type ReleaseSet, SYNC_REQUESTED_AT } from "../../api/mod.ts";
import { formatCount, formatNames } from "../../base/format/mod.ts";
import {
  describeRevision,
  describeStep,
  findClusterStep,
  findStepFailure,
  formatApproveCommand,
  formatNamespaceFlag,
  getRolloutCondition,
  hasSucceeded,
  hasUnrecordedInputs,
  isCurrent,
  listSteps,
  listTargetSuppliers,
  readReleaseState,
  readSelectedProgress,
  RevisionFollower,
  type SetVerdict,
  type StepFailure,
} from "../../api/state/mod.ts";
import type { Progress } from "./observation.ts";

/** With these reasons nothing is deployed until a user changes the set. */
const NEEDS_USER = ["LimitExceeded", "PinOutdated", "ObserveOnly"];

export function formatSet({ metadata }: ReleaseSet): string {
  return `ReleaseSet "${metadata.name}"`;
}

export function describeRollout(set: ReleaseSet): string {
  const condition = getRolloutCondition(set);
  return condition ? `${condition.reason}: ${condition.message}` : "the controller has not reconciled the ReleaseSet";
}

/** Returns undefined if the status describes the current spec and the last sync request. */
export function checkStatus(set: ReleaseSet): Progress<never> | undefined {
  const { metadata, status } = set;
  const condition = getRolloutCondition(set);
  if (!isCurrent(condition, set)) return { pending: "the controller has not reconciled the current spec" };
  if (NEEDS_USER.includes(condition!.reason)) {
    return { failed: `${formatSet(set)} is stopped: ${describeRollout(set)}` };
  }
  if (status?.restoreRevision !== undefined) {
    return { pending: `it was restored from a backup, and has not caught up; last status: ${describeRollout(set)}` };
  }
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  if (request && request !== status?.lastSyncRequest) {
    const pending = isRetryPending(set)
      ? "the requested fetch and sync have not finished"
      : "the fetch of the sources has not finished";
    // A success describes the time before the request.
    return { pending: condition!.status === "True" ? pending : `${pending}; last status: ${describeRollout(set)}` };
  }
  return undefined;
}

export class RevisionTracker extends RevisionFollower {
  /** Formats the verdict. `done` is the revision that has passed: this one, or a successor. */
  evaluate(set: ReleaseSet, step: number | undefined, now: number): Progress<string> {
    const verdict = this.read(set, step, now);
    if (verdict.state === "Passed") return { done: verdict.revision };
    const text = formatVerdict(set, verdict, step);
    return verdict.state === "Failed" ? { failed: text } : { pending: text };
  }
}

export function formatVerdict(
  set: ReleaseSet,
  verdict: Exclude<SetVerdict, { state: "Passed" }>,
  goal: number | undefined,
): string {
  const title = `Revision ${describeRevision(set, verdict.revision)} of ${formatSet(set)}`;
  const superseded = `${title} was superseded by ${describeRevision(set, set.status?.revision ?? "")}`;
  switch (verdict.cause) {
    case "StepOpen":
      return describeStepWait(set, verdict.step);
    case "StepFailed":
      return `${title} failed in ${describeStep(set, verdict.step)}: ${formatFailure(verdict.failure)}`;
    case "Condition":
      return verdict.state === "Failed" ? `${title} is not rolled out: ${describeRollout(set)}` : describeRollout(set);
    case "Restored": {
      const { step, reason, message } = verdict.status;
      const text = `${describeStep(set, step)} is ${reason}: ${message}`;
      return verdict.state === "Failed" ? `${formatSet(set)} is not rolled out: ${text}` : text;
    }
    case "ClustersMissing":
      return describeMissingClusters(verdict.clusters);
    case "ReleaseBlocked":
      return `${title} is not rolled out: ${describeStep(set, verdict.status.step)} has a Release that the set ` +
        `cannot create or update: ${verdict.status.message}`;
    case "Incomplete":
      return `${title} passed its steps without reaching every cluster, and a newer revision has superseded it`;
    case "Paused":
      return `${title} is not promoted: ${describeRollout(set)}`;
    case "Pinned":
      return `${title} is not promoted, because ${describeStep(set, verdict.pin.step)} is pinned to ` +
        `${
          describeRevision(set, verdict.pin.revision, verdict.pin.step)
        }: run "convoy unpin releaseset/${set.metadata.name}${formatNamespaceFlag(set)}"`;
    case "Superseded": {
      const cause = verdict.wasUndone ? "after a rollback" : `before it passed ${describeStep(set, verdict.step)}`;
      return [`${superseded} ${cause}`, ...describeOtherRevisions(set, verdict.revision, goal)].join("; ");
    }
    case "SuccessorOpen":
      return `a newer revision has superseded it; ${describeStepWait(set, verdict.step)}`;
    case "SuccessorFailed": {
      const cause = verdict.failure ? formatFailure(verdict.failure) : "it was superseded";
      return `${superseded}, which has not passed: ${cause}`;
    }
  }
}

export function describeMissingClusters(names: readonly string[]): string {
  return `Cluster ${formatNames(names)} not found: register it, or remove it from spec.clusters.names`;
}

/** Describes the revision of `step`, or by default of each step with clusters, unless it is `id`. */
export function describeOtherRevisions(set: ReleaseSet, id: string, step: number | undefined): string[] {
  return listSteps(set).flatMap(({ step: number, revision, state, ownClusters }) => {
    if (revision === undefined || revision === id || (step ? number !== step : ownClusters === 0)) return [];
    const verb = state === "Progressing" ? "is being updated to" : "is at";
    return `${describeStep(set, number)} ${verb} revision ${describeRevision(set, revision, number)}`;
  });
}

/** Returns why the revision has failed in the first step that it has not passed. */
export function findRevisionFailure(set: ReleaseSet, id: string, step: number): string | undefined {
  const failure = findStepFailure(set, id, step);
  return failure && formatFailure(failure);
}

function formatFailure({ reason, message = "Failed" }: StepFailure): string {
  return reason ? `${reason}: ${message}` : message;
}

export function describeStepWait(set: ReleaseSet, step: number): string {
  const { state, reason, message, updated, clusters, ownClusters = 0, clusterNames = [] } = listSteps(set)[step - 1] ??
    {};
  if (!reason || hasUnrecordedInputs(set)) return describeRollout(set);
  const progress = message ?? `${updated} of ${formatCount(clusters ?? 0, "cluster")} updated`;
  // The status names only the first clusters of a large step.
  const problem = set.status?.problems?.find(({ cluster }) => {
    const found = findClusterStep(set, cluster);
    return found === undefined ? ownClusters > clusterNames.length : found === step;
  });
  const cause = problem && !progress.includes(problem.message)
    ? `; cluster ${problem.cluster}: ${problem.reason}: ${problem.message}`
    : "";
  const advice = state === "WaitingForApproval" && !listSteps(set)[step - 1]!.withheld
    ? `; run "${formatApproveCommand(set, step)}"`
    : "";
  return `${describeStep(set, step)} is ${state}: ${progress}${cause}${advice}`;
}

/** Values on the clusters repair the Releases without a new revision, and the failed step takes a while to confirm that. */
export function isRecovering(set: ReleaseSet, members: readonly Release[]): boolean {
  return getRolloutCondition(set)?.reason === "Failed" &&
    members.some((member) => listTargetSuppliers(member).length > 0) &&
    members.every((member) =>
      readSelectedProgress(member).state === "RollingOut" || hasSucceeded(readReleaseState(member))
    );
}
