/** Health rules for PersistentVolumeClaim, PersistentVolume, VolumeAttachment, Service and Ingress. @module */
import { getField, getItems, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { degradeAfterTimeout, degraded, describeCondition, healthy, matchCondition, progressing } from "./helpers.ts";
import type { Assessment, HealthContext } from "./types.ts";

/** The scheduler sets this annotation on a claim when it schedules a Pod that uses it, which starts provisioning. */
const SELECTED_NODE = "volume.kubernetes.io/selected-node";

/** A PersistentVolumeClaim is Healthy if it is bound, or if its StorageClass waits for the first consumer. */
export function assessPersistentVolumeClaim(object: JsonObject, ctx: HealthContext): Assessment {
  const phase = getString(object, "status", "phase");
  if (phase === "Bound") {
    const error = ["ControllerResizeError", "NodeResizeError", "ModifyVolumeError"].map((type) =>
      matchCondition(object, type, "True")
    ).find(Boolean);
    return error ? degradeAfterTimeout(describeCondition(error), error.since, ctx) : healthy();
  }
  if (phase === "Lost") return degraded("the bound volume was lost");
  const name = getField(object, "spec", "storageClassName");
  const dynamic = name !== "" && !getString(object, "spec", "volumeName");
  if (dynamic && !getString(object, "metadata", "annotations", SELECTED_NODE)) {
    const info = ctx.storageClass?.(typeof name === "string" ? name : undefined);
    if (info?.volumeBindingMode === "WaitForFirstConsumer") return healthy("waiting for the first consumer");
  }
  return progressing("waiting for a volume");
}

export function assessPersistentVolume(object: JsonObject): Assessment {
  const phase = getString(object, "status", "phase");
  if (phase === "Failed") {
    return degraded(getString(object, "status", "message") || getString(object, "status", "reason") || "failed");
  }
  return phase === "" || phase === "Pending" ? progressing("not available yet") : healthy(phase.toLowerCase());
}

export function assessVolumeAttachment(object: JsonObject): Assessment {
  if (getField(object, "status", "attached") === true) return healthy("attached");
  const error = getString(object, "status", "attachError", "message");
  return error ? degraded(error) : progressing("not attached yet");
}

export function assessService(object: JsonObject): Assessment {
  if (getString(object, "spec", "type") !== "LoadBalancer") return healthy();
  const address = getAddresses(object)[0];
  return address ? healthy(address) : progressing("waiting for a load balancer address");
}

/** An Ingress is always Healthy, because many ingress controllers never publish an address. */
export function assessIngress(object: JsonObject): Assessment {
  return healthy(getAddresses(object)[0] ?? "no address published");
}

function getAddresses(object: JsonObject): string[] {
  return getItems(object, "status", "loadBalancer", "ingress")
    .map((i) => getString(i, "ip") || getString(i, "hostname"))
    .filter(Boolean);
}
