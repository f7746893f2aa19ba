/** Simulates the Deployment controller: writes the status and optionally manages ReplicaSets. @module */
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { RESOURCES, type Rollout, type SimContext, type SimController } from "./contract.ts";
import {
  buildCondition,
  childMeta,
  countReady,
  getControllerRef,
  getGeneration,
  getName,
  getNamespace,
  getNumber,
  getUid,
  timeUntilRolloutEnds,
  trackRollout,
} from "./fields.ts";

/** Deployments become available `delays.ready` after a change of their template. */
export const deployments: SimController = {
  resource: RESOURCES.Deployment,
  async reconcile(object, ctx) {
    const spec = getObject(object, "spec");
    const status = getObject(object, "status");
    const replicas = getNumber(spec, "replicas", 1);
    if (spec["paused"] === true) {
      await ctx.store.writeStatus(RESOURCES.Deployment, object, pausedStatus(object, ctx.now));
      return undefined;
    }
    const settled = getNumber(status, "observedGeneration") === getGeneration(object) &&
      getNumber(status, "availableReplicas") === replicas && getNumber(status, "updatedReplicas") === replicas;
    const rollout = trackRollout(object, getObject(spec, "template"), replicas, settled, ctx);
    await ctx.store.writeStatus(RESOURCES.Deployment, object, deploymentStatus(object, rollout, ctx.now));
    if (ctx.children) await syncReplicaSets(object, rollout, ctx);
    return timeUntilRolloutEnds(rollout, ctx.now);
  },
};

function pausedStatus(object: JsonObject, now: number): JsonObject {
  const before = getObject(object, "status");
  const others = getItems(before, "conditions").filter((c) => c["type"] !== "Progressing");
  const message = "Deployment is paused";
  return {
    ...before,
    observedGeneration: getGeneration(object),
    conditions: [
      ...others,
      buildCondition(before, "Progressing", "Unknown", "DeploymentPaused", message, now, "lastUpdateTime"),
    ],
  };
}

/** Computes the status that the Kubernetes Deployment controller would report. */
function deploymentStatus(object: JsonObject, rollout: Rollout, now: number): JsonObject {
  const before = getObject(object, "status");
  const replicas = rollout.replicas;
  const set = `ReplicaSet "${getName(object)}-${rollout.hash}"`;
  const ready = !rollout.crash && now >= rollout.readyAt;
  // The old pods keep serving during an update.
  const old = !ready && !rollout.allPodsCrash && rollout.stableHash !== "" && rollout.stableHash !== rollout.hash;
  const scaling = !ready && !rollout.crash && rollout.stableHash === rollout.hash;
  const available = ready
    ? countReady(rollout)
    : old
    ? replicas
    : scaling
    ? Math.min(getNumber(before, "availableReplicas"), replicas)
    : 0;
  const isAvailable = available >= replicas && (ready || old || replicas === 0);
  const updated = old ? Math.min(1, replicas) : replicas;
  const status: JsonObject = { observedGeneration: getGeneration(object) };
  const setIfPositive = (field: string, value: number) => {
    if (value > 0) status[field] = value;
  };
  setIfPositive("replicas", replicas + (old ? 1 : 0));
  setIfPositive("updatedReplicas", updated);
  setIfPositive("readyReplicas", available);
  setIfPositive("availableReplicas", available);
  setIfPositive("unavailableReplicas", old ? 1 : replicas - available);
  const build = (type: string, value: "True" | "False", reason: string, message: string) =>
    buildCondition(before, type, value, reason, message, now, "lastUpdateTime");
  status["conditions"] = [
    isAvailable
      ? build("Available", "True", "MinimumReplicasAvailable", "Deployment has minimum availability.")
      : build("Available", "False", "MinimumReplicasUnavailable", "Deployment does not have minimum availability."),
    rollout.complete
      ? build("Progressing", "True", "NewReplicaSetAvailable", `${set} has successfully progressed.`)
      : rollout.crash && now >= rollout.deadlineAt
      ? build("Progressing", "False", "ProgressDeadlineExceeded", `${set} has timed out progressing.`)
      : build("Progressing", "True", "ReplicaSetUpdated", `${set} is progressing.`),
  ];
  if (before["collisionCount"] !== undefined) status["collisionCount"] = before["collisionCount"];
  return status;
}

async function syncReplicaSets(object: JsonObject, rollout: Rollout, ctx: SimContext): Promise<void> {
  const spec = getObject(object, "spec");
  const template = structuredClone(getObject(spec, "template"));
  const currentName = `${getName(object)}-${rollout.hash}`;
  const all = await ctx.store.list(RESOURCES.ReplicaSet, getNamespace(object));
  const owned = all.filter((s) => getControllerRef(s)?.uid === getUid(object));
  const current = owned.find((s) => getName(s) === currentName);
  if (!current) {
    const labels = { ...getObject(template, "metadata", "labels"), "pod-template-hash": rollout.hash };
    template["metadata"] = { ...getObject(template, "metadata"), labels };
    const match = { ...getObject(spec, "selector", "matchLabels"), "pod-template-hash": rollout.hash };
    await ctx.store.create(RESOURCES.ReplicaSet, {
      apiVersion: "apps/v1",
      kind: "ReplicaSet",
      metadata: childMeta(object, currentName, labels),
      spec: { replicas: rollout.replicas, selector: { ...getObject(spec, "selector"), matchLabels: match }, template },
    });
  } else if (getNumber(getObject(current, "spec"), "replicas") !== rollout.replicas) {
    getObject(current, "spec")["replicas"] = rollout.replicas;
    await ctx.store.update(RESOURCES.ReplicaSet, current);
  }
  if (!rollout.complete) return;
  const old = owned.filter((s) => getName(s) !== currentName);
  const limit = getNumber(spec, "revisionHistoryLimit", 10);
  const createdAt = (set: JsonObject) => getString(set, "metadata", "creationTimestamp");
  old.sort((a, b) => createdAt(a) < createdAt(b) ? -1 : 1);
  for (const [i, set] of old.entries()) {
    if (i < old.length - limit) await ctx.store.remove(RESOURCES.ReplicaSet, getNamespace(set), getName(set));
    else if (getNumber(getObject(set, "spec"), "replicas") !== 0) {
      getObject(set, "spec")["replicas"] = 0;
      await ctx.store.update(RESOURCES.ReplicaSet, set);
    }
  }
}
