/** Computes a ReleaseSet's status. This controller is the only writer, so it uses UpdateStatus. @module */
import type { ReleaseSet, ReleaseSetStatus } from "../../shared/api/mod.ts";
import { findCondition, setCondition } from "../../shared/kube/controller/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import type { ClusterState, Plan } from "./plan/plan.ts";
import type { Removal } from "./removal/removal.ts";
import type { ItemRemovalPlan } from "./removal/removed_items.ts";
import type { ResolvedSources } from "../common/release_set/mod.ts";
import type { ObservedCluster } from "./observe/cluster_state.ts";

const MAX_PROBLEMS = 20;

/** The results of a reconcile. Times are in ms since the epoch. */
interface StatusInput {
  revision: string;
  inputs?: ReleaseSetStatus["inputs"];
  sources: ResolvedSources["sources"];
  startedAt: number;
  members: readonly ObservedCluster[];
  plan: Plan;
  removal: Removal;
  pending?: ItemRemovalPlan["pending"];
  now: number;
}

/** Computes the status after a reconcile. Its size does not grow with the number of clusters. */
export function nextStatus(set: ReleaseSet, input: StatusInput): ReleaseSetStatus {
  const { plan, removal, members, now } = input;
  const observedGeneration = set.metadata.generation ?? 0;
  const before = set.status?.conditions;
  const skipped = describeEmptySteps(set, members);
  const message = (skipped ? `${plan.message}; ${skipped}` : plan.message).slice(0, 4096);
  let conditions = setCondition(before, {
    type: "RolloutSucceeded",
    status: plan.status,
    reason: plan.reason,
    message,
    observedGeneration,
  }, now);
  const setWarning = (type: string, reason: string, message: string | undefined) => {
    conditions = message === undefined
      ? conditions.filter((c) => c.type !== type)
      : setCondition(conditions, { type, status: "True", reason, message, observedGeneration }, now);
  };
  setWarning("DeletionBlocked", "NeedsApproval", removal.blocked);
  setWarning("DeletionPending", input.pending?.reason ?? "", input.pending?.message);
  const hint = "correct clusters in spec.strategy.steps, or the labels of the Clusters";
  setWarning("EmptySteps", "StepSelectsNoCluster", skipped && `${skipped}: ${hint}`);
  const problems = members.flatMap(listProblems).slice(0, MAX_PROBLEMS);
  const releases = members.flatMap((cluster) => cluster.members);
  const succeeded = releases.filter((m) => classify(m) === "succeeded").length;
  const steps = buildStepStatuses(set, input);
  const finishedAt = computeFinishedAt(set, input);
  return {
    observedGeneration,
    conditions,
    revision: input.revision,
    ...(input.inputs && { inputs: input.inputs }),
    ...(input.sources.length > 0 ? { sources: input.sources } : {}),
    startedAt: rfc3339(input.startedAt),
    ...(finishedAt === undefined ? {} : { finishedAt }),
    clusters: countClusters(members),
    ...(set.spec.items && { releases: { total: releases.length, succeeded } }),
    ...(steps.length > 0 ? { steps } : {}),
    ...(problems.length > 0 ? { problems } : {}),
    ...(removal.status ? { unmatched: removal.status } : {}),
  };
}

/** Lists the problems of a cluster's Releases. A problem of the cluster itself is listed once. */
function listProblems({ cluster, members }: ObservedCluster): NonNullable<ReleaseSetStatus["problems"]> {
  const problems = members.flatMap(({ item, problem }) => problem ? { cluster, item, ...problem } : []);
  const isClusterWide = ({ reason }: { reason: string }) => ["ClusterUnreachable", "ClusterSuspended"].includes(reason);
  const shared = problems.find(isClusterWide);
  return [...shared ? [{ ...shared, item: undefined }] : [], ...problems.filter((p) => !isClusterWide(p))]
    .map(({ item, ...problem }) => ({ ...problem, ...(item !== undefined && { item }) }));
}

/** Names the steps that select no cluster of the set. A set without any cluster reports NoClusters instead. */
function describeEmptySteps({ spec }: ReleaseSet, members: readonly ObservedCluster[]): string | undefined {
  const empty = (spec.strategy.steps ?? []).flatMap(({ name }, i) =>
    members.some((m) => m.steps[i]) ? [] : `step ${i + 1}${name ? ` (${name})` : ""}`
  );
  if (members.length === 0 || empty.length === 0) return undefined;
  return `${empty.join(", ")} ${
    empty.length === 1 ? "selects no cluster and is" : "select no cluster and are"
  } skipped`;
}

/** Returns when the rollout last succeeded. The time advances if it succeeds again after clusters were added. */
function computeFinishedAt({ status }: ReleaseSet, { revision, plan, now }: StatusInput): string | undefined {
  const before = status?.revision === revision ? status.finishedAt : undefined;
  const wasTrue = findCondition(status?.conditions, "RolloutSucceeded")?.status === "True";
  return plan.status === "True" && !(before && wasTrue) ? rfc3339(now) : before;
}

/** The status while a source is not ready or the set exceeds a limit. The previous progress is preserved. */
export function waitingStatus(
  set: ReleaseSet,
  message: string,
  sources: StatusInput["sources"],
  now: number,
  reason: "WaitingForSource" | "LimitExceeded" = "WaitingForSource",
): ReleaseSetStatus {
  const observedGeneration = set.metadata.generation ?? 0;
  const conditions = setCondition(set.status?.conditions, {
    type: "RolloutSucceeded",
    status: reason === "LimitExceeded" ? "False" : "Unknown",
    reason,
    message: message.slice(0, 4096),
    observedGeneration,
  }, now);
  const { sources: _, ...previous } = set.status ?? {};
  return { ...previous, observedGeneration, conditions, ...(sources.length > 0 ? { sources } : {}) };
}

function countClusters(members: readonly ObservedCluster[]): NonNullable<ReleaseSetStatus["clusters"]> {
  const counts = {
    total: members.length,
    updated: 0,
    succeeded: 0,
    progressing: 0,
    pending: 0,
    failed: 0,
    unreachable: 0,
    held: 0,
  };
  for (const m of members) {
    if (m.current && m.members.every(({ current }) => current)) counts.updated++;
    counts[classify(m)]++;
  }
  return counts;
}

function classify(
  m: ClusterState,
): "succeeded" | "progressing" | "pending" | "failed" | "unreachable" | "held" {
  if (m.excluded === "Blocked" || m.isPartlyBlocked) return "failed";
  if (m.unreachableSince !== undefined) return "unreachable";
  if (m.excluded === "Held" || m.excluded === "Observing") return "held";
  if (!m.current || m.awaitsSync) return "pending";
  return m.health === "Succeeded" ? "succeeded" : m.health === "Failed" ? "failed" : "progressing";
}

function buildStepStatuses(
  set: ReleaseSet,
  { plan, revision, now }: StatusInput,
): NonNullable<ReleaseSetStatus["steps"]> {
  const known = set.status?.revision === revision ? set.status.steps ?? [] : [];
  const approval = set.spec.approvals?.step;
  return plan.steps.map(({ goal, updated, state, isFinal, soakEndsAt }, i) => {
    const step = set.spec.strategy.steps![i]!, before = known[i];
    const isApproved = step.approval === "Required" && approval?.revision === revision && approval.step > i;
    const approvedBy = before?.approvedBy ?? (isApproved ? approval.by : undefined);
    const approvedAt = before?.approvedAt ?? (isApproved ? approval.at : undefined);
    const finishedAt = before?.finishedAt ?? (isFinal ? rfc3339(now) : undefined);
    return {
      step: i + 1,
      ...(step.name === undefined ? {} : { name: step.name }),
      clusters: goal,
      updated,
      state,
      ...(soakEndsAt === undefined ? {} : { soakEndsAt: rfc3339(soakEndsAt) }),
      ...(finishedAt === undefined ? {} : { finishedAt }),
      ...(approvedBy === undefined ? {} : { approvedBy }),
      ...(approvedAt === undefined ? {} : { approvedAt }),
    };
  });
}
