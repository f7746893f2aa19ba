/** Decides from the status of a ReleaseSet whether a revision has passed a step, has failed, or is on its way. @module */
import {
  isRetryPending,
  type ReleaseSet,
  type SetRevisionStatus,
  type StepStatus,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import {
  canReachStep,
  describeRevision,
  describeStep,
  findClusterStep,
  findRevisions,
  getFinalStep,
  getRevision,
  hasUnrecordedInputs,
  isCurrent,
  isNewerRevision,
  listActivePins,
  listSteps,
} from "../../shared/api/state/mod.ts";
import type { Condition } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { Progress } from "../wait/poll.ts";
import { formatSet } from "./selection.ts";

/** With these reasons nothing is deployed until a user changes the set. */
const NEEDS_USER = ["LimitExceeded", "PinOutdated", "ObserveOnly"];

export function getRolloutCondition({ status }: ReleaseSet): Condition | undefined {
  return findCondition(status?.conditions, "RolloutSucceeded");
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

/** Follows one revision through the steps. It remembers the order, because the status drops a superseded revision. */
export class RevisionTracker {
  /** The IDs of the revisions that came before it. */
  readonly #older = new Set<string>();
  #wasUndone = false;

  /**
   * @param required the ID, commit or version that the user named. A newer revision then counts only if it has that too,
   * because a force push or a revert can have removed the commit's changes.
   */
  constructor(readonly revision: SetRevisionStatus, private readonly required?: string) {}

  /**
   * Returns the revision that has passed: this one, or a successor.
   * @param step by default the revision must reach the whole set
   * @param now in ms since the epoch
   */
  evaluate(set: ReleaseSet, step: number | undefined, now: number): Progress<string> {
    const { revision: id } = this.revision;
    const goal = Math.min(step ?? Infinity, getFinalStep(set));
    const { revisions = [] } = set.status ?? {};
    const own = getRevision(set, id);
    const passedSteps = own?.passedSteps ?? 0;
    this.#observe(set);
    if (passedSteps >= goal) return confirmPass(set, id, step);

    const title = `Revision ${describeRevision(set, id)} of ${formatSet(set)}`;
    const pin = listActivePins(set, now).find((pin) => pin.step > passedSteps && pin.step <= goal);
    const failure = findFailure(set, id, passedSteps + 1);
    if (failure) return { failed: `${title} failed in ${describeStep(set, passedSteps + 1)}: ${failure}` };
    if (pin) {
      const cause = `${describeStep(set, pin.step)} is pinned to ${describeRevision(set, pin.revision)}`;
      return {
        failed: `${title} is not promoted, because ${cause}: run "convoy unpin releaseset/${set.metadata.name}"`,
      };
    }
    const successors = revisions.filter((other) => this.#isSuccessor(set, other));
    const passed = successors.findLast((other) => other.passedSteps >= goal);
    if (passed) return confirmPass(set, passed.revision, step);
    if (set.spec.suspend) return { failed: `${title} is not promoted: ${describeRollout(set)}` };
    if (canReachStep(set, id, goal)) return { pending: describeWait(set, passedSteps + 1) };

    const newest = revisions[0]!;
    const superseded = `${title} was superseded by ${describeRevision(set, newest.revision)}`;
    if (successors.length === 0) {
      const cause = this.#wasUndone ? "after a rollback" : `before it passed ${describeStep(set, passedSteps + 1)}`;
      return { failed: [`${superseded} ${cause}`, ...describeOtherRevisions(set, id, step)].join("; ") };
    }
    const failures = successors.map(({ revision, passedSteps }) =>
      findFailure(set, revision, passedSteps + 1) ??
        (canReachStep(set, revision, goal) ? undefined : "it was superseded")
    );
    if (failures.every(Boolean)) return { failed: `${superseded}, which has not passed: ${failures[0]}` };
    const furthest = Math.max(...successors.filter((_, i) => !failures[i]).map(({ passedSteps }) => passedSteps));
    return { pending: `a newer revision has superseded it; ${describeWait(set, furthest + 1)}` };
  }

  #observe(set: ReleaseSet): void {
    const { revision: id, createdAt } = this.revision;
    const { revisions = [], history = [] } = set.status ?? {};
    const isListed = getRevision(set, id) !== undefined;
    for (const other of revisions) {
      // A revert makes an earlier revision the newest again.
      const ranBefore = history.some(({ revision, startedAt }) => revision === other.revision && startedAt < createdAt);
      const isOlder = ranBefore || (isListed && isNewerRevision(set, id, other.revision));
      if (isOlder && other.revision !== id) this.#older.add(other.revision);
    }
    this.#wasUndone ||= [...Map.groupBy(history, ({ step }) => step).values()].some((entries) => {
      const index = entries.findLastIndex(({ revision }) => revision === id);
      const next = index < 0 ? undefined : entries[index + 1];
      return next !== undefined && ["Pin", "Rollback"].includes(next.trigger) && this.#older.has(next.revision);
    });
  }

  /** Whether the other revision is newer, and may pass in place of this one. */
  #isSuccessor(set: ReleaseSet, other: SetRevisionStatus): boolean {
    const { revision: id } = this.revision;
    if (this.#wasUndone || other.revision === id || this.#older.has(other.revision)) return false;
    if (getRevision(set, id) && !isNewerRevision(set, other.revision, id)) return false;
    return this.required === undefined || findRevisions(set, this.required).includes(other);
  }
}

/** Describes the revision of `step`, or by default of each step with clusters, unless it is `id`. */
export function describeOtherRevisions(set: ReleaseSet, id: string, step: number | undefined): string[] {
  return listSteps(set).flatMap(({ step: number, revision, state, ownClusters }) => {
    if (revision === undefined || revision === id || (step ? number !== step : ownClusters === 0)) return [];
    const verb = state === "Progressing" ? "is being updated to" : "is at";
    return `${describeStep(set, number)} ${verb} revision ${describeRevision(set, revision)}`;
  });
}

/** Returns why the revision has failed in the first step that it has not passed. */
export function findFailure(set: ReleaseSet, id: string, step: number): string | undefined {
  const status = listSteps(set)[step - 1];
  const entries = set.status?.history?.filter((entry) => entry.step === step) ?? [];
  const entry = entries.findLast(({ revision }) => revision === id);
  if (status?.failedRevision === id) {
    return status.retrying ? undefined : `RolledBack: ${entry?.message ?? status.message}`;
  }
  if (status?.revision === id && (status.state === "Failed" || status.reason === "RestoreBlocked")) {
    return `${status.reason}: ${status.message}`;
  }
  // After a revert, the newest revision gets another attempt.
  const isOver = entry === entries.at(-1) || id !== set.status?.revision;
  return entry?.result === "Failed" && entry.trigger === "Promotion" && isOver ? entry.message ?? "Failed" : undefined;
}

/** Passing the last step does not show that every cluster has succeeded. The condition does, for the newest revision. */
function confirmPass(set: ReleaseSet, id: string, step: number | undefined): Progress<string> {
  const { status, reason } = getRolloutCondition(set)!;
  if (reason === "NoClusters") return { pending: describeRollout(set) };
  // The pass can come from a backup.
  const findRestored = (reason: string): StepStatus | undefined =>
    listSteps(set).slice(0, step).find((status) => status.reason === reason);
  const restored = findRestored("RestoreBlocked") ?? findRestored("RestorePending");
  if (restored) {
    const text = `${describeStep(set, restored.step)} is ${restored.reason}: ${restored.message}`;
    return restored.reason === "RestoreBlocked"
      ? { failed: `${formatSet(set)} is not rolled out: ${text}` }
      : { pending: text };
  }
  const passed = step === undefined ? undefined : listSteps(set)[step - 1];
  if (passed?.revision === id && passed.state === "Done" && passed.reason === "Failed") {
    const cause = `${
      describeStep(set, passed.step)
    } has a Release that the set cannot create or update: ${passed.message}`;
    return { failed: `Revision ${describeRevision(set, id)} of ${formatSet(set)} is not rolled out: ${cause}` };
  }
  if (step === undefined && id !== set.status?.revision && getRevision(set, id)?.incomplete) {
    const title = `Revision ${describeRevision(set, id)} of ${formatSet(set)}`;
    return {
      failed: `${title} passed its steps without reaching every cluster, and a newer revision has superseded it`,
    };
  }
  if (step !== undefined || id !== set.status?.revision || status === "True") return { done: id };
  if (reason === "Pinned" && listSteps(set).every(({ revision }) => revision === id)) return { done: id };
  return status === "False" || reason === "Pinned"
    ? {
      failed: `Revision ${describeRevision(set, id)} of ${formatSet(set)} is not rolled out: ${describeRollout(set)}`,
    }
    : { pending: describeRollout(set) };
}

function describeWait(set: ReleaseSet, step: number): string {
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
  return `${describeStep(set, step)} is ${state}: ${progress}${cause}`;
}
