/**
 * Simulates the loss of a node. To trigger it, set the node's Ready condition to Unknown. The node's Pods then become
 * unready and cannot terminate. The simulator does not evict them, as if they tolerated all taints.
 * @module
 */
import { getField, getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { RESOURCES, type SimContext, type SimController } from "./contract.ts";
import { buildCondition, getControllerRef, getName, getNamespace, getUid } from "./fields.ts";

/** Keeps a deleted Pod of a lost node in place, as if the kubelet had not confirmed the deletion. */
const FINALIZER = "simcluster.convoy.kumodo.io/lost-node";

export const nodes: SimController = {
  resource: RESOURCES.Node,
  async reconcile(node, ctx) {
    const isLost = hasCondition(node, "Unknown");
    if (isLost) ctx.lostNodes.add(getName(node));
    else ctx.lostNodes.delete(getName(node));
    for (const resource of [RESOURCES.Pod, RESOURCES.DaemonSet, RESOURCES.StatefulSet, RESOURCES.Deployment]) {
      for (const object of await ctx.store.list(resource)) ctx.enqueue(resource, getNamespace(object), getName(object));
    }
    return undefined;
  },
};

export function isOnLostNode(pod: JsonObject, ctx: SimContext): boolean {
  return ctx.lostNodes.has(getString(pod, "spec", "nodeName"));
}

/**
 * Marks the Pod of a lost node as not ready, as the node controller does, and blocks its deletion until the node
 * returns. Returns whether the simulated kubelet must skip the Pod.
 */
export async function followNode(pod: JsonObject, ctx: SimContext): Promise<boolean> {
  const isLost = isOnLostNode(pod, ctx);
  const metadata = getObject(pod, "metadata");
  const finalizers = (metadata["finalizers"] ?? []) as string[];
  if (isLost !== finalizers.includes(FINALIZER)) {
    metadata["finalizers"] = isLost ? [...finalizers, FINALIZER] : finalizers.filter((name) => name !== FINALIZER);
    await ctx.store.update(RESOURCES.Pod, pod);
    return true;
  }
  if (isLost && hasCondition(pod, "True")) {
    const status = getObject(pod, "status");
    const unready = buildCondition(status, "Ready", "False", "", "", ctx.now, "lastProbeTime");
    const conditions = getItems(status, "conditions").map((one) => one["type"] === "Ready" ? unready : one);
    await ctx.store.writeStatus(RESOURCES.Pod, pod, { ...status, conditions });
  }
  return isLost;
}

/**
 * Rolls out a workload that has Pods on a lost node. Replaces as many outdated Pods as `maxUnavailable` allows, and
 * returns the numbers of ready and updated Pods. Returns undefined if the workload is not affected by a lost node, or
 * has fully recovered. The caller then derives the status from the simulated delays, as usual.
 */
export async function rollAroundLostPods(
  owner: JsonObject,
  { revision, desired, maxUnavailable }: { revision: string; desired: number; maxUnavailable: number },
  ctx: SimContext,
): Promise<{ ready: number; updated: number } | undefined> {
  const rollout = ctx.rollouts.get(getUid(owner))!;
  if (ctx.lostNodes.size === 0 && !rollout.countsPods) return undefined;
  const all = await ctx.store.list(RESOURCES.Pod, getNamespace(owner));
  const pods = all.filter((pod) => getControllerRef(pod)?.uid === getUid(owner));
  if (!rollout.countsPods && !pods.some((pod) => isOnLostNode(pod, ctx))) return undefined;
  const isUpdated = (pod: JsonObject) => getField(pod, "metadata", "labels", "controller-revision-hash") === revision;
  const ready = pods.filter((pod) => hasCondition(pod, "True") && !isOnLostNode(pod, ctx));
  const spare = Math.max(0, maxUnavailable - (desired - ready.length));
  // A simulated DaemonSet also replaces outdated Pods that are not ready. A simulated StatefulSet does not.
  const unready = owner["kind"] === "DaemonSet" ? pods.filter((pod) => !ready.includes(pod)) : [];
  const replaced = [
    ...unready.filter((pod) => !isUpdated(pod)),
    ...ready.filter((pod) => !isUpdated(pod)).slice(0, spare),
  ];
  for (const pod of replaced) await ctx.store.remove(RESOURCES.Pod, getNamespace(pod), getName(pod));
  const updated = pods.filter(isUpdated).length;
  rollout.countsPods = ready.length < desired || updated < desired;
  return { ready: ready.filter((pod) => !replaced.includes(pod)).length, updated };
}

function hasCondition(object: JsonObject, ready: string): boolean {
  return getItems(object, "status", "conditions").some(({ type, status }) => type === "Ready" && status === ready);
}
