/**
 * Plans the next updates of a multi-cluster rollout as a pure function of the observed state. Only finished steps
 * carry over between reconciles, so a crash or a stale cache can delay a step but never skip one.
 * @module
 */
import { durationMs, type ReleaseSetSpec, type ReleaseSetStatus } from "../../../shared/api/mod.ts";
import { formatCount, formatNames } from "../../common/mod.ts";

type Strategy = Omit<ReleaseSetSpec["strategy"], "commits" | "windows">;
type Step = NonNullable<Strategy["steps"]>[number];

/** One cluster of the set and its Releases. All times in this file are in ms since the epoch. */
export interface ClusterState {
  cluster: string;
  /** For each step, whether it selects this cluster. */
  steps: readonly boolean[];
  /** Whether the Release matches the current template and overrides. */
  current: boolean;
  /** The state of the Release, even if it is outdated. None means that it does not exist or only observes. */
  health: "None" | "Progressing" | "Succeeded" | "Failed";
  /** When the Release's spec finished rolling out, regardless of its current health. */
  rolledOutAt?: number | undefined;
  /** `rolledOutAt` may describe an earlier Render, because the desired one is not reported as applied. */
  isUnconfirmed?: boolean | undefined;
  unreachableSince?: number | undefined;
  /** Why the Release's health is stale, if it is. */
  healthOutage?: string | undefined;
  /** Whether the Release waits for a manual sync. It still runs its previous revision, so it is not unavailable. */
  awaitsSync?: boolean | undefined;
  /** Whether some of the cluster's Releases cannot be written. The other fields describe the remaining ones. */
  isPartlyBlocked?: boolean;
  /**
   * Why the set neither updates nor waits for this cluster. Blocked means that its Release cannot be written, and
   * Observing that it is up to date and observe-only.
   */
  excluded?: "Held" | "Observing" | "Blocked" | "ClusterSuspended" | undefined;
}

export interface PlanInput {
  /** The set's clusters, in the order in which they are updated. */
  members: readonly ClusterState[];
  strategy: Strategy;
  now: number;
  /** When this revision was first seen. */
  startedAt: number;
  /** For each step, whether the status records it as finished for this revision. */
  done: readonly boolean[];
  /** When this revision last finished rolling out. Later failures of its clusters are not attributed to it. */
  finishedAt?: number | undefined;
  /** When the last outage of the health loop ended. Earlier time does not count as soak time. */
  observedSince?: number;
  /** Number of the last step that was approved for this revision. */
  approved: number;
  suspended: boolean;
  /** When the next rollout window opens: `now` if one is open, undefined if none will open again. */
  opensAt: number | undefined;
  /** Explains why there are no members, if the cause is not spec.clusters. */
  emptyMessage?: string | undefined;
}

interface StepPlan {
  /** The number of clusters that must be updated when the step ends. */
  goal: number;
  updated: number;
  state: NonNullable<ReleaseSetStatus["steps"]>[number]["state"];
  /** Whether the step can never reopen. False if it is done only because most of its clusters are unreachable. */
  isFinal: boolean;
  /** When the soak period ends, in ms. Set only while the step is soaking. */
  soakEndsAt?: number;
}

/** The reasons that {@link planRollout} sets on a ReleaseSet's `RolloutSucceeded` condition. */
type PlanReason =
  | "Succeeded"
  | "Progressing"
  | "Soaking"
  | "WaitingForApproval"
  | "WaitingForWindow"
  | "WaitingForSync"
  | "ObserveOnly"
  | "WaitingForObserver"
  | "ClustersUnreachable"
  | "Suspended"
  | "Failed"
  | "ClustersLost"
  | "NoClusters";

/** The next updates, the progress of the steps, and the `RolloutSucceeded` condition. */
export interface Plan {
  /** Clusters whose Releases are updated in this reconcile. */
  toUpdate: string[];
  steps: StepPlan[];
  status: "True" | "False" | "Unknown";
  reason: PlanReason;
  message: string;
  /** When the next soak period or timeout ends, or the next window opens. */
  requeueAt?: number;
}

type Conclude = (status: Plan["status"], reason: PlanReason, message: string, requeueAt?: number) => Plan;

const NO_CLUSTERS = "No Cluster matches spec.clusters";

/** The implicit final step, which updates all remaining clusters. */
const FINAL_STEP: Step = { upTo: "100%", approval: "None" };

/** Converts a number or a percentage to a count out of `total`. Percentages are rounded up. */
export function resolveCount(value: number | string, total: number): number {
  return typeof value === "number" ? Math.min(value, total) : Math.ceil(Number.parseInt(value) * total / 100);
}

/** Finds the first unfinished step, and either selects clusters to update or reports why the step is waiting. */
export function planRollout(observed: PlanInput): Plan {
  const input = { ...observed, members: observed.members.map((m) => withoutUnconfirmedRollout(m, observed)) };
  const { members, strategy, now } = input;
  const steps = strategy.steps ?? [];
  const fleet = classifyClusters(input);
  const plan: Plan = {
    toUpdate: [],
    steps: steps.map(() => ({ goal: 0, updated: 0, state: "Pending", isFinal: false })),
    status: "Unknown",
    reason: "Progressing",
    message: "",
  };
  const conclude: Conclude = (status, reason, message, requeueAt) =>
    Object.assign(plan, { status, reason, message }, requeueAt === undefined ? {} : { requeueAt });
  if (members.length === 0) return conclude("Unknown", "NoClusters", input.emptyMessage ?? NO_CLUSTERS);

  let active: { index: number; evaluation: StepEvaluation } | undefined;
  for (const [index, step] of [...steps, FINAL_STEP].entries()) {
    const evaluated = evaluateStep(input, fleet, index, step);
    const { goal, updated, isDone, isFinal } = evaluated;
    if (plan.steps[index]) plan.steps[index] = { goal, updated, state: isDone ? "Done" : "Pending", isFinal };
    if (isDone && index < steps.length) continue;
    if (isDone) return concludeRollout(input, fleet, conclude);
    active = { index, evaluation: evaluated };
    break;
  }
  const { index, evaluation: { selected, blockers, waitsUntil, goal, updated, needsApproval } } = active!;
  const step = steps[index] ?? FINAL_STEP;
  const stepPlan: StepPlan = plan.steps[index] ?? { goal, updated, state: "Pending", isFinal: false };
  const progressText = formatProgress(input, index, stepPlan, fleet);
  const remaining = goal - updated;
  const fail = (reason: PlanReason, message: string) => conclude("False", reason, `${message}; ${progressText}`);
  const wait = (reason: PlanReason, message: string, requeueAt?: number) =>
    conclude("Unknown", reason, `${message}; ${progressText}`, requeueAt);
  const names = (list: ClusterState[]) => formatNames(list.map((m) => m.cluster));

  if (input.suspended) return wait("Suspended", "The rollout is suspended by spec.suspend");
  const isLost = blockers.some((m) => fleet.lost.includes(m));
  if (isLost || fleet.lost.length > Math.min(fleet.budget, Math.max(1, fleet.succeeded.length))) {
    const summary = `${formatCount(fleet.lost.length, "cluster")} became unreachable after being updated`;
    return fail("ClustersLost", `${summary}: ${names(fleet.lost)}`);
  }
  if (fleet.failed.length > 0 && strategy.onFailure === "Stop") {
    const summary = `Failed on ${formatCount(fleet.failed.length, "cluster")}: ${names(fleet.failed)}`;
    return fail("Failed", `${summary}; further updates are paused until the failure is resolved`);
  }
  if (blockers.length > 0) {
    return fail("Failed", `No cluster of the current step can be updated (see status.problems): ${names(blockers)}`);
  }
  if (selected.length === 0) {
    return wait("ClustersUnreachable", "No cluster of the current step is reachable", waitsUntil);
  }
  if (needsApproval) {
    stepPlan.state = "WaitingForApproval";
    return wait("WaitingForApproval", "Waiting for approval: run convoy approve, or POST …/approve", fleet.nextTimeout);
  }
  stepPlan.state = "Progressing";
  const stale = fleet.participating.filter((m) => m.current && isUnobserved(m, input));
  if (stale.length > 0) {
    return wait("WaitingForObserver", `Waiting for the current health of ${names(stale)}: ${stale[0]!.healthOutage}`);
  }
  if (remaining > 0 && input.opensAt !== now) {
    const when = input.opensAt === undefined
      ? "none will open again"
      : `the next opens at ${new Date(input.opensAt).toISOString()}`;
    return wait("WaitingForWindow", `No window in spec.strategy.windows is open and ${when}`, input.opensAt);
  }
  plan.toUpdate = selectUpdates(selected, remaining, fleet);
  const unfinished = selected.filter((m) => m.current && m.health !== "Succeeded");
  if (remaining <= 0 && unfinished.length > 0 && unfinished.every((m) => m.awaitsSync)) {
    return wait("WaitingForSync", `Waiting for convoy sync of the Releases on ${names(unfinished)}`, fleet.nextTimeout);
  }
  const soaking = remaining <= 0 && selected.every((m) => !m.current || m.health === "Succeeded");
  if (!soaking) return conclude("Unknown", "Progressing", progressText, fleet.nextTimeout);
  stepPlan.state = "Soaking";
  const soak = durationMs(step.soak ?? "0s");
  const ends = selected.filter((m) => m.current).map((m) => soakStart(m, input) + soak).sort((a, b) => a - b);
  const until = stepPlan.soakEndsAt = ends[goal - 1]!;
  return wait("Soaking", `Soaking until ${new Date(until).toISOString()}`, until);
}

interface StepEvaluation extends Omit<StepPlan, "state"> {
  /** The participating clusters that the step selects. */
  selected: ClusterState[];
  /** The step's lost or blocked clusters, if it has no other cluster that could validate the revision. */
  blockers: ClusterState[];
  /** When the step stops waiting if none of its clusters is reachable. */
  waitsUntil: number;
  isDone: boolean;
  needsApproval: boolean;
}

function evaluateStep(input: PlanInput, fleet: FleetState, index: number, step: Step): StepEvaluation {
  const { members, strategy, now } = input;
  const isFinalStep = step === FINAL_STEP;
  const isSelected = (m: ClusterState) => isFinalStep || m.steps[index] === true;
  const selected = fleet.participating.filter(isSelected);
  const all = members.filter((m) => isSelected(m) && !m.excluded);
  // `fullGoal` includes unreachable clusters, so that a temporary outage cannot bypass an approval.
  const goal = resolveCount(step.upTo, selected.length);
  const fullGoal = resolveCount(step.upTo, all.length);
  const updated = selected.filter((m) => m.current).length;
  const isApproved = step.approval !== "Required" || input.approved > index || updated >= fullGoal;
  const needsApproval = !isApproved && selected.some((m) => !m.current);
  // A step without a reachable cluster has validated nothing, so it waits for unreachableTimeout.
  const absent = all.filter((m) => !m.current && m.unreachableSince !== undefined);
  const waitsUntil = Math.max(input.startedAt, ...absent.map((m) => m.unreachableSince!)) + fleet.timeout;
  const isEmpty = selected.length === 0 && absent.length > 0 && now < waitsUntil;
  // A step also cannot finish if all its clusters are blocked or were lost after their update.
  const isIncomplete = (m: ClusterState) => m.current && m.isPartlyBlocked && strategy.onFailure === "Stop";
  const blockers = isFinalStep
    ? []
    : selected.length > 0
    ? goal > 0 && updated >= goal && selected.every((m) => !m.current || isIncomplete(m))
      ? selected.filter(isIncomplete)
      : []
    : members.filter((m) =>
      isSelected(m) && (fleet.lost.includes(m) || (m.excluded === "Blocked" && strategy.onFailure === "Stop"))
    );
  // Only clusters that finished rolling out by this time have completed the soak period.
  // Without a soak period no time is compared, because a clock that was set back puts the rollout in the future.
  const soakMs = durationMs(step.soak ?? "0s");
  const soakCutoff = soakMs > 0 ? now - soakMs : Infinity;
  const settled = selected.filter((m) => isSettled(m, soakCutoff, input, isFinalStep)).length;
  const wasDone = input.done[index] === true;
  const isDone = wasDone || (settled >= goal && !isEmpty && !needsApproval && blockers.length === 0);
  const isFinal = wasDone || (isDone && (settled >= fullGoal || (isApproved && absent.length <= updated)));
  return { selected, goal, updated, blockers, waitsUntil, isDone, isFinal, needsApproval };
}

interface FleetState {
  timeout: number;
  /** Clusters that are reachable, or that were lost less than unreachableTimeout ago. */
  participating: ClusterState[];
  /** Updated clusters that became unreachable before completing their rollout and soak period. */
  lost: ClusterState[];
  failed: ClusterState[];
  succeeded: ClusterState[];
  /** The value of maxUnavailable as a number of clusters. */
  budget: number;
  unavailable: ClusterState[];
  /** When unreachableTimeout next expires for a lost cluster. */
  nextTimeout: number | undefined;
}

function classifyClusters(input: PlanInput): FleetState {
  const { members, strategy, now } = input;
  const timeout = durationMs(strategy.unreachableTimeout);
  const soak = Math.max(0, ...(strategy.steps ?? []).map((step) => durationMs(step.soak ?? "0s")));
  const isLost = (m: ClusterState) =>
    m.current && !m.excluded && !m.awaitsSync && m.unreachableSince !== undefined && !finishedEarlier(m, input) &&
    (m.rolledOutAt === undefined || m.unreachableSince < m.rolledOutAt + soak);
  const lost = members.filter(isLost);
  const awaited = new Set(lost.filter((m) => now < m.unreachableSince! + timeout));
  const participating = members.filter((m) => !m.excluded && (m.unreachableSince === undefined || awaited.has(m)));
  const current = participating.filter((m) => m.current && m.unreachableSince === undefined);
  // Clusters lost during an earlier revision still count toward maxUnavailable.
  const lostEarlier = members.filter((m) =>
    !m.current && !m.excluded && m.unreachableSince !== undefined && now < m.unreachableSince + timeout &&
    isUnavailable(m)
  );
  const timeouts = [...awaited].map((m) => m.unreachableSince! + timeout);
  return {
    timeout,
    participating,
    lost,
    failed: current.filter((m) => m.health === "Failed" && !finishedEarlier(m, input)),
    succeeded: current.filter((m) => m.health === "Succeeded"),
    budget: Math.max(1, resolveCount(strategy.maxUnavailable, participating.length)),
    unavailable: [...participating.filter((m) => isUnavailable(m) && !finishedEarlier(m, input)), ...lostEarlier],
    nextTimeout: timeouts.length > 0 ? Math.min(...timeouts) : undefined,
  };
}

/** Whether the cluster has an unfinished or failed update, from this revision or an earlier one. */
function isUnavailable(m: ClusterState): boolean {
  if (m.awaitsSync) return false;
  if (m.current) return m.unreachableSince !== undefined || m.health !== "Succeeded";
  return m.rolledOutAt === undefined && m.health !== "None";
}

/** The success of a previous Render does not count for this revision. A problem after the set has finished does not undo it. */
function withoutUnconfirmedRollout(m: ClusterState, input: PlanInput): ClusterState {
  return m.current && m.isUnconfirmed && !finishedEarlier(m, input) ? { ...m, rolledOutAt: undefined } : m;
}

/** Whether the cluster was already rolled out when the set last finished this revision. */
function finishedEarlier({ rolledOutAt }: ClusterState, { finishedAt }: Pick<PlanInput, "finishedAt">): boolean {
  return rolledOutAt !== undefined && finishedAt !== undefined && rolledOutAt <= finishedAt;
}

/** Whether a cluster counts toward a step's goal. The implicit final step ignores current health. */
function isSettled(m: ClusterState, soakCutoff: number, input: PlanInput, isFinalStep: boolean): boolean {
  if (!m.current || m.unreachableSince !== undefined) return false;
  if (!isFinalStep && isUnobserved(m, input)) return false;
  if (m.health === "Failed" && input.strategy.onFailure === "Continue") return true;
  if (m.rolledOutAt === undefined || (m.health !== "Succeeded" && !isFinalStep && !finishedEarlier(m, input))) {
    return false;
  }
  return soakStart(m, input) <= soakCutoff;
}

function soakStart(m: ClusterState, input: PlanInput): number {
  return Math.max(m.rolledOutAt ?? input.now, finishedEarlier(m, input) ? 0 : input.observedSince ?? 0);
}

/** Whether the rollout depends on the cluster's health, which is stale. */
function isUnobserved(m: ClusterState, input: PlanInput): boolean {
  return m.healthOutage !== undefined && m.unreachableSince === undefined && !finishedEarlier(m, input);
}

/** Selects the next clusters to update. Updating one that is already unavailable uses none of the budget. */
function selectUpdates(
  selected: readonly ClusterState[],
  remaining: number,
  { budget, unavailable }: FleetState,
): string[] {
  const chosen: string[] = [];
  let free = budget - unavailable.length;
  // Clusters of later steps that failed under an older revision must not block the revision that fixes them.
  if (free <= 0 && unavailable.every((m) => !m.current && m.health === "Failed" && !selected.includes(m))) free = 1;
  for (const m of selected) {
    if (chosen.length >= remaining) break;
    if (m.current) continue;
    if (!isUnavailable(m)) {
      if (free <= 0) continue;
      free--;
    }
    chosen.push(m.cluster);
  }
  return chosen;
}

function concludeRollout({ members }: PlanInput, fleet: FleetState, conclude: Conclude): Plan {
  const blocked = members.filter((m) => m.excluded === "Blocked" || m.isPartlyBlocked).map((m) => m.cluster);
  const failed = fleet.participating.filter((m) => m.rolledOutAt === undefined).map((m) => m.cluster);
  const unreachable = members.filter((m) => m.unreachableSince !== undefined || m.excluded === "ClusterSuspended");
  const held = members.filter((m) => m.excluded === "Held" && m.unreachableSince === undefined);
  let suffix = (unreachable.length > 0 ? `; ${formatCount(unreachable.length, "cluster")} cannot be reached` : "") +
    (held.length > 0
      ? `; ${formatCount(held.length, "Release")} held (suspended, pinned, retired or being deleted)`
      : "");
  const unsuccessful = [...new Set([...failed, ...blocked])];
  if (unsuccessful.length > 0) {
    return conclude(
      "False",
      "Failed",
      `Failed on ${formatCount(unsuccessful.length, "cluster")}: ${formatNames(unsuccessful)}${suffix}`,
    );
  }
  const observing = members.filter((m) => m.excluded === "Observing").length;
  const succeeded = fleet.participating.length;
  if (observing > 0) suffix += `; ${formatCount(observing, "cluster")} only observed (observeOnly)`;
  if (succeeded === 0 && observing > 0) return conclude("Unknown", "ObserveOnly", `Nothing is applied${suffix}`);
  if (succeeded === 0) return conclude("Unknown", "ClustersUnreachable", `No reachable cluster is updated${suffix}`);
  const outdated = unreachable.filter((m) => !m.excluded && !m.current).length;
  if (outdated > succeeded) {
    return conclude("Unknown", "ClustersUnreachable", `Rolled out to ${formatCount(succeeded, "cluster")}${suffix}`);
  }
  return conclude("True", "Succeeded", `Rolled out to ${formatCount(succeeded, "cluster")}${suffix}`);
}
function formatProgress({ strategy }: PlanInput, index: number, step: StepPlan, fleet: FleetState): string {
  const steps = strategy.steps ?? [];
  const name = steps[index]?.name ? ` (${steps[index].name})` : "";
  const prefix = index < steps.length ? `step ${index + 1} of ${steps.length}${name}: ` : "";
  const failed = fleet.failed.length > 0 ? `, ${fleet.failed.length} failed` : "";
  return `${prefix}${step.updated} of ${
    formatCount(step.goal, "cluster")
  } updated, ${fleet.unavailable.length} unavailable${failed}`;
}
