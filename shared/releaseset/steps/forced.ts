/** Deploys a pin, an automatic rollback or the return from a pin. None of them promotes its revision. @module */
import { findSkip, parseRootCause, type StepPin } from "../../api/state/mod.ts";
import { formatCount } from "../../base/format/mod.ts";
import {
  findFailureCause,
  formatClusters,
  hasClusterRolledOut,
  hasRestore,
  hasShortSoak,
  participates,
  type StepContext,
  type StepResult,
} from "./context.ts";
import { deployNothing } from "./evidence.ts";
import { checkFrozenClusters } from "./gates.ts";
import { findOriginRevision } from "./passes.ts";
import { catchUp, DONE } from "./rollout.ts";
import type { ClusterState, ReleaseEvidence, StepClusters, Verdict } from "./types.ts";

/**
 * Compares each cluster with the content that passed on it last, where that differs from the revision that the step
 * returns to. A cluster can have missed that revision, or have been in another step.
 */
export function assignRollbackTargets(
  { record, records }: StepContext,
  clusters: StepClusters,
): { clusters: StepClusters; targets: Map<string, string> } {
  const targets = new Map<string, string>();
  const own = clusters.own.map((state) => {
    const passed = records.compareWithPassed(state.cluster);
    const revision = records.get(state.cluster).passed[0]?.revision;
    if (!passed || records.isSame(state.cluster, revision, record.status.revision!)) return state;
    targets.set(state.cluster, revision!);
    return passed;
  });
  record.noteTargets(targets);
  return { clusters: { ...clusters, own }, targets };
}

/** Lists the items that a rollback gives content from before their last migration. One that lags behind is upgraded instead. */
export function listReturning(
  { record, records }: StepContext,
  cluster: string,
  revision: string,
): (string | undefined)[] {
  const { trigger = "Promotion" } = record.status;
  if (trigger === "Promotion" || record.hasHotfix) return [];
  const { members = [], lastUpdate } = records.compare(cluster, revision) ?? {};
  const isProven = records.isProven(cluster, revision);
  if (!isProven && !record.isNewer(lastUpdate?.revision, revision)) return [];
  return members.filter(({ migratedRevision = revision }) => isProven || !record.isNewer(revision, migratedRevision))
    .map(({ item }) => item);
}

export function advancePin(context: StepContext, clusters: StepClusters, pin: StepPin): Verdict {
  const title = `Pinned to revision ${pin.revision}${pin.by ? ` by ${pin.by}` : ""}`;
  const { hasFailed, detail, wanted } = deploy(context, clusters, pin.overrideFreeze === true);
  const message = `${title}${pin.expiresAt ? ` until ${pin.expiresAt}` : ""}${detail}; convoy unpin ends that`;
  const requeueAt = pin.expiresAt === undefined ? undefined : Date.parse(pin.expiresAt);
  return { reason: hasFailed ? "Failed" : "Pinned", message, wanted, requeueAt };
}

export function advanceRollback(context: StepContext, clusters: StepClusters): Verdict {
  const { record } = context;
  const { status } = record;
  const entry = context.input.progress.history.findLast(({ step, trigger, by }) =>
    step === status.step && trigger === "Rollback" && by === undefined
  );
  const cause = entry?.message ? ` (${parseRootCause(entry.message)})` : "";
  const { detail, wanted } = deploy(context, clusters, false);
  const next = status.failedRevision === context.input.progress.revisions[0]!.revision
    ? "A new revision or convoy sync tries again"
    : "A newer revision will be deployed once it has passed the earlier steps and the gates";
  const message = `Revision ${status.failedRevision} failed${cause}. ` +
    `${detail ? "Returning" : "Returned"} to ${status.revision}${detail}. ${next}`;
  // A cluster that has just joined has nothing to undo, so it does not start a withdrawn revision.
  const isWithdrawn = record.revision!.withdrawn && !record.mayDeploy();
  const returning = wanted.filter(({ cluster, members }) =>
    !isWithdrawn || context.records.get(cluster).passed.length > 0 || members.some(({ isMissing }) => !isMissing)
  );
  return { reason: "RolledBack", message, wanted: returning, isStuck: true };
}

/**
 * Keeps each cluster at its own passed content after a pin has ended. The step's revision is not evaluated, because it
 * has content for some of them that they never ran, or that was rolled back.
 */
export function advanceReturn(context: StepContext, clusters: StepClusters): Verdict {
  const verdict = catchUp(context, clusters, clusters.own.filter((state) => participates(context, state)));
  const failure = describeFailedDeployment(clusters.own);
  if (failure) {
    context.record.conclude("Failed");
    return { ...verdict, reason: "Failed", message: `The return from the pin ${failure}`, isStuck: true };
  }
  if (verdict === DONE) context.record.conclude("Deployed");
  return { ...verdict, isStuck: true };
}

/** Keeps the step's revision from the later steps if it is still on its way there, and has failed or been altered here. */
export function recheckForced(result: StepResult & { running: Verdict }): StepResult {
  const { context, clusters: { own, later }, targets, running } = result;
  const { input, record, index } = context;
  const { revision, finishedAt } = record.revision!;
  if (finishedAt !== undefined || findSkip(input.spec, index + 1, revision)) return result;
  const states = own.filter((state) => participates(context, state) && state.current && !targets?.has(state.cluster));
  const failed = states.filter(({ isFailureFinal }) => isFailureFinal);
  if (failed.length > 0) record.withdrawSince(findOriginRevision(context, failed));
  const altered = states.filter(({ difference }) => difference);
  if (altered.length === 0 || record.revision!.passedSteps <= index || deployNothing(later)) return result;
  record.holdSince(findOriginRevision(context, altered));
  const hold = `Later steps do not get ${revision} until ${formatClusters(altered)} is in sync ` +
    `(${altered[0]!.difference!.message})`;
  return { ...result, running: { ...running, message: [running.message, hold].filter(Boolean).join(". ") } };
}

function describeFailedDeployment(own: readonly ClusterState[]): string | undefined {
  const failed = own.filter((state) =>
    state.members.some(({ excluded }) => excluded === "Blocked") ||
    (state.current && !state.excluded && state.health === "Failed" && !hasClusterRolledOut(state) &&
      !hasRestore(state, "RestoreBlocked"))
  );
  if (failed.length === 0) return undefined;
  const cause = findFailureCause(failed);
  return `failed on ${formatCount(failed.length, "cluster")}: ${formatClusters(failed)}${cause ? ` (${cause})` : ""}`;
}

interface Deployment {
  wanted: readonly ClusterState[];
  hasFailed: boolean;
  /** What keeps the clusters from running the revision. It is empty if all of them run it. */
  detail: string;
}

/** A hotfix has not passed anywhere, so it is deployed only once its Pods have stayed up. A rollback does not wait for that. */
function isSettling({ step, record, records }: StepContext, { cluster, settlesAt }: ClusterState): boolean {
  return settlesAt !== undefined && !hasShortSoak(step) && record.entry?.trigger === "Pin" &&
    !records.isProven(cluster, record.status.revision!);
}

function deploy(context: StepContext, { own }: StepClusters, overridesFreeze: boolean): Deployment {
  const { input, record } = context;
  const active = own.filter((state) => participates(context, state));
  const outdated = active.filter(({ current }) => !current);
  const failure = describeFailedDeployment(own);
  // "Held" means that the ReleaseSet cannot update the Release, for example because the Release is paused or its
  // cluster is unreachable. Assume that such a Release lacks the revision, because it may still run what the user wants
  // to undo. The exception is a Release that was paused only after it had deployed the revision.
  const mayLackIt = ({ excluded, current, isOnlyPaused, isRejected }: ReleaseEvidence): boolean =>
    excluded === "Held" && !(record.entry?.result === "Deployed" && current && isOnlyPaused && !isRejected);
  const missing = own.filter((state) =>
    state.excluded !== "Observing" &&
    (state.members.some(mayLackIt) || (state.excluded !== "Held" && !hasClusterRolledOut(state)))
  );
  const wanted = input.spec.suspend ? [] : outdated.filter(({ isFrozen }) => overridesFreeze || !isFrozen);
  if (failure) {
    // The entry of a rollback keeps the message that says what it undoes.
    record.conclude("Failed", record.entry?.trigger === "Pin" ? `The pin ${failure}` : "");
    return { wanted, hasFailed: true, detail: `, which ${failure}` };
  }
  if (missing.length === 0) {
    const settling = record.entry?.result === "Deployed" ? [] : active.filter((state) => isSettling(context, state));
    if (settling.length > 0) {
      record.conclude("Progressing");
      return {
        wanted,
        hasFailed: false,
        detail: `, whose Pods on ${formatClusters(settling)} have not stayed up long enough yet`,
      };
    }
    record.conclude("Deployed");
    return { wanted, hasFailed: false, detail: "" };
  }
  record.conclude("Progressing");
  const describeCause = (): string => {
    if (input.spec.suspend && outdated.length > 0) return "the set is suspended";
    if (!overridesFreeze && checkFrozenClusters(outdated)) return "frozen";
    const isMoving = (state: ClusterState): boolean =>
      participates(context, state) &&
      (state.current
        ? !hasClusterRolledOut(state) && !state.stall && !state.awaitsSync
        : overridesFreeze || !state.isFrozen);
    if (missing.every(isMoving)) return "in progress";
    return missing.some((state) => participates(context, state)) ? "convoy status shows why" : "held or unreachable";
  };
  return { wanted, hasFailed: false, detail: `, not yet on ${formatClusters(missing)} (${describeCause()})` };
}
