/** Reads which Pods a workload wants, and lists the ones that it has. @module */
import { hash } from "node:crypto";
import { isManualManager } from "../../shared/api/state/mod.ts";
import { canonicalJson, isObject, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getField, getItems, getNumber, getString } from "../../shared/base/json_fields/mod.ts";
import { formatPodSelector, PODS } from "../../shared/cluster/health/mod.ts";
import type { KubeClient, KubeList, Unstructured } from "../../shared/kube/client/mod.ts";
import { type PodSample, samplePod } from "./pod_sample.ts";

const PAGE_SIZE = 500;
const RESTART_ANNOTATIONS = ["kubectl.kubernetes.io/restartedAt", "convoy.kumodo.io/restart"];

/** A live object whose fields can be read as JSON. */
export type LiveObject = Unstructured & JsonObject;

export interface WantedPods {
  template: string;
  instance: string;
  replicas: number;
}

/** Returns undefined for a Pod that runs to completion, and for a workload without a template of its own. */
export function readWantedPods(workload: LiveObject): WantedPods | undefined {
  const { uid = "" } = workload.metadata;
  if (workload.kind === "Pod") {
    if ((getString(workload, "spec", "restartPolicy") || "Always") !== "Always") return undefined;
    // The cluster adds to a Pod's spec. A change of anything but an image needs a new Pod.
    const images = getItems(workload, "spec", "containers").map((container) => getString(container, "image"));
    return { template: digestSpec(images), instance: digestSpec(uid), replicas: 1 };
  }
  const template = getField(workload, "spec", "template");
  if (!isObject(template)) return undefined;
  const found = getField(template, "metadata", "annotations");
  const annotations = Object.entries(isObject(found) ? found : {}).filter(([key]) =>
    !RESTART_ANNOTATIONS.includes(key)
  );
  return {
    template: digestSpec([
      template.spec ?? {},
      getField(template, "metadata", "labels") ?? {},
      Object.fromEntries(annotations),
    ]),
    instance: digestSpec([uid, ...RESTART_ANNOTATIONS.map((key) => getString(found, key))]),
    replicas: countWanted(workload),
  };
}

/**
 * Whether `managedFields` shows that an autoscaler has set the replica count. Most autoscalers write to the `scale`
 * subresource. This function recognizes the others by "scaler" in the name of their field manager.
 */
export function isAutoscaled({ metadata }: LiveObject): boolean {
  return (metadata.managedFields ?? []).some(({ manager = "", subresource, fieldsV1 }) =>
    (subresource === "scale" ? !isManualManager(manager) : /scaler/i.test(manager)) &&
    getField(fieldsV1, "f:spec", "f:replicas") !== undefined
  );
}

function countWanted(workload: LiveObject): number {
  if (workload.kind === "DaemonSet") return getNumber(workload, "status", "desiredNumberScheduled") ?? 0;
  if (getField(workload, "spec", "paused") === true && !getNumber(workload, "status", "replicas")) return 0;
  return getNumber(workload, "spec", "replicas") ?? 1;
}

export function digestSpec(value: JsonValue): string {
  return hash("sha256", canonicalJson(value)).slice(0, 8);
}

/** Samples the workload's Pods with a consistent list. A bare Pod needs no request. */
export async function listPods(client: KubeClient, workload: LiveObject, signal: AbortSignal): Promise<PodSample[]> {
  if (workload.kind === "Pod") return [samplePod(workload)];
  const { namespace = "" } = workload.metadata;
  const options = { namespace, labelSelector: formatPodSelector(workload), limit: PAGE_SIZE, signal };
  const partition = getNumber(workload, "spec", "updateStrategy", "rollingUpdate", "partition");
  const updateRevision = getString(workload, "status", "updateRevision");
  const samples: PodSample[] = [];
  let next: string | undefined;
  do {
    const page: KubeList<LiveObject> = await client.list<LiveObject>(PODS, {
      ...options,
      ...next && { continue: next },
    });
    const own = page.items.filter((pod) => belongsTo(pod, workload)).map(samplePod);
    // In a StatefulSet with a `partition`, omit the Pods that keep an earlier template. But always include a Pod on a
    // lost node: it blocks the StatefulSet's update, even if its ordinal is below the partition.
    samples.push(...own.filter(({ revision, isLost }) => !partition || isLost || revision === updateRevision));
    next = page.metadata.continue;
  } while (next);
  return samples;
}

/**
 * Whether the workload owns the Pod, directly or through a ReplicaSet. Its selector is not enough, because that can
 * also match the Pods of a Job or of another workload.
 */
function belongsTo({ metadata }: LiveObject, workload: LiveObject): boolean {
  const hasReplicaSets = workload.kind === "Deployment" || workload.kind === "Rollout";
  return (metadata.ownerReferences ?? []).some(({ kind, name, uid }) =>
    hasReplicaSets
      ? kind === "ReplicaSet" && name.slice(0, name.lastIndexOf("-")) === workload.metadata.name
      : uid === workload.metadata.uid
  );
}
