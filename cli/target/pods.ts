/** Reads the state of a Pod's containers. @module */
import type { KubeObject, Unstructured } from "../../shared/kube/client/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";

interface ContainerStatus {
  name: string;
  ready?: boolean;
  restartCount?: number;
  state?: { running?: object; waiting?: { reason?: string }; terminated?: { reason?: string; exitCode?: number } };
}

interface Pod extends KubeObject {
  spec?: { containers?: { name: string }[]; initContainers?: { name: string }[] };
  status?: {
    phase?: string;
    reason?: string;
    conditions?: { type: string; status: string; reason?: string }[];
    containerStatuses?: ContainerStatus[];
    initContainerStatuses?: ContainerStatus[];
  };
}

/** Returns all container names, init containers first. */
export function listContainers(object: Unstructured): string[] {
  const { spec } = object as Pod;
  return [...spec?.initContainers ?? [], ...spec?.containers ?? []].map(({ name }) => name);
}

/** Returns the container that keeps the Pod from being ready, or else the one that kubectl would select. */
export function selectContainer(object: Unstructured): string {
  const pod = object as Pod;
  const annotated = pod.metadata.annotations?.["kubectl.kubernetes.io/default-container"] ?? "";
  return findBlocker(pod)?.name ??
    (listContainers(object).includes(annotated) ? annotated : pod.spec?.containers?.[0]?.name ?? "");
}

/** Whether a Pod is neither ready nor completed. */
export function isFailingPod(object: Unstructured): boolean {
  const { status } = object as Pod;
  return status?.phase !== "Succeeded" && !status?.conditions?.some((c) => c.type === "Ready" && c.status === "True");
}

/** Returns a status such as `Running` or `CrashLoopBackOff`, and the number of restarts if there are any. */
export function describePod(object: Unstructured): { status: string; message: string } {
  const pod = object as Pod;
  const { status = {} } = pod;
  const state = findBlocker(pod)?.state;
  const restarts = getStatuses(pod).reduce((sum, { restartCount = 0 }) => sum + restartCount, 0);
  const unscheduled = status.conditions?.find((c) => c.type === "PodScheduled" && c.status === "False");
  const phase = status.phase === "Running" && isFailingPod(object) ? "NotReady" : status.phase ?? "Pending";
  return {
    status: pod.metadata.deletionTimestamp
      ? "Terminating"
      : status.reason ?? unscheduled?.reason ?? (state?.waiting ?? state?.terminated)?.reason ?? phase,
    message: restarts > 0 ? formatCount(restarts, "restart") : "",
  };
}

function getStatuses({ status }: Pod): ContainerStatus[] {
  return [...status?.initContainerStatuses ?? [], ...status?.containerStatuses ?? []];
}

function findBlocker(pod: Pod): ContainerStatus | undefined {
  if (pod.status?.phase === "Succeeded") return undefined;
  return getStatuses(pod).find(({ ready, state }) => !ready && state?.terminated?.exitCode !== 0);
}
