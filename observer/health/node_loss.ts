/**
 * Adjusts the health of workloads that have Pods on lost nodes. A node is lost if it has stopped reporting.
 *
 * A lost node must not fail a rollout. But a rollout may succeed only after at least one Pod has run the new template.
 * @module
 */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { EntryResult } from "./assess_entries.ts";
import type { EntryCache } from "./cache.ts";
import type { LiveObject } from "../live/mod.ts";
import { type NodeLoss, NodeLossWatch } from "./pods/lost_nodes.ts";
import { omitUnset, type WorkloadState } from "./pods/tracker.ts";

/**
 * The kinds for which lost nodes get no special treatment. An Argo Rollout reports its own health, and nothing replaces
 * a bare Pod.
 */
const OTHER_KINDS = ["Rollout", "Pod"];

/**
 * Checks whether an unhealthy workload has Pods on lost nodes, and keeps the result in `cached.nodes`. Call it before
 * updating the workload's `PodTracker`. Returns the ms until the next check is needed.
 */
export async function watchNodeLoss(
  cached: EntryCache,
  { entry, object, state }: EntryResult,
  workload: WorkloadState,
  isHealthy: boolean,
  clock: Clock,
): Promise<number> {
  if (isHealthy || OTHER_KINDS.includes(entry.kind)) {
    cached.nodes = undefined;
    return Infinity;
  }
  const { wanted, targetTime, rolloutStartedAt = Infinity } = workload;
  const { template, instance, phase, isRestarted } = cached.pods!.facts;
  const now = clock.monotonic();
  cached.nodes ??= new NodeLossWatch(entry.pods?.lost ? -Infinity : now);
  return await cached.nodes.update(object as LiveObject, {
    ...workload,
    isNewlyDegraded: state === "Degraded" && workload.rollout !== undefined && !entry.pods?.lost &&
      entry.state !== "Degraded",
    isRolledOut: phase !== "Untested" && !isRestarted && template === wanted.template && instance === wanted.instance,
    startedAt: rolloutStartedAt + targetTime - clock.now(),
  }, now);
}

/** Adjusts a workload's health result for its lost nodes. `result.pods` must already be set from the `PodTracker`. */
export function applyNodeLoss(result: EntryResult, loss: NodeLoss | undefined, workload: WorkloadState): void {
  const { entry } = result;
  const { rollout, rolloutStartedAt = Infinity, isUnproven } = workload;
  const pods = result.pods = omitUnset({ ...result.pods!, lost: undefined });
  const hasProblem = pods.fault !== undefined || pods.restart !== undefined;
  const wasBlocked = entry.isPromoting || Date.parse(entry.promotedAt ?? "") >= rolloutStartedAt;
  // If the workload has waited for a lost node, set `isRoutine`, so that only the rollout's timeout can fail it. Its
  // own deadlines, such as `progressDeadlineSeconds`, kept running during the wait. They may have expired although the
  // new version works.
  if (rollout && wasBlocked && !hasProblem && !workload.isHealthy && !OTHER_KINDS.includes(entry.kind)) {
    pods.isRoutine = true;
  }
  if (!loss) return;
  const lost = { message: loss.message, generation: result.object!.metadata.generation ?? 0 };
  result.message = `${result.message}; ${loss.message}`;
  result.pods = { ...pods, lost };
  if (loss.effect === "None" || hasProblem) return;
  // A DaemonSet needs no Pod on a lost node, so report it as healthy. Its own status may disagree: if the Pods tolerate
  // the lost node's taints, Kubernetes still counts that node in `desiredNumberScheduled`.
  if (loss.effect === "Complete" && entry.kind === "DaemonSet") {
    result.state = "Healthy";
    return;
  }
  const isUnchanged = pods.phase === "Stable" &&
    (pods.unchanged !== undefined || (!isUnproven && (rollout !== undefined || entry.pods?.isTolerated === true)));
  const isTolerated = loss.effect === "Complete" || isUnchanged;
  result.pods = omitUnset({
    ...result.pods,
    isRoutine: true,
    isTolerated: isTolerated || undefined,
    unknown: isUnchanged ? undefined : isTolerated ? pods.unknown : loss.message,
  });
  if (!isTolerated && rollout) result.isPromoting = true;
}

/**
 * Keeps the rollout's timeout running if the rollout waits for a lost node and also for something else.
 *
 * A workload that waits for a lost node has the flag `isPromoting`, which suspends the timeout. This function clears
 * those flags if another object is unhealthy for a different reason.
 */
export function awaitLostNodes(results: readonly EntryResult[]): void {
  const blocked = results.filter(({ isPromoting, pods }) => isPromoting && pods?.lost);
  const hasOtherWait = blocked.length > 0 &&
    results.some(({ state, current, isPromoting, pods }) =>
      current && state !== "Healthy" && state !== "Suspended" && !isPromoting && !pods?.isTolerated
    );
  for (const result of hasOtherWait ? blocked : []) result.isPromoting = undefined;
}
