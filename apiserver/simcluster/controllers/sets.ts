/** Simulated controllers for StatefulSets, DaemonSets, ReplicaSets and ReplicationControllers. @module */
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { RESOURCES, type Rollout, type SimContext, type SimController } from "./contract.ts";
import {
  countReady,
  getControllerRef,
  getGeneration,
  getName,
  getNamespace,
  getNumber,
  getUid,
  hashSuffix,
  timeUntilRolloutEnds,
  trackRollout,
} from "./fields.ts";
import { rollAroundLostPods } from "./nodes.ts";
import { podNames, syncPods } from "./pods.ts";

/** Reports whether the status describes the current generation with all replicas ready. */
function isSettled(object: JsonObject, replicas: number, readyField: string): boolean {
  const status = getObject(object, "status");
  return getNumber(status, "observedGeneration") === getGeneration(object) &&
    getNumber(status, readyField) === replicas;
}

/**
 * Counts the pods that still serve during an update. Pods are replaced one at a time, and a broken pod stops the
 * rollout.
 */
function countServingPods(rollout: Rollout, replicas: number, ready: number): number {
  if (rollout.allPodsCrash || rollout.stableHash === "") return 0;
  if (!rollout.crash) return Math.min(ready, replicas);
  return rollout.stableHash === rollout.hash ? 0 : Math.max(0, replicas - 1);
}

/** Simulates StatefulSets, including revisions, the `OnDelete` strategy, partitions and per-replica claims. */
export const statefulSets: SimController = {
  resource: RESOURCES.StatefulSet,
  async reconcile(object, ctx) {
    const spec = getObject(object, "spec");
    const before = getObject(object, "status");
    const replicas = getNumber(spec, "replicas", 1);
    const template = getObject(spec, "template");
    const rollout = trackRollout(object, template, replicas, isSettled(object, replicas, "readyReplicas"), ctx);
    const ready = !rollout.crash && ctx.now >= rollout.readyAt;
    const update = `${getName(object)}-${hashSuffix(template)}`;
    const previous = getString(before, "currentRevision") || update;
    const isNew = previous === update;
    const strategy = getObject(spec, "updateStrategy");
    const isOnDelete = getString(strategy, "type") === "OnDelete";
    const partition = Math.min(replicas, getNumber(getObject(strategy, "rollingUpdate"), "partition"));
    // Pods below the partition, and all pods of OnDelete, stay at the old revision.
    const toUpdate = isNew ? replicas : isOnDelete ? 0 : replicas - partition;
    const counted = await rollAroundLostPods(object, { revision: update, desired: replicas, maxUnavailable: 1 }, ctx);
    const updated = counted?.updated ?? (ready || isNew ? toUpdate : 0);
    const done = ready && updated === replicas;
    const ordinals = Math.min(getNumber(before, "readyReplicas"), replicas);
    const readyReplicas = counted?.ready ??
      (ready ? countReady(rollout) : countServingPods(rollout, replicas, ordinals));
    const current = done ? update : previous;
    const status: JsonObject = {
      observedGeneration: getGeneration(object),
      replicas,
      ...(readyReplicas > 0 ? { readyReplicas } : {}),
      availableReplicas: readyReplicas,
      ...(done || isNew
        ? { currentReplicas: replicas }
        : replicas - updated > 0
        ? { currentReplicas: replicas - updated }
        : {}),
      ...(updated > 0 ? { updatedReplicas: updated } : {}),
      currentRevision: current,
      updateRevision: update,
      collisionCount: 0,
    };
    await ctx.store.writeStatus(RESOURCES.StatefulSet, object, status);
    if (ctx.children && !counted && !rollout.crash && !isOnDelete) {
      await removeOutdatedPods(object, update, ctx, partition);
    }
    if (ctx.children) await syncOrdinals(object, template, replicas, update, ctx);
    return timeUntilRolloutEnds({ ...rollout, deadlineAt: 0 }, ctx.now);
  },
};

/** Deletes the pods of other revisions, except those with an ordinal below the partition. */
async function removeOutdatedPods(owner: JsonObject, revision: string, ctx: SimContext, partition = 0): Promise<void> {
  for (const pod of await ctx.store.list(RESOURCES.Pod, getNamespace(owner))) {
    const labels = getObject(pod, "metadata", "labels");
    const isOutdated = getControllerRef(pod)?.uid === getUid(owner) &&
      (labels["controller-revision-hash"] ?? revision) !== revision;
    if (isOutdated && Number(labels["apps.kubernetes.io/pod-index"] ?? 0) >= partition) {
      await ctx.store.remove(RESOURCES.Pod, getNamespace(pod), getName(pod));
    }
  }
}

async function syncOrdinals(
  object: JsonObject,
  template: JsonObject,
  replicas: number,
  revision: string,
  ctx: SimContext,
): Promise<void> {
  const spec = getObject(object, "spec");
  const names = Array.from({ length: replicas }, (_, i) => `${getName(object)}-${i}`);
  const claims = getItems(spec, "volumeClaimTemplates");
  for (const claim of claims) {
    const claimName = getName(claim);
    for (const name of names) {
      await ctx.store.create(RESOURCES.PersistentVolumeClaim, {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        // The claims have no owner reference, so they outlive the StatefulSet as they do by default in Kubernetes.
        metadata: {
          name: `${claimName}-${name}`,
          namespace: getNamespace(object),
          labels: { ...getObject(spec, "selector", "matchLabels"), ...getObject(claim, "metadata", "labels") },
        },
        spec: structuredClone(getObject(claim, "spec")),
      });
    }
  }
  await syncPods(object, template, names, ctx, (pod, name) => {
    const labels = getObject(pod, "metadata", "labels");
    labels["controller-revision-hash"] = revision;
    labels["statefulset.kubernetes.io/pod-name"] = name;
    labels["apps.kubernetes.io/pod-index"] = name.slice(name.lastIndexOf("-") + 1);
    const volumes = getItems(pod, "spec", "volumes");
    for (const claim of claims) {
      volumes.push({ name: getName(claim), persistentVolumeClaim: { claimName: `${getName(claim)}-${name}` } });
    }
    if (volumes.length > 0) getObject(pod, "spec")["volumes"] = volumes;
  });
}

/** Runs one pod of a DaemonSet on each node that matches its node selector. */
export const daemonSets: SimController = {
  resource: RESOURCES.DaemonSet,
  async reconcile(object, ctx) {
    const spec = getObject(object, "spec");
    const template = getObject(spec, "template");
    const selector = getObject(template, "spec", "nodeSelector");
    const nodes = (await ctx.store.list(RESOURCES.Node)).filter((node) => {
      const labels = getObject(node, "metadata", "labels");
      return Object.entries(selector).every(([k, v]) => labels[k] === v);
    });
    const desired = nodes.length;
    const rollout = trackRollout(object, template, desired, isSettled(object, desired, "numberReady"), ctx);
    const ready = !rollout.crash && ctx.now >= rollout.readyAt;
    const maxUnavailable = getNumber(getObject(spec, "updateStrategy", "rollingUpdate"), "maxUnavailable", 1);
    const counted = await rollAroundLostPods(object, { revision: rollout.hash, desired, maxUnavailable }, ctx);
    const updated = counted?.updated ?? (ready || rollout.stableHash === "" ? desired : undefined);
    const available = counted?.ready ??
      (ready
        ? countReady(rollout)
        : countServingPods(rollout, desired, getNumber(getObject(object, "status"), "numberReady")));
    await ctx.store.writeStatus(RESOURCES.DaemonSet, object, {
      currentNumberScheduled: desired,
      numberMisscheduled: 0,
      desiredNumberScheduled: desired,
      numberReady: available,
      observedGeneration: getGeneration(object),
      ...(updated === undefined ? {} : { updatedNumberScheduled: updated }),
      ...(available > 0 ? { numberAvailable: available } : {}),
      ...(desired - available > 0 ? { numberUnavailable: desired - available } : {}),
    });
    if (ctx.children) {
      const names = nodes.map((n) => `${getName(object)}-${hashSuffix([getUid(object), getName(n)], 5)}`);
      const isOnDelete = getString(spec, "updateStrategy", "type") === "OnDelete";
      if (!counted && !rollout.crash && !isOnDelete) await removeOutdatedPods(object, rollout.hash, ctx);
      await syncPods(object, template, names, ctx, (pod, name) => {
        getObject(pod, "metadata", "labels")["controller-revision-hash"] = rollout.hash;
        getObject(pod, "spec")["nodeName"] = getName(nodes[names.indexOf(name)]!);
      });
    }
    return timeUntilRolloutEnds({ ...rollout, deadlineAt: 0 }, ctx.now);
  },
};

function createReplicaController(resource: SimController["resource"]): SimController {
  return {
    resource,
    async reconcile(object, ctx) {
      const spec = getObject(object, "spec");
      const replicas = getNumber(spec, "replicas", 1);
      const template = getObject(spec, "template");
      const rollout = trackRollout(object, template, replicas, isSettled(object, replicas, "readyReplicas"), ctx);
      const owner = getControllerRef(object);
      const crash = rollout.crash ||
        (owner !== undefined && ctx.faults.crashes(owner.kind, getNamespace(object), owner.name));
      const ready = !crash && ctx.now >= rollout.readyAt ? countReady(rollout) : 0;
      await ctx.store.writeStatus(resource, object, {
        replicas,
        ...(replicas > 0 ? { fullyLabeledReplicas: replicas } : {}),
        ...(ready > 0 ? { readyReplicas: ready, availableReplicas: ready } : {}),
        observedGeneration: getGeneration(object),
      });
      if (ctx.children) await syncPods(object, template, podNames(object, replicas), ctx);
      return timeUntilRolloutEnds({ ...rollout, deadlineAt: 0 }, ctx.now);
    },
  };
}

export const replicaSets: SimController = createReplicaController(RESOURCES.ReplicaSet);
export const replicationControllers: SimController = createReplicaController(RESOURCES.ReplicationController);
