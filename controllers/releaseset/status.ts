/** Computes a ReleaseSet's status. This controller is the only writer, so it uses UpdateStatus. @module */
import type { ReleaseSet, ReleaseSetStatus } from "../../shared/api/mod.ts";
import { listExpired, recordReferences, type ReferenceVersions } from "../../shared/api/state/mod.ts";
import { findCondition, setCondition } from "../../shared/kube/controller/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import type { ObservedCluster } from "./observe/cluster_state.ts";
import {
  describeUnknownClusters,
  digestLayout,
  type Plan,
  type RolloutState,
} from "../../shared/releaseset/steps/mod.ts";
import type { Removal } from "../../shared/releaseset/removal/removal.ts";
import { describeBlocked, type ItemRemovalPlan } from "./removal/removed_items.ts";
import type { InputWait } from "./revisions/current_inputs.ts";
import { listPinnedArtifacts } from "./sources/pinned_artifacts.ts";
import type { FetchedSyncRequest } from "./sync_request.ts";

const MAX_PROBLEMS = 20;
const MAX_MESSAGE_LENGTH = 4096;

/** The results of a reconcile. */
interface StatusInput {
  plan: Plan;
  /** The clusters compared with the newest revision. */
  clusters: readonly ObservedCluster[];
  /** The clusters compared with the revision of their step. */
  assigned: readonly ObservedCluster[];
  sources: NonNullable<ReleaseSetStatus["sources"]>;
  pinnedArtifacts: NonNullable<ReleaseSetStatus["pinnedArtifacts"]>;
  archive?: ReleaseSetStatus["archive"];
  unknownClusters?: readonly string[];
  inputsDigest?: string | undefined;
  reads?: ReleaseSetStatus["reads"];
  itemsRevision?: string | undefined;
  references?: ReferenceVersions | undefined;
  removal: Removal;
  /** In ms since the epoch. */
  addedSince?: number | undefined;
  pending?: ItemRemovalPlan["pending"];
  /** Why the current inputs are not a revision yet. */
  wait?: InputWait | undefined;
  /** The sync request that this reconcile has handled. */
  sync?: FetchedSyncRequest | undefined;
  /** In ms since the epoch. */
  now: number;
}

type Category = Exclude<keyof NonNullable<ReleaseSetStatus["clusters"]>, "total" | "ready" | "updated">;

/** Computes the status after a reconcile. Only `records` grows with the number of clusters. */
export function nextStatus(set: ReleaseSet, input: StatusInput): ReleaseSetStatus {
  const { plan, clusters, removal, wait, now } = input;
  const { steps, history, revisions, records, finishedSequence } = plan.progress;
  const newest = revisions[0]!;
  const observedGeneration = set.metadata.generation ?? 0;
  const emptySteps = describeEmptySteps(set, clusters);
  const result = wait ? describeWait(wait) : describeResult(set, input, emptySteps);
  let conditions = setCondition(
    set.status?.conditions,
    { type: "RolloutSucceeded", ...result, observedGeneration },
    now,
  );
  const setWarning = (type: string, reason: string, message: string | undefined) => {
    conditions = message === undefined
      ? conditions.filter((c) => c.type !== type)
      : setCondition(conditions, { type, status: "True", reason, message, observedGeneration }, now);
  };
  setWarning("DeletionBlocked", "NeedsApproval", describeBlocked(removal, input.assigned, plan));
  setWarning("DeletionPending", input.pending?.reason ?? "", input.pending?.message);
  const hint = "correct clusters in spec.strategy.steps, or the labels of the Clusters";
  setWarning("EmptySteps", "StepSelectsNoCluster", emptySteps && `${emptySteps}: ${hint}`);

  const assigned = new Map(input.assigned.map((state) => [state.cluster, state]));
  const problems = [
    ...(input.unknownClusters ?? []).map((cluster) => ({
      cluster,
      reason: "ClusterNotFound",
      message: describeUnknownClusters([cluster]),
    })),
    ...clusters.flatMap((state) => listProblems(state, assigned.get(state.cluster))),
  ].slice(0, MAX_PROBLEMS);
  const releases = clusters.flatMap(({ members }) => members);
  const succeeded = releases.filter((member) => classify(member) === "succeeded").length;
  const finishedAt = computeFinishedAt(set, newest.revision, result.status, now);
  const sources = wait?.sources ?? input.sources;
  const references = recordReferences(set.status, input.references);
  const sync = input.sync ?? { request: set.status?.lastSyncRequest, error: set.status?.lastSyncError };
  return {
    observedGeneration,
    conditions,
    revision: newest.revision,
    ...(input.inputsDigest && { inputs: { digest: input.inputsDigest, revision: newest.revision } }),
    ...(sources.length > 0 && { sources }),
    ...(input.pinnedArtifacts.length > 0 && { pinnedArtifacts: input.pinnedArtifacts }),
    startedAt: newest.createdAt,
    ...(finishedAt && { finishedAt }),
    clusters: countClusters(clusters, assigned, plan),
    ...(set.spec.items && { releases: { total: releases.length, succeeded } }),
    ...(steps.length > 1 && { steps: steps.slice(0, -1) }),
    finalStep: steps.at(-1)!,
    ...(input.reads && { reads: input.reads }),
    ...(input.itemsRevision && { itemsRevision: input.itemsRevision }),
    ...(references && { references }),
    stepLayout: digestLayout(set),
    revisions: finishedAt && newest.finishedAt ? revisions.with(0, { ...newest, finishedAt }) : revisions,
    ...(input.archive && { archive: input.archive }),
    ...(records && { records }),
    ...(finishedSequence !== undefined && { finishedSequence }),
    ...(history.length > 0 && { history }),
    ...(sync.request !== undefined && { lastSyncRequest: sync.request }),
    ...(sync.error !== undefined && { lastSyncError: sync.error }),
    ...(problems.length > 0 && { problems }),
    ...recordExpiry(set, now),
    ...(input.addedSince !== undefined && { addedSince: rfc3339(input.addedSince) }),
    ...(removal.status && { unmatched: removal.status }),
  };
}

/** The status while the set cannot plan at all. The previous progress is preserved. */
export function waitingStatus(set: ReleaseSet, wait: InputWait, now: number): ReleaseSetStatus {
  const observedGeneration = set.metadata.generation ?? 0;
  const condition = { type: "RolloutSucceeded", ...describeWait(wait), observedGeneration };
  const conditions = setCondition(set.status?.conditions, condition, now);
  const { sources: known = [], expired: _, ...previous } = set.status ?? {};
  const sources = wait.sources ?? known;
  const pinnedArtifacts = listPinnedArtifacts([...previous.pinnedArtifacts ?? [], ...wait.artifacts ?? []], []);
  return {
    ...previous,
    ...(previous.references && { references: recordReferences(previous) }),
    ...recordExpiry(set, now),
    observedGeneration,
    conditions,
    ...(sources.length > 0 && { sources }),
    ...(pinnedArtifacts.length > 0 && { pinnedArtifacts }),
  };
}

function recordExpiry(set: ReleaseSet, now: number): Pick<ReleaseSetStatus, "expired"> {
  const expired = listExpired(set, set.spec.pins ?? [], now);
  return expired ? { expired } : {};
}

type Result = Pick<Plan, "status" | "message"> & { reason: string };

function describeWait({ reason, message }: InputWait): Result {
  return {
    status: reason === "LimitExceeded" ? "False" : "Unknown",
    reason,
    message: message.slice(0, MAX_MESSAGE_LENGTH),
  };
}

function describeResult({ spec }: ReleaseSet, { plan, clusters }: StatusInput, emptySteps: string | undefined): Result {
  if (clusters.length === 0 && !spec.items?.pullRequests) {
    const message = spec.items ?? spec.where
      ? "spec.clusters, spec.items and spec.where select nothing"
      : "No Cluster matches spec.clusters";
    return { status: "Unknown", reason: "NoClusters", message };
  }
  const message = emptySteps ? `${plan.message}; ${emptySteps}` : plan.message;
  return { status: plan.status, reason: plan.reason, message: message.slice(0, MAX_MESSAGE_LENGTH) };
}

/** Lists the problems of a cluster's Releases. A problem of the cluster itself is listed once. */
function listProblems(
  { cluster, members }: ObservedCluster,
  assigned: ObservedCluster | undefined,
): NonNullable<ReleaseSetStatus["problems"]> {
  const found = [...assigned?.members ?? [], ...members].filter(({ problem }) => problem);
  const problems = [...new Map(found.map(({ item, problem }) => [item, { cluster, item, ...problem! }])).values()];
  const isClusterWide = ({ reason }: { reason: string }) => ["ClusterUnreachable", "ClusterSuspended"].includes(reason);
  const shared = problems.find(isClusterWide);
  return [...shared ? [{ ...shared, item: undefined }] : [], ...problems.filter((p) => !isClusterWide(p))]
    .map(({ item, ...problem }) => ({ ...problem, ...(item !== undefined && { item }) }));
}

/** Names the steps that select no cluster of the set. A set without any cluster reports NoClusters instead. */
function describeEmptySteps({ spec }: ReleaseSet, clusters: readonly ObservedCluster[]): string | undefined {
  const empty = (spec.strategy.steps ?? []).flatMap(({ name }, i) =>
    clusters.some(({ steps }) => steps[i]) ? [] : `step ${i + 1}${name ? ` (${name})` : ""}`
  );
  if (clusters.length === 0 || empty.length === 0) return undefined;
  return `${empty.join(", ")} ${empty.length === 1 ? "selects" : "select"} no cluster`;
}

/** Returns when the rollout last succeeded. The time advances if it succeeds again after clusters were added. */
function computeFinishedAt(
  { status }: ReleaseSet,
  revision: string,
  result: Plan["status"],
  now: number,
): string | undefined {
  const before = status?.revision === revision ? status.finishedAt : undefined;
  const wasTrue = findCondition(status?.conditions, "RolloutSucceeded")?.status === "True";
  return result === "True" && !(before && wasTrue) ? rfc3339(now) : before;
}

function countClusters(
  clusters: readonly ObservedCluster[],
  assigned: ReadonlyMap<string, ObservedCluster>,
  { assignments, progress, toUpdate }: Plan,
): NonNullable<ReleaseSetStatus["clusters"]> {
  const updating = new Set(toUpdate);
  const counts = { updated: 0, succeeded: 0, progressing: 0, pending: 0, failed: 0, unreachable: 0, held: 0 };
  for (const state of clusters) {
    // The status is written before the Releases, so it must not count one that is about to return to an older revision.
    if (state.current && state.members.every(({ current }) => current) && !updating.has(state.cluster)) {
      counts.updated++;
    }
    let category = state.members.some(({ excluded }) => excluded === "Blocked") ? "failed" : classify(state);
    const isFetching = state.members.some(({ excluded }) => excluded === "Fetching");
    if (isFetching && category === "succeeded") category = "progressing";
    // A step can be busy with an older revision.
    const step = progress.steps[(assignments.get(state.cluster)?.step ?? 0) - 1];
    const own = step && step.state !== "Pending" && !step.nextRevision && classify(assigned.get(state.cluster)!);
    if (category === "pending" && (own === "failed" || own === "progressing")) category = own;
    counts[category]++;
  }
  const ready = clusters.filter(({ health, unreachableSince }) =>
    health === "Succeeded" && unreachableSince === undefined
  );
  return { total: clusters.length, ready: ready.length, ...counts };
}

function classify({ excluded, unreachableSince, current, awaitsSync, health }: RolloutState): Category {
  if (excluded === "Blocked") return "failed";
  if (unreachableSince !== undefined) return "unreachable";
  if (excluded === "Held" || excluded === "Observing") return "held";
  if (!current || awaitsSync || excluded === "Absent") return "pending";
  return health === "Succeeded" ? "succeeded" : health === "Failed" ? "failed" : "progressing";
}
