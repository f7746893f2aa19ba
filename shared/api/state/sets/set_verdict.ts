/** Decides from the status of a ReleaseSet whether a revision has passed a step, has failed, or is on its way. @module */
import type { SetRevisionStatus, StepStatus } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { findRevisions, listActivePins, listSteps, type StepPin } from "./promotion.ts";
import type { StoredCondition } from "../release_state.ts";
import { canReachStep, getFinalStep, getRevision, isNewerRevision } from "./set_actions.ts";

export interface StepFailure {
  /** Absent if only the history still has the failure. */
  reason?: string | undefined;
  message: string | undefined;
}

type Outcome =
  | { state: "Passed"; cause?: undefined }
  /** `hasChecks` means that a check can still fail the revision, whatever its Releases report. */
  | { state: "Waiting"; cause: "StepOpen"; step: number; hasChecks: boolean }
  | { state: "Failed"; cause: "StepFailed"; step: number; hasChecks: boolean; failure: StepFailure }
  /** The steps have passed, but the set's `RolloutSucceeded` is not True. */
  | { state: "Waiting" | "Failed"; cause: "Condition" }
  /** The pass comes from a backup. */
  | { state: "Waiting" | "Failed"; cause: "Restored"; status: StepStatus }
  | { state: "Waiting"; cause: "ClustersMissing"; clusters: string[] }
  | { state: "Failed"; cause: "ReleaseBlocked"; status: StepStatus }
  | { state: "Failed"; cause: "Incomplete" | "Paused" }
  | { state: "Failed"; cause: "Pinned"; pin: StepPin }
  | { state: "Failed"; cause: "Superseded"; step: number; wasUndone: boolean }
  | { state: "Waiting"; cause: "SuccessorOpen"; step: number }
  | { state: "Failed"; cause: "SuccessorFailed"; failure: StepFailure | undefined };

/** `revision` is the one that was asked about, or a successor that has passed the steps in its place. */
export type SetVerdict = Outcome & { revision: string };

export function getRolloutCondition({ status }: ReleaseSet): StoredCondition | undefined {
  return status?.conditions?.find(({ type }) => type === "RolloutSucceeded");
}

/**
 * Returns the verdict on one revision, regardless of newer ones. It does not cover the Releases' current health.
 * @param step by default the revision must reach the whole set
 */
export function readSetVerdict(set: ReleaseSet, revision: string, step: number | undefined): SetVerdict {
  const passedSteps = getRevision(set, revision)?.passedSteps ?? 0;
  if (passedSteps >= getGoal(set, step)) return { revision, ...confirmPass(set, revision, step) };
  const failure = findStepFailure(set, revision, passedSteps + 1);
  const hasChecks = listSteps(set).slice(passedSteps, step).some(({ step, trigger }) =>
    trigger !== "Pin" && set.spec.strategy.steps?.[step - 1]?.checks?.some((check) => check.when === "Soak")
  );
  const open = { revision, step: passedSteps + 1, hasChecks };
  return failure
    ? { ...open, state: "Failed", cause: "StepFailed", failure }
    : { ...open, state: "Waiting", cause: "StepOpen" };
}

function getGoal(set: ReleaseSet, step: number | undefined): number {
  return Math.min(step ?? Infinity, getFinalStep(set));
}

/** Returns why the revision has failed in the first step that it has not passed. */
export function findStepFailure(set: ReleaseSet, id: string, step: number): StepFailure | undefined {
  const status = listSteps(set)[step - 1];
  const entries = set.status?.history?.filter((entry) => entry.step === step) ?? [];
  const entry = entries.findLast(({ revision }) => revision === id);
  if (status?.failedRevision === id) {
    return status.retrying ? undefined : { reason: "RolledBack", message: entry?.message ?? status.message };
  }
  if (status?.revision === id && (status.state === "Failed" || status.reason === "RestoreBlocked")) {
    return { reason: status.reason, message: status.message };
  }
  // After a revert, the newest revision gets another attempt.
  const isOver = entry === entries.at(-1) || id !== set.status?.revision;
  return entry?.result === "Failed" && entry.trigger === "Promotion" && isOver ? { message: entry.message } : undefined;
}

/** Returns the Clusters that the set lists by name and that do not exist, if one of these steps waits for clusters. */
export function listAwaitedClusters({ status }: ReleaseSet, steps: readonly StepStatus[]): string[] {
  if (!steps.some(({ reason }) => reason === "WaitingForClusters")) return [];
  return (status?.problems ?? []).flatMap(({ cluster, reason }) => reason === "ClusterNotFound" ? cluster : []);
}

/** Passing the last step does not show that every cluster has succeeded. The condition does, for the newest revision. */
function confirmPass(set: ReleaseSet, id: string, step: number | undefined): Outcome {
  const { status, reason } = getRolloutCondition(set) ?? {};
  if (reason === "NoClusters") return { state: "Waiting", cause: "Condition" };
  const steps = listSteps(set).slice(0, step);
  for (const [reason, state] of [["RestoreBlocked", "Failed"], ["RestorePending", "Waiting"]] as const) {
    const restored = steps.find((status) => status.reason === reason);
    if (restored) return { state, cause: "Restored", status: restored };
  }
  const passed = step === undefined ? undefined : steps[step - 1];
  if (passed?.revision === id && passed.state === "Done" && passed.reason === "Failed") {
    return { state: "Failed", cause: "ReleaseBlocked", status: passed };
  }
  const isNewest = id === set.status?.revision;
  if (step === undefined && !isNewest && getRevision(set, id)?.incomplete) {
    return { state: "Failed", cause: "Incomplete" };
  }
  const clusters = listAwaitedClusters(set, steps);
  if (clusters.length > 0) return { state: "Waiting", cause: "ClustersMissing", clusters };
  if (step !== undefined || !isNewest || status === "True") return { state: "Passed" };
  if (reason === "Pinned" && steps.every(({ revision }) => revision === id)) return { state: "Passed" };
  return { state: status === "False" || reason === "Pinned" ? "Failed" : "Waiting", cause: "Condition" };
}

/** Follows one revision through the steps. It remembers the order, because the status drops a superseded revision. */
export class RevisionFollower {
  /** The IDs of the revisions that came before it. */
  readonly #older = new Set<string>();
  #wasUndone = false;

  /**
   * @param required the ID, commit or version that the user named. A newer revision then counts only if it has that too,
   * because a force push or a revert can have removed the commit's changes.
   */
  constructor(readonly revision: SetRevisionStatus, private readonly required?: string) {}

  /**
   * Like {@link readSetVerdict}, but a successor can pass, and a revision that can no longer pass has failed.
   * @param step by default the revision must reach the whole set
   * @param now in ms since the epoch
   */
  read(set: ReleaseSet, step: number | undefined, now: number): SetVerdict {
    const { revision } = this.revision;
    this.#observe(set);
    const own = readSetVerdict(set, revision, step);
    if (own.cause !== "StepOpen") return own;

    const goal = getGoal(set, step);
    const failed = { revision, state: "Failed" } as const;
    const pin = listActivePins(set, now).find((pin) => pin.step >= own.step && pin.step <= goal);
    if (pin) return { ...failed, cause: "Pinned", pin };
    const successors = set.status?.revisions?.filter((other) => this.#isSuccessor(set, other)) ?? [];
    const passed = successors.findLast((other) => other.passedSteps >= goal);
    if (passed) return readSetVerdict(set, passed.revision, step);
    if (set.spec.suspend) return { ...failed, cause: "Paused" };
    if (canReachStep(set, revision, goal)) return own;
    if (successors.length === 0) {
      return { ...failed, cause: "Superseded", step: own.step, wasUndone: this.#wasUndone };
    }

    const failures = successors.map((other) => findStepFailure(set, other.revision, other.passedSteps + 1));
    const open = successors.filter((other, i) => !failures[i] && canReachStep(set, other.revision, goal));
    if (open.length === 0) return { ...failed, cause: "SuccessorFailed", failure: failures[0] };
    const furthest = Math.max(...open.map(({ passedSteps }) => passedSteps));
    return { revision, state: "Waiting", cause: "SuccessorOpen", step: furthest + 1 };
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
