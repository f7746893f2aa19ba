/**
 * Finds the Pods whose node has stopped reporting, and the pending Pods that may be blocked by that node, for example
 * because their volume is still attached to it.
 * @module
 */
import { LRUCache } from "lru-cache";
import { builtinResource } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { matchCondition } from "../../../shared/cluster/health/mod.ts";
import { type Target, unconfined } from "../../../shared/cluster/target/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { PodSample } from "../../live/mod.ts";

const NODES = builtinResource("", "nodes", "Node", false);
/** Convoy reads a Pod's Node if the Pod has been unready for this long, or is this far past its deletion deadline. */
const SUSPECT_MS = 15_000;
/**
 * A running kubelet reports a new or deleted Pod within this time. If Convoy cannot read the Node, it treats a longer
 * silence as the loss of that node.
 */
const SILENT_MS = 60_000;
const NODE_TTL_MS = 15_000;
/**
 * The maximum number of Nodes that one check of a workload reads. This limits the requests if Pods fail on every node.
 */
const MAX_NODES = 20;

/** Caches for each cluster whether a node is lost, by node name. `isLost` is undefined if the Node cannot be read. */
const lookups = new WeakMap<Target, LRUCache<string, { at: number; isLost: Promise<boolean | undefined> }>>();

/**
 * Returns a copy of `pods` in which each Pod on a lost node has `isLost` and the state `Disrupted`. If there is such a
 * Pod, all Pods that are unscheduled or wait for a volume become `Disrupted` too, because the lost node may block them.
 * @param now the time on the cluster's clock
 */
export async function markLostPods(target: Target, pods: readonly PodSample[], now: number): Promise<PodSample[]> {
  const suspects = pods.filter(({ node, isLost, state, deletedAt, unreadyAt }) =>
    node && !isLost && state !== "Ready" && now - (deletedAt || unreadyAt) >= SUSPECT_MS
  );
  const names = [...new Set(suspects.map(({ node }) => node!))].slice(0, MAX_NODES);
  const nodes = new Map(await mapLimit(names, async (name) => [name, await isNodeLost(target, name, now)] as const));
  const isSilent = ({ isUnreported, createdAt, deletedAt }: PodSample): boolean =>
    deletedAt ? now - deletedAt >= SILENT_MS : isUnreported && now - createdAt >= SILENT_MS;
  const lost = new Set(suspects.filter((pod) => nodes.get(pod.node!) ?? isSilent(pod)));
  if (lost.size === 0 && !pods.some(({ isLost }) => isLost)) return [...pods];
  return pods.map((pod) =>
    lost.has(pod) || pod.mayAwaitNode ? { ...pod, state: "Disrupted", isLost: pod.isLost || lost.has(pod) } : pod
  );
}

/**
 * Whether the node has stopped reporting (`Ready=Unknown`), or undefined if the Node cannot be read.
 *
 * A node with `Ready=False` still reports, so it is not lost. The rollout itself may have broken that node, for example
 * by updating its network plugin.
 */
function isNodeLost(target: Target, name: string, now: number): Promise<boolean | undefined> {
  const shared = unconfined(target);
  const cache = lookups.getOrInsertComputed(shared, () => new LRUCache({ max: 200 }));
  const cached = cache.get(name);
  if (cached && Math.abs(now - cached.at) < NODE_TTL_MS) return cached.isLost;
  const isLost = shared.client.get<Unstructured & JsonObject>(NODES, { name }).then(
    (node) => matchCondition(node, "Ready", "Unknown") !== undefined,
    (error) => {
      if (error instanceof StatusError) return undefined;
      cache.delete(name);
      throw error;
    },
  );
  cache.set(name, { at: now, isLost });
  return isLost;
}
