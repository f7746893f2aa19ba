/** Reduces a Pod to what shows whether it stays up. @module */
import { getField, getItems, getNumber, getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { hasExceededStorage, matchCondition } from "../../shared/cluster/health/mod.ts";

/** The reasons with which a kubelet reports containers that it lost, as in a reboot of its node. */
const LOST_CONTAINER = ["Unknown", "ContainerStatusUnknown"];

/** Times are in ms on the cluster's clocks, and 0 if the Pod does not report them. */
export interface PodSample {
  uid: string;
  name: string;
  /** A `Disrupted` Pod is being deleted, was evicted or has lost its node. */
  state: "Ready" | "NotReady" | "Unscheduled" | "Disrupted";
  /** The name of the Pod's node. It is unset before the Pod is scheduled, and once the Pod has ended. */
  node?: string | undefined;
  /** Whether its node has stopped reporting. */
  isLost: boolean;
  /** Whether no kubelet has written its status yet. */
  isUnreported: boolean;
  /**
   * Whether the Pod is unscheduled or has not mounted its PersistentVolumeClaims. It may then be waiting for a lost
   * node, to which the volumes are still attached.
   */
  mayAwaitNode: boolean;
  /** The hash of the template from which the Pod was created. */
  revision: string;
  createdAt: number;
  /** The end of the Pod's termination grace period, if the Pod is being deleted. */
  deletedAt: number;
  /** When the Pod last became ready, or a container last started. */
  readyAt: number;
  /** How often its containers have exited. */
  exits: number;
  /** When it last lost its readiness, or was created. */
  unreadyAt: number;
  /** The resources of the containers that the kubelet restarts in order to resize them. */
  size: string;
  isResizing: boolean;
  /** Whether it was evicted for exceeding its own storage limit. */
  hasExceededStorage: boolean;
  lastExit?: Exit | undefined;
}

export interface Exit {
  message: string;
  startedAt: number;
  finishedAt: number;
  /** `Lost` means that the node caused it. `Stopped` is the code 0 of a container that a liveness probe may have ended. */
  cause: "Lost" | "Completed" | "Stopped" | "OutOfMemory" | "Error";
}

export function samplePod(pod: JsonObject): PodSample {
  const name = getString(pod, "metadata", "name");
  const sidecars = getItems(pod, "spec", "initContainers").filter(({ restartPolicy }) => restartPolicy === "Always");
  const containers = [
    ...getItems(pod, "status", "containerStatuses"),
    ...getItems(pod, "status", "initContainerStatuses").filter((status) =>
      sidecars.some(({ name }) => name === status.name)
    ),
  ];
  const createdAt = getTime(pod, "metadata", "creationTimestamp");
  const starts = containers.map((container) => getTime(container, "state", "running", "startedAt"));
  const resizable = containers.filter((container) =>
    getItems(findSpec(pod, container), "resizePolicy").some(({ restartPolicy }) => restartPolicy === "RestartContainer")
  );
  const state = readState(pod, containers);
  const hasEnded = ["Failed", "Succeeded"].includes(getString(pod, "status", "phase"));
  const node = hasEnded ? undefined : getString(pod, "spec", "nodeName") || undefined;
  const labels = getField(pod, "metadata", "labels");
  return {
    uid: getString(pod, "metadata", "uid"),
    name,
    state,
    node,
    isLost: node !== undefined && showsLostNode(pod, containers),
    isUnreported: containers.length === 0,
    mayAwaitNode: state === "Unscheduled" || (state === "NotReady" && awaitsClaim(pod)),
    revision: getString(labels, "controller-revision-hash") || getString(labels, "pod-template-hash"),
    createdAt,
    deletedAt: getTime(pod, "metadata", "deletionTimestamp"),
    readyAt: Math.max(createdAt, matchCondition(pod, "Ready", "True")?.since ?? 0, ...starts),
    unreadyAt: matchCondition(pod, "Ready", "False")?.since ?? createdAt,
    size: JSON.stringify(resizable.map(({ resources }) => resources)),
    isResizing: resizable.length > 0 && matchCondition(pod, "PodResizeInProgress", "True") !== undefined,
    hasExceededStorage: hasExceededStorage(pod),
    exits: containers.reduce((sum, container) => sum + countExits(container), 0),
    lastExit: containers.filter(countExits).map((container) => readExit(container, pod))
      .sort((a, b) => b.finishedAt - a.finishedAt)[0],
  };
}

function readState(pod: JsonObject, containers: readonly JsonObject[]): PodSample["state"] {
  // A Pod that restarts its containers ends only if the cluster ends it.
  const isEnding = ["Failed", "Succeeded", "Unknown"].includes(getString(pod, "status", "phase")) ||
    getString(pod, "metadata", "deletionTimestamp") || matchCondition(pod, "DisruptionTarget", "True");
  if (isEnding || getString(pod, "status", "reason") === "NodeLost") return "Disrupted";
  if (matchCondition(pod, "Ready", "True")) return "Ready";
  if (matchCondition(pod, "PodScheduled", "False")) return "Unscheduled";
  return showsLostNode(pod, containers) ? "Disrupted" : "NotReady";
}

/**
 * Whether the Pod's status shows that its node has stopped reporting. The node controller then changes the Pod's Ready
 * condition, but leaves its containers marked as ready.
 */
function showsLostNode(pod: JsonObject, containers: readonly JsonObject[]): boolean {
  return getString(pod, "status", "reason") === "NodeLost" ||
    (containers.length > 0 && containers.every(({ ready }) => ready) && !matchCondition(pod, "Ready", "True") &&
      matchCondition(pod, "Ready", "False")?.reason !== "ReadinessGatesNotReady");
}

/**
 * Whether a pending Pod may be waiting to mount a PersistentVolumeClaim. Such a Pod has no sandbox yet
 * (`PodReadyToStartContainers=False`), because the kubelet creates the sandbox only after it has mounted the volumes.
 */
function awaitsClaim(pod: JsonObject): boolean {
  return getString(pod, "status", "phase") === "Pending" &&
    matchCondition(pod, "PodReadyToStartContainers", "False") !== undefined &&
    getItems(pod, "spec", "volumes").some(({ persistentVolumeClaim }) => persistentVolumeClaim);
}

/** `restartCount` includes an exit only once the container runs again. */
function countExits(container: JsonObject): number {
  const isDown = getField(container, "state", "terminated") ||
    (getField(container, "state", "waiting") && getField(container, "lastState", "terminated")) ||
    getString(container, "state", "waiting", "reason") === "CrashLoopBackOff";
  return (getNumber(container, "restartCount") ?? 0) + (isDown ? 1 : 0);
}

/** Omits the termination message, which is the container's own output and may contain secrets. */
function readExit(container: JsonObject, pod: JsonObject): Exit {
  const field = getField(container, "state", "terminated") ? "state" : "lastState";
  const code = getNumber(container, field, "terminated", "exitCode");
  const reason = getString(container, field, "terminated", "reason");
  const event = code === undefined ? "restarted" : `crashed with exit code ${code} (${reason || "Error"})`;
  return {
    message: `container ${getString(container, "name")} of Pod ${getString(pod, "metadata", "name")} ${event}`,
    startedAt: getTime(container, field, "terminated", "startedAt"),
    finishedAt: getTime(container, field, "terminated", "finishedAt"),
    cause: findCause(reason, code, findSpec(pod, container)),
  };
}

function findCause(reason: string, code: number | undefined, spec: JsonObject | undefined): Exit["cause"] {
  if (LOST_CONTAINER.includes(reason)) return "Lost";
  if (reason === "OOMKilled") return "OutOfMemory";
  return code !== 0 ? "Error" : spec?.livenessProbe ? "Stopped" : "Completed";
}

function findSpec(pod: JsonObject, status: JsonObject): JsonObject | undefined {
  return ["containers", "initContainers"].flatMap((list) => getItems(pod, "spec", list)).find(({ name }) =>
    name === status.name
  );
}

function getTime(object: JsonObject, ...path: string[]): number {
  return Date.parse(getString(object, ...path)) || 0;
}
