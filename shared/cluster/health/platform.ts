/** Health rules for the kinds that configure or extend a cluster. @module */
import { getItems, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import {
  degradeAfterTimeout,
  degraded,
  formatCondition,
  getCondition,
  healthy,
  type LiveCondition,
  matchCondition,
  progressing,
  suspended,
} from "./helpers.ts";
import { type Assessment, HEALTH_ANNOTATION, type HealthContext } from "./types.ts";

export function assessNamespace(object: JsonObject): Assessment {
  return getString(object, "status", "phase") === "Terminating" ? progressing("being deleted") : healthy();
}

export function assessCustomResourceDefinition(object: JsonObject): Assessment {
  const rejected = matchCondition(object, "NamesAccepted", "False") ??
    matchCondition(object, "NonStructuralSchema", "True");
  if (rejected) return degraded(formatCondition(rejected));
  const established = getCondition(object, "Established");
  if (established?.status === "True") return healthy("established");
  if (established?.status === "False" && established.reason !== "Installing") {
    return degraded(formatCondition(established));
  }
  return progressing("not established yet");
}

export function assessApiService(object: JsonObject, ctx: HealthContext): Assessment {
  const available = getCondition(object, "Available");
  if (available?.status === "True") return healthy();
  return available
    ? degradeAfterTimeout(formatCondition(available), available.since, ctx)
    : progressing("not available yet");
}

/**
 * A HorizontalPodAutoscaler is Degraded only if a failure persists, because metrics for new Pods take time to appear.
 * It is Suspended while its workload has zero replicas, except under KEDA, which scales up from zero itself.
 */
export function assessHorizontalPodAutoscaler(object: JsonObject, ctx: HealthContext): Assessment {
  // autoscaling/v1 has its conditions in an annotation.
  const annotation = getString(object, "metadata", "annotations", "autoscaling.alpha.kubernetes.io/conditions");
  const source = annotation ? { status: { conditions: JSON.parse(annotation) } } : object;
  for (const type of ["AbleToScale", "ScalingActive"]) {
    const c = matchCondition(source, type, "False");
    if (!c) continue;
    if (c.reason !== "ScalingDisabled") return degradeAfterTimeout(describeScalingFailure(c), c.since, ctx);
    if (getItems(object, "metadata", "ownerReferences").some((owner) => owner.kind === "ScaledObject")) break;
    const target = ["kind", "name"].map((field) => getString(object, "spec", "scaleTargetRef", field)).join(" ").trim();
    return suspended(
      `autoscaling is disabled because ${target || "the workload"} has 0 replicas. ` +
        "Scale it up, or resume the Release if it is suspended",
    );
  }
  return healthy();
}

/** Puts the fix before the controller's message, which can be long enough to be truncated. */
function describeScalingFailure(c: LiveCondition): string {
  if (!/^FailedGet\w+Metric$/.test(c.reason)) return formatCondition(c);
  const fix = c.reason.endsWith("ResourceMetric")
    ? "check that metrics-server runs and that the containers have resource requests"
    : "check that a metrics adapter serves the metric";
  return `no metrics: ${fix}, or annotate the autoscaler with ${HEALTH_ANNOTATION}: Ignore. ${formatCondition(c)}`;
}

/** A PodDisruptionBudget is Healthy unless its sync fails, even if it allows no disruptions. */
export function assessPodDisruptionBudget(object: JsonObject, ctx: HealthContext): Assessment {
  const c = matchCondition(object, "DisruptionAllowed", "False");
  return c?.reason === "SyncFailed" ? degradeAfterTimeout(formatCondition(c), c.since, ctx) : healthy();
}

export function assessNode(object: JsonObject, ctx: HealthContext): Assessment {
  const ready = getCondition(object, "Ready");
  if (!ready) return progressing("waiting for the kubelet to report a status");
  return ready.status === "True" ? healthy("ready") : degradeAfterTimeout(formatCondition(ready), ready.since, ctx);
}

export function assessCertificateSigningRequest(object: JsonObject): Assessment {
  const rejected = matchCondition(object, "Denied", "True") ?? matchCondition(object, "Failed", "True");
  if (rejected) return degraded(formatCondition(rejected));
  if (getString(object, "status", "certificate")) return healthy("issued");
  return progressing(matchCondition(object, "Approved", "True") ? "waiting for the signer" : "waiting for approval");
}

/** The API server ignores a FlowSchema whose priority level does not exist. */
export function assessFlowSchema(object: JsonObject, ctx: HealthContext): Assessment {
  const dangling = matchCondition(object, "Dangling", "True");
  return dangling ? degradeAfterTimeout(formatCondition(dangling), dangling.since, ctx) : healthy();
}

/** The remaining kinds are configuration, and only a few, such as ServiceCIDR, have a Ready condition. */
export function assessOtherBuiltIn(object: JsonObject): Assessment {
  const unready = matchCondition(object, "Ready", "False");
  return unready ? progressing(formatCondition(unready)) : healthy();
}
