/**
 * Health rules for Deployment, ReplicaSet, ReplicationController, StatefulSet and DaemonSet. Their controllers always
 * set `status.observedGeneration`, so a status without it is stale. Omitted status counts are zero.
 * @module
 */
import { getField, getNumber, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { formatCount } from "../../base/format/mod.ts";
import {
  checkStaleStatus,
  degradeAfterTimeout,
  degraded,
  formatCondition,
  getCondition,
  healthy,
  matchCondition,
  progressing,
  suspended,
  wasHealthy,
} from "./helpers.ts";
import type { Assessment, HealthContext } from "./types.ts";

/** A Deployment is Healthy once all replicas are updated and available and no old replicas remain. */
export function assessDeployment(object: JsonObject, ctx: HealthContext): Assessment {
  const stale = checkStaleStatus(object, true);
  if (stale) return stale;
  const rollout = getCondition(object, "Progressing");
  if (rollout?.status === "False" && rollout.reason === "ProgressDeadlineExceeded") {
    return degraded(formatCondition(rollout));
  }

  const desired = getNumber(object, "spec", "replicas") ?? 1;
  const total = getNumber(object, "status", "replicas") ?? 0;
  const updated = getNumber(object, "status", "updatedReplicas") ?? 0;
  const available = getNumber(object, "status", "availableReplicas") ?? 0;
  const failure = matchCondition(object, "ReplicaFailure", "True");
  const failureDetail = failure ? `; ${formatCondition(failure)}` : "";
  const availability = getCondition(object, "Available");
  const unavailableSince = availability?.status === "False" ? availability.since : undefined;
  const deadline = (getNumber(object, "spec", "progressDeadlineSeconds") ?? 600) * 1000;
  if (getField(object, "spec", "paused") === true) {
    // Pausing stops updates, but not the Pods. Only a Deployment that was created paused has none.
    const expected = Math.max(desired, total);
    if (desired === 0 || available >= expected || total === 0 && !failure) return suspended("paused");
    const message = `paused, ${available} of ${expected} available${failureDetail}`;
    return available === 0 ? degraded(message) : degradeAfterTimeout(message, unavailableSince, ctx, deadline);
  }
  if (updated < desired) return progressing(`${updated} of ${desired} updated${failureDetail}`);
  if (total > updated) return progressing(`${formatCount(total - updated, "old replica")} pending termination`);
  if (updated > desired) return progressing(`${formatCount(updated - desired, "replica")} pending termination`);
  if (available < desired) {
    const message = `${available} of ${desired} available${failureDetail}`;
    // Without a cached healthy generation, use the conditions to determine whether the rollout had completed.
    const wasAvailable = ctx.healthyGeneration === undefined
      ? rollout?.reason === "NewReplicaSetAvailable" && availability?.status === "False"
      : wasHealthy(object, ctx);
    if (available === 0 && wasAvailable) return degraded(message);
    return degradeAfterTimeout(message, unavailableSince, ctx, deadline);
  }
  const unavailable = matchCondition(object, "Available", "False");
  if (unavailable) return progressing(formatCondition(unavailable));
  return healthy(desired === 0 ? "scaled to zero" : `${available} of ${desired} available`);
}

/** A ReplicaSet or ReplicationController is Healthy once it has exactly the desired replicas and all are available. */
export function assessReplicaSet(object: JsonObject, ctx: HealthContext): Assessment {
  const stale = checkStaleStatus(object, true);
  if (stale) return stale;
  const desired = getNumber(object, "spec", "replicas") ?? 1;
  const total = getNumber(object, "status", "replicas") ?? 0;
  const available = getNumber(object, "status", "availableReplicas") ?? 0;
  const failure = matchCondition(object, "ReplicaFailure", "True");
  if (failure) {
    return degradeAfterTimeout(`${total} of ${desired} created; ${formatCondition(failure)}`, failure.since, ctx);
  }
  if (total < desired) return progressing(`${total} of ${desired} created`);
  if (total > desired) return progressing(`${formatCount(total - desired, "replica")} pending termination`);
  if (available < desired) {
    const message = `${available} of ${desired} available`;
    return available === 0 && wasHealthy(object, ctx) ? degraded(message) : progressing(message);
  }
  return healthy(desired === 0 ? "scaled to zero" : `${available} of ${desired} available`);
}

/**
 * A StatefulSet is Healthy once all replicas are ready and updated. Pods that the controller does not update
 * automatically (with OnDelete, or below the partition) may stay outdated.
 */
export function assessStatefulSet(object: JsonObject, ctx: HealthContext): Assessment {
  const stale = checkStaleStatus(object, true);
  if (stale) return stale;
  const desired = getNumber(object, "spec", "replicas") ?? 1;
  const total = getNumber(object, "status", "replicas") ?? 0;
  const updated = getNumber(object, "status", "updatedReplicas") ?? 0;
  const ready = getNumber(object, "status", "readyReplicas") ?? 0;
  const availability = (getNumber(object, "spec", "minReadySeconds") ?? 0) > 0
    ? getNumber(object, "status", "availableReplicas") ?? 0
    : ready;
  if (total < desired) return progressing(`${total} of ${desired} created`);
  if (total > desired) return progressing(`${formatCount(total - desired, "replica")} pending termination`);
  if (availability < desired) {
    const message = `${availability} of ${desired} ready`;
    return availability === 0 && wasHealthy(object, ctx) ? degraded(message) : progressing(message);
  }
  const current = getString(object, "status", "currentRevision");
  const next = getString(object, "status", "updateRevision");
  // After a revert both revisions are the same again, while some Pods still run the reverted one.
  const rolling = next !== "" && (next !== current || updated < desired);
  if (getString(object, "spec", "updateStrategy", "type") === "OnDelete") {
    return healthy(
      rolling || updated < desired
        ? `${updated} of ${desired} updated (OnDelete)`
        : `${availability} of ${desired} ready`,
    );
  }
  const partition = getNumber(object, "spec", "updateStrategy", "rollingUpdate", "partition") ?? 0;
  if (partition > 0) {
    const expectedUpdates = Math.max(0, desired - partition);
    if (rolling && updated < expectedUpdates) {
      return progressing(`${updated} of ${expectedUpdates} updated (partition ${partition})`);
    }
    return healthy(
      rolling ? `${updated} of ${desired} updated (partition ${partition})` : `${availability} of ${desired} ready`,
    );
  }
  if (rolling) return progressing(`${updated} of ${desired} updated`);
  return healthy(desired === 0 ? "scaled to zero" : `${availability} of ${desired} ready`);
}

/** A DaemonSet is Healthy once its Pods are available on all eligible nodes and, unless it uses OnDelete, updated. */
export function assessDaemonSet(object: JsonObject, ctx: HealthContext): Assessment {
  const stale = checkStaleStatus(object, true);
  if (stale) return stale;
  const desired = getNumber(object, "status", "desiredNumberScheduled");
  if (desired === undefined) return progressing("waiting for the DaemonSet controller to count the eligible nodes");
  const scheduled = getNumber(object, "status", "currentNumberScheduled") ?? 0;
  const updated = getNumber(object, "status", "updatedNumberScheduled") ?? 0;
  const available = getNumber(object, "status", "numberAvailable") ?? 0;
  const ready = getNumber(object, "status", "numberReady") ?? 0;
  const onDelete = getString(object, "spec", "updateStrategy", "type") === "OnDelete";
  if (scheduled < desired) return progressing(`${scheduled} of ${desired} scheduled`);
  if (updated < desired && !onDelete) return progressing(`${updated} of ${desired} updated`);
  const availability = Math.min(available, ready);
  if (availability < desired) {
    const message = `${availability} of ${desired} available`;
    return availability === 0 && wasHealthy(object, ctx) ? degraded(message) : progressing(message);
  }
  if (onDelete && updated < desired) return healthy(`${updated} of ${desired} updated (OnDelete)`);
  return healthy(desired === 0 ? "no eligible nodes" : `${available} of ${desired} available`);
}
