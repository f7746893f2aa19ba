/** Keeps a lost node from failing a rollout, and from passing a template that no Pod has run. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { EntryResult } from "./assess_entries.ts";
import type { EntryCache } from "./cache.ts";
import type { LiveObject } from "../live/mod.ts";
import { type NodeLoss, NodeLossWatch } from "./pods/lost_nodes.ts";
import { omitUnset, type WorkloadState } from "./pods/tracker.ts";

/** An Argo Rollout has its own verdict, and nothing replaces a bare Pod. */
const OTHER_KINDS = ["Rollout", "Pod"];

/** Updates `cached.nodes`. Call it before the tracker. Returns the ms until the next update is needed. */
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

/** Amends a result that has the tracker's facts. */
export function applyNodeLoss(result: EntryResult, loss: NodeLoss | undefined, workload: WorkloadState): void {
  const { entry } = result;
  const { rollout, rolloutStartedAt = Infinity, isUnproven } = workload;
  const pods = result.pods = omitUnset({ ...result.pods!, lost: undefined });
  const hasProblem = pods.fault !== undefined || pods.restart !== undefined;
  const wasBlocked = entry.isPromoting || Date.parse(entry.promotedAt ?? "") >= rolloutStartedAt;
  // The workload's own deadlines have kept running, so only the rollout's timeout counts after a wait for a node.
  if (rollout && wasBlocked && !hasProblem && !workload.isHealthy && !OTHER_KINDS.includes(entry.kind)) {
    pods.isRoutine = true;
  }
  if (!loss) return;
  const lost = { message: loss.message, generation: result.object!.metadata.generation ?? 0 };
  result.message = `${result.message}; ${loss.message}`;
  result.pods = { ...pods, lost };
  if (loss.effect === "None" || hasProblem) return;
  // As under Kubernetes' own count for a DaemonSet that does not tolerate it, a lost node needs no Pod.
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

/** A rollout waits for lost nodes without a timeout, unless it also waits for an object that has no such excuse. */
export function awaitLostNodes(results: readonly EntryResult[]): void {
  const blocked = results.filter(({ isPromoting, pods }) => isPromoting && pods?.lost);
  const hasOtherWait = blocked.length > 0 &&
    results.some(({ state, current, isPromoting, pods }) =>
      current && state !== "Healthy" && state !== "Suspended" && !isPromoting && !pods?.isTolerated
    );
  for (const result of hasOtherWait ? blocked : []) result.isPromoting = undefined;
}
