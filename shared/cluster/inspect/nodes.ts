/** Summarizes a live object for the tree. @module */
import type { LiveContainer, LiveNode } from "../../api/live/mod.ts";
import { getField, getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../kube/client/mod.ts";
import { assess, describePod, matchCondition } from "../health/mod.ts";

const DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container";

/** The result is not masked. `now` is in milliseconds since the epoch. */
export function toLiveNode(live: Unstructured, now: number): LiveNode {
  const object = live as unknown as JsonObject;
  const { kind, metadata: { namespace = "", name, uid = "", creationTimestamp } } = live;
  const { group } = parseApiVersion(live.apiVersion);
  const isPod = group === "" && kind === "Pod";
  const workload = getField(object, "spec", "jobTemplate") ?? object;
  const spec = isPod ? getField(object, "spec") : getField(workload, "spec", "template", "spec");
  const images = [...getItems(spec, "containers"), ...getItems(spec, "initContainers")].map((c) =>
    getString(c, "image")
  );
  return {
    group,
    kind,
    namespace,
    name,
    uid,
    ...(creationTimestamp && { createdAt: creationTimestamp }),
    health: assess(live, { now }).state,
    ...(images.length > 0 && { images: [...new Set(images)].filter(Boolean) }),
    ...(isPod ? describePodNode(object, now) : describeWorkload(object)),
  };
}

function describeWorkload(object: JsonObject): Pick<LiveNode, "status"> {
  const count = (field: string): number => getNumber(object, "status", field) ?? 0;
  switch (object["kind"]) {
    case "Job":
      return {
        status: ["Complete", "Failed", "Suspended"].find((t) => matchCondition(object, t, "True")) ?? "Running",
      };
    case "DaemonSet":
      return { status: `${count("numberReady")}/${count("desiredNumberScheduled")} ready` };
    case "Deployment":
    case "ReplicaSet":
    case "ReplicationController":
    case "StatefulSet":
      return { status: `${count("readyReplicas")}/${getNumber(object, "spec", "replicas") ?? 1} ready` };
    default:
      return {};
  }
}

function describePodNode(pod: JsonObject, now: number): Partial<LiveNode> {
  const containers = [...listContainers(pod, "initContainer"), ...listContainers(pod, "container")];
  const phase = getString(pod, "status", "phase") || "Pending";
  const hasStatus = (c: LiveContainer): boolean => c.state !== "Waiting" || c.reason !== undefined;
  const blocker = phase === "Succeeded"
    ? undefined
    : containers.find((c) => hasStatus(c) && !c.ready && !(c.state === "Terminated" && c.exitCode === 0));
  const annotated = getString(pod, "metadata", "annotations", DEFAULT_CONTAINER);
  const selected = blocker ?? containers.find(({ name }) => name === annotated) ?? containers.find(({ init }) => !init);
  const isUnready = phase === "Running" && !matchCondition(pod, "Ready", "True");
  const status = getString(pod, "metadata", "deletionTimestamp")
    ? "Terminating"
    : getString(pod, "status", "reason") || matchCondition(pod, "PodScheduled", "False")?.reason || blocker?.reason ||
      (isUnready ? "NotReady" : phase);
  const cause = phase === "Succeeded" ? undefined : describePod(pod, [], now);
  return {
    status,
    ...(cause && { cause }),
    restarts: containers.reduce((sum, { restarts }) => sum + restarts, 0),
    containers,
    ...(selected && { defaultContainer: selected.name }),
  };
}

function listContainers(pod: JsonObject, list: "initContainer" | "container"): LiveContainer[] {
  return getItems(pod, "spec", `${list}s`).map((container) => {
    const name = getString(container, "name");
    const status = getItems(pod, "status", `${list}Statuses`).find((item) => item["name"] === name);
    const terminated = getField(status, "state", "terminated");
    const previous = getField(status, "lastState", "terminated");
    const reason = getString(terminated ?? getField(status, "state", "waiting"), "reason");
    const exitCode = getNumber(terminated ?? previous, "exitCode");
    return {
      name,
      image: getString(container, "image"),
      ...(list === "initContainer" && { init: true }),
      ready: getField(status, "ready") === true,
      restarts: getNumber(status, "restartCount") ?? 0,
      state: terminated ? "Terminated" : getField(status, "state", "running") ? "Running" : "Waiting",
      ...(reason && { reason }),
      ...(exitCode !== undefined && { exitCode }),
      ...(previous !== undefined && previous !== null && { hasPrevious: true }),
    };
  });
}
