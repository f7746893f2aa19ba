/** What the planner knows while it plans one step, and the questions that it asks about a cluster. @module */
import { durationMs, type StepCheck } from "../../api/mod.ts";
import { POD_SETTLE_MS } from "../../api/state/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import type { ClusterRecords } from "./cluster_records.ts";
import type { StepRecord } from "./record.ts";
import type { ClusterState, PlanInput, StepClusters, StepSpec, Verdict } from "./types.ts";

/** A step starves once this many revisions in a row were superseded. Fewer are an ordinary burst of commits. */
export const MIN_SUPERSEDED = 3;

export interface StepContext {
  /** Its `progress` includes what the earlier steps have recorded in this pass. */
  input: PlanInput;
  /** As stored. Those of `input.spec` lack the ones that were spent before this pass. */
  approvals: PlanInput["spec"]["approvals"];
  step: StepSpec;
  index: number;
  /** Whether this is the implicit step for the remaining clusters. */
  isFinal: boolean;
  record: StepRecord;
  records: ClusterRecords;
  /** The names of the clusters that belong to earlier steps. */
  taken: ReadonlySet<string>;
}

export interface StepResult {
  context: StepContext;
  /** The clusters, compared with the step's revision, or with the newest one if it has none. */
  clusters: StepClusters;
  /** What the step does with its revision. */
  running: Verdict | undefined;
  isPinned?: boolean;
  /** By cluster, the revision that a rollback gives it in place of the step's. */
  targets?: ReadonlyMap<string, string>;
  /** The next revision, if it waits at one of the step's gates. */
  waiting?: { revision: string; verdict: Verdict; clusters: StepClusters };
  /** How to deploy a queued revision, if the step keeps its own for a rollout or for a wait that has no timeout. */
  queueHint?: string | undefined;
  /** Says that frequent commits keep every revision from a later step. */
  starvation?: string;
  /** The revision that `queueHint` is about. */
  queuedRevision?: string | undefined;
}

/** Converts a number or a percentage to a count out of `total`. Percentages are rounded up. */
export function resolveCount(value: number | string, total: number): number {
  return typeof value === "number" ? Math.min(value, total) : Math.ceil(Number.parseInt(value) * total / 100);
}

export function getSoakMs({ soak }: StepSpec): number {
  return soak === undefined ? 0 : durationMs(soak);
}

/** Returns how long new Pods must stay up before the step passes. */
export function getUptimeMs(step: StepSpec): number {
  return step.soak === undefined ? POD_SETTLE_MS : getSoakMs(step);
}

/** Lists the checks that hold the step's own clusters (`Before`), or only those of later steps (`Soak`). */
export function listChecks(step: StepSpec, phase: StepCheck["when"]): StepCheck[] {
  return step.checks?.filter((check) => check.when === phase) ?? [];
}

/** Whether the step accepts Pods before the health loop has seen them stay up. */
export function hasShortSoak(step: StepSpec): boolean {
  return getUptimeMs(step) < POD_SETTLE_MS;
}

/** Whether the cluster was already rolled out when its revision finished. Its later problems do not count against that. */
export function finishedEarlier({ rolledOutAt, current }: ClusterState, finishedAt: string | undefined): boolean {
  return current && rolledOutAt !== undefined && finishedAt !== undefined && rolledOutAt <= Date.parse(finishedAt);
}

/** Whether the cluster has finished rolling out the revision. The success of a previous Render does not count. */
export function hasClusterRolledOut(state: ClusterState, finishedAt?: string): boolean {
  return state.current && state.rolledOutAt !== undefined &&
    (!state.isUnconfirmed || finishedEarlier(state, finishedAt));
}

/** Whether the cluster became unreachable during its rollout or soak period, so the revision may have broken it. */
export function isLost({ step, record }: StepContext, state: ClusterState): boolean {
  if (!state.current || state.excluded || state.awaitsSync || state.unreachableSince === undefined) return false;
  if (!hasClusterRolledOut(state, record.revision?.finishedAt)) return true;
  return !record.status.passed && state.unreachableSince < state.rolledOutAt! + getSoakMs(step);
}

/** Returns when the step stops waiting for an unreachable cluster. */
export function getTimeoutAt({ spec }: PlanInput, { unreachableSince = 0 }: ClusterState): number {
  return unreachableSince + durationMs(spec.strategy.unreachableTimeout);
}

/** Whether the step updates the cluster and waits for it. */
export function participates(context: StepContext, state: ClusterState): boolean {
  if (state.excluded) return false;
  return state.unreachableSince === undefined ||
    (isLost(context, state) && context.input.now < getTimeoutAt(context.input, state));
}

/** Whether a Release of the cluster waits because of a restore. That says nothing about its revision. */
export function hasRestore({ members }: ClusterState, reason: "RestorePending" | "RestoreBlocked"): boolean {
  return members.some(({ restore, excluded }) => restore === reason && !excluded);
}

export function describeRestoreBlock(blocked: readonly ClusterState[]): Verdict {
  const message = `Restored from a backup. Continuing would undo later changes on ${
    formatClusters(blocked)
  }: see status.problems`;
  return { reason: "RestoreBlocked", message, isStuck: true };
}

/** Returns why the set cannot write the first blocked Release. That Release may not exist, so it cannot report it itself. */
export function findBlockCause(states: readonly ClusterState[]): string | undefined {
  const problem = states.flatMap(({ members }) => members).find(({ excluded }) => excluded === "Blocked")?.problem;
  return problem && `${problem.reason}: ${problem.message}`;
}

/** Returns the problem of the first Release that is blocked or has failed. */
export function findFailureCause(states: readonly ClusterState[]): string | undefined {
  const failed = states.flatMap(({ members }) => members).find(({ problem }) => problem);
  return findBlockCause(states) ?? failed?.problem?.message;
}

export function formatClusters(states: readonly ClusterState[]): string {
  return formatNames(states.map(({ cluster }) => cluster));
}
