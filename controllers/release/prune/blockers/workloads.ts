/** Finds the stale workloads whose pods keep the pods of an applied successor from starting. @module */
import { CLAIMS, type ClusterReader, isActivePod, isReadyPod, PODS } from "../../../../shared/cluster/deletion/mod.ts";
import { isKubeMessage, type KubeMessage, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import type { Uses } from "../../context.ts";
import { findQuotaBlockers } from "./quota.ts";
import { EVENTS } from "../../../../shared/api/mod.ts";
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";

const WORKLOAD_KINDS = /^(Deployment|StatefulSet|DaemonSet|ReplicaSet|ReplicationController|Rollout|Job|Pod)$/;

/** Whether objects of this kind are pods or run them. */
export function isWorkload({ kind }: { kind: string }): boolean {
  return WORKLOAD_KINDS.test(kind);
}

/** Returns the candidates whose pods hold a host port, node, claim or quota that the successor's pods are waiting for. */
export async function findWorkloadBlockers(
  ctx: Uses<"target" | "signal">,
  successor: Unstructured,
  candidates: readonly Unstructured[],
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const unready = (await listActivePods(successor, reader)).filter((pod) => !isReadyPod(pod));
  const consumers = new Map<Unstructured, Unstructured[]>();
  const blockers = new Set<Unstructured>();
  for (const candidate of candidates) consumers.set(candidate, await listActivePods(candidate, reader));
  if (unready.length === 0) return await findPodQuotaBlockers(ctx, successor, consumers, reader);
  for (const pod of unready) {
    let isBlocked = false;
    for (const [candidate, oldPods] of consumers) {
      for (const old of oldPods) {
        if (!await blocksPod(old, pod, reader)) continue;
        blockers.add(candidate);
        isBlocked = true;
        break;
      }
    }
    // This Pod is scheduled and no stale Pod blocks it, yet it is not ready. The successor may be broken, so the old
    // workloads must keep running.
    if (!isBlocked && getField(pod, "spec", "nodeName")) return [];
  }
  return [...blockers];
}

async function listActivePods(
  { metadata: { namespace, uid = "" } }: Unstructured,
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const pods: Unstructured[] = [];
  for (const pod of await reader.list(PODS, namespace)) {
    if (!isActivePod(pod) || pod.metadata.deletionTimestamp) continue;
    if (pod.metadata.uid === uid || await reader.descendsFrom(pod, new Set([uid]))) pods.push(pod);
  }
  return pods;
}

async function blocksPod(old: Unstructured, pod: Unstructured, reader: ClusterReader): Promise<boolean> {
  const node = getField(pod, "spec", "nodeName");
  const oldNode = getField(old, "spec", "nodeName");
  if (!oldNode || getField(pod, "status", "phase") !== "Pending") return false;
  const scheduling = String(getItems(pod, "status", "conditions").find((c) => c.reason === "Unschedulable")?.message);
  const reports = (type: KubeMessage): boolean => isKubeMessage(scheduling, type);
  if (reports("NoFreePorts") && !getHostPorts(old).isDisjointFrom(getHostPorts(pod))) return true;
  if (old.metadata.namespace !== pod.metadata.namespace) return false;
  if (reports("AntiAffinity") && (hasAntiAffinityTo(pod, old) || hasAntiAffinityTo(old, pod))) return true;
  for (const name of getClaimNames(old).intersection(getClaimNames(pod))) {
    const modes = String(getField(await reader.get(CLAIMS, name, pod.metadata.namespace), "spec", "accessModes"));
    if (modes === "ReadWriteOncePod" && reports("ClaimInUse")) return true;
    if (modes === "ReadWriteOnce" && node && node !== oldNode && isAwaitingVolumes(pod)) return true;
  }
  return false;
}

/** The kubelet mounts volumes before it creates the pod's sandbox and assigns an IP address. */
function isAwaitingVolumes(pod: Unstructured): boolean {
  const sandbox = getItems(pod, "status", "conditions").find(({ type }) => type === "PodReadyToStartContainers");
  return sandbox ? sandbox.status === "False" : !getField(pod, "status", "podIP");
}

function getHostPorts({ spec }: Unstructured): Set<string> {
  const ports = [...getItems(spec, "containers"), ...getItems(spec, "initContainers")].flatMap((c) =>
    getItems(c, "ports")
  );
  return new Set(ports.filter((port) => port.hostPort).map((port) => `${port.hostPort}/${port.protocol}`));
}

function getClaimNames({ spec }: Unstructured): Set<string> {
  const names = getItems(spec, "volumes").map((volume) => getField(volume, "persistentVolumeClaim", "claimName"));
  return new Set(names.filter((name) => typeof name === "string"));
}

function hasAntiAffinityTo(pod: Unstructured, { metadata: { labels = {} } }: Unstructured): boolean {
  const terms = getItems(pod, "spec", "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution");
  return terms.some(({ labelSelector }) =>
    labelSelector &&
    Object.entries(getField(labelSelector, "matchLabels") ?? {}).every(([key, value]) => labels[key] === value) &&
    getItems(labelSelector, "matchExpressions").every(({ key, operator, values }) => {
      const value = labels[String(key)];
      const isMatch = value !== undefined && (!Array.isArray(values) || values.includes(value));
      return isMatch === (operator === "In" || operator === "Exists");
    })
  );
}

async function findPodQuotaBlockers(
  { target, signal }: Uses<"target" | "signal">,
  { metadata: { namespace = "", uid }, spec, status }: Unstructured,
  consumers: ReadonlyMap<Unstructured, Unstructured[]>,
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const missing = Number(getField(spec, "replicas") ?? getField(status, "desiredNumberScheduled") ?? 0) -
    Number(getField(status, "replicas") ?? getField(status, "currentNumberScheduled") ?? 0);
  let message: unknown = getItems(status, "conditions").find(({ type }) => type === "ReplicaFailure")?.message;
  if (!message && missing > 0) {
    // StatefulSets and DaemonSets report a rejected pod only in events.
    const fieldSelector = `involvedObject.uid=${uid},reason=FailedCreate`;
    message = (await target.client.list<Unstructured>(EVENTS, { namespace, fieldSelector, signal })).items.at(-1)
      ?.message;
  }
  if (typeof message !== "string") return [];
  const terminating: Unstructured[] = [];
  for (const pod of await reader.list(PODS, namespace)) if (await reader.isBeingDeleted(pod)) terminating.push(pod);
  return await findQuotaBlockers({ message, namespace, copies: Math.max(1, missing), consumers, terminating }, reader);
}
