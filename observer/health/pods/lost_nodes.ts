/** Decides whether a workload is unhealthy only because of lost nodes (nodes that stopped reporting). @module */
import { formatNames } from "../../../shared/base/format/mod.ts";
import { getNumber, getString } from "../../../shared/base/json_fields/mod.ts";
import { matchCondition } from "../../../shared/cluster/health/mod.ts";
import type { LiveObject, PodSample } from "../../live/mod.ts";
import { AWAIT_POLL_MS, MS_PER_POD, POLL_MS, type WorkloadState } from "./tracker.ts";

export interface NodeLoss {
  /** A message that names the lost nodes. */
  message: string;
  /**
   * The effect of the lost nodes on the workload:
   * - `Complete`: The other nodes run at least one Pod. All Pods on these nodes are updated and ready.
   * - `Blocked`: The workload waits for the lost nodes. No Pod on another node is starting or failing, but the update
   *   cannot finish, or no Pod is ready.
   * - `None`: The workload also has another reason to be unhealthy, such as a failing Pod on another node. The usual
   *   health rules apply.
   */
  effect: "Complete" | "Blocked" | "None";
}

export interface LossContext {
  /** Whether the workload's current Pod template has already been rolled out, so that its Pods need no update. */
  isRolledOut: boolean;
  /** The start of the last rollout, in ms on the cluster's clock. */
  startedAt: number;
}

/**
 * Returns how lost nodes affect the workload, or undefined if none of its Pods is on a lost node.
 * @param pods the workload's Pods, with `isLost` set for those on lost nodes
 */
export function judgeNodeLoss(
  workload: LiveObject,
  pods: readonly PodSample[],
  context: LossContext,
): NodeLoss | undefined {
  const lost = pods.filter(({ isLost }) => isLost);
  if (lost.length === 0) return undefined;
  const nodes = [...new Set(lost.map(({ node }) => node!))].sort();
  const message = `${nodes.length > 1 ? "nodes" : "node"} ${formatNames(nodes)} stopped reporting`;
  const others = pods.filter(({ isLost }) => !isLost);
  const ready = others.filter(({ state }) => state === "Ready");
  // Ready Pods are checked for crashes too, because a container in a crash loop is briefly ready.
  const hasCrashed = ({ createdAt, lastExit }: PodSample): boolean =>
    !context.isRolledOut && createdAt >= context.startedAt && ["Error", "OutOfMemory"].includes(lastExit?.cause ?? "");
  const isMoving = others.some(({ state, node, deletedAt }) => state === "NotReady" || (node && deletedAt));
  const isStale = getNumber(workload, "status", "observedGeneration") !== workload.metadata.generation;
  if (isMoving || isStale || matchCondition(workload, "ReplicaFailure", "True")) return { message, effect: "None" };

  const count = (field: string): number | undefined => getNumber(workload, "status", field);
  const desired = count("desiredNumberScheduled") ?? getNumber(workload, "spec", "replicas") ?? 1;
  const excused = workload.kind === "DaemonSet" ? nodes.length : lost.length;
  const available = count("numberAvailable") ?? count("availableReplicas") ?? 0;
  const isComplete = ready.length > 0 && available >= ready.length && available + excused >= desired &&
    (context.isRolledOut || areUpdated(workload, ready, lost, desired - excused, context));
  return { message, effect: isComplete ? "Complete" : ready.some(hasCrashed) ? "None" : "Blocked" };
}

/**
 * Whether the ready Pods have the workload's new Pod template. The workload's status alone cannot tell, because its
 * count of updated Pods may include those on lost nodes.
 */
function areUpdated(
  workload: LiveObject,
  ready: readonly PodSample[],
  lost: readonly PodSample[],
  expected: number,
  { startedAt }: LossContext,
): boolean {
  const updated = getNumber(workload, "status", "updatedNumberScheduled") ??
    getNumber(workload, "status", "updatedReplicas") ?? 0;
  const partition = getNumber(workload, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  const next = getString(workload, "status", "updateRevision");
  const revision = next || ready[0]!.revision;
  if (updated < Math.max(ready.length, expected - partition) || ready.some((pod) => pod.revision !== revision)) {
    return false;
  }
  return next !== "" || updated > lost.filter((pod) => pod.revision !== revision).length ||
    ready.every(({ createdAt }) => createdAt >= startedAt);
}

/** Polls the Pods of one unhealthy workload to detect lost nodes. `now` and `unhealthySince` are monotonic ms. */
export class NodeLossWatch {
  loss: NodeLoss | undefined;
  #lastRead: { at: number; pods: number; metadata: LiveObject["metadata"] } | undefined;

  /** @param unhealthySince when the workload became unhealthy, or -Infinity to read its Pods without delay */
  constructor(private unhealthySince: number) {}

  /** Reads the Pods if a read is due, and updates `loss`. Returns the ms until the next update is needed. */
  async update(
    workload: LiveObject,
    state: Pick<WorkloadState, "rollout" | "timeoutMs" | "readPods"> & LossContext & { isNewlyDegraded: boolean },
    now: number,
  ): Promise<number> {
    if (state.isNewlyDegraded || this.#untilRead(workload, state, now) <= 0) {
      const pods = await state.readPods();
      const isSame = this.#lastRead?.metadata.generation === workload.metadata.generation;
      this.#lastRead = { at: now, pods: Array.isArray(pods) ? pods.length : 0, metadata: workload.metadata };
      if (Array.isArray(pods)) this.loss = judgeNodeLoss(workload, pods, state);
      else if (this.loss && !isSame) this.loss = { ...this.loss, effect: "Blocked" };
    }
    return Math.max(1, this.#untilRead(workload, state, now));
  }

  /**
   * Returns the ms until the Pods should be read. The first read is delayed, because most workloads are healthy again
   * by then.
   */
  #untilRead(
    { metadata }: LiveObject,
    { rollout, timeoutMs }: Pick<WorkloadState, "rollout" | "timeoutMs">,
    now: number,
  ): number {
    const intervalMs = Math.max(1_000, Math.min(POLL_MS, timeoutMs / 4));
    const last = this.#lastRead;
    if (!last) return this.unhealthySince + intervalMs - now;
    const hasChanged = last.metadata.resourceVersion !== metadata.resourceVersion;
    const pauseMs = last.pods * MS_PER_POD;
    // If the last read found no lost node, read the Pods again only during a rollout or after the workload has changed.
    // Outside a rollout that is enough, because the loss of a node changes the workload's status.
    if (!this.loss) return rollout || hasChanged ? last.at + Math.max(pauseMs, intervalMs) - now : Infinity;
    if (last.metadata.generation !== metadata.generation) return 0;
    return last.at + Math.max(pauseMs, hasChanged ? 0 : rollout ? AWAIT_POLL_MS : POLL_MS) - now;
  }
}
