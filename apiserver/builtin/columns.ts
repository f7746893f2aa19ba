/** The `kubectl get` columns of built-in kinds. The server adds the Name column. @module */
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../shared/base/json/mod.ts";
import { convertEvent, isEventView, type PrinterColumn } from "../generic/mod.ts";
import { asObject, listIn, numberIn, objectAt } from "./fields.ts";
import {
  formatAge,
  formatEndpoints,
  formatEventObject,
  formatEventSource,
  formatExternalIps,
  formatHpaTargets,
  formatJobDuration,
  formatJobStatus,
  formatNodeRoles,
  formatNodeStatus,
  formatPodReady,
  formatPodRestarts,
  formatPodStatus,
  formatPorts,
  formatSelector,
  formatSubjects,
} from "./cells.ts";

type Cell = (object: JsonObject, now: number) => string | number | boolean | null;

function cell(name: string, f: Cell, type: PrinterColumn["type"] = "string"): PrinterColumn {
  return { name, type, jsonPath: "", cell: f };
}

function wide(...columns: PrinterColumn[]): PrinterColumn[] {
  return columns.map((c) => ({ ...c, priority: 1 }));
}

const createdAt: PrinterColumn = { name: "Created At", type: "string", jsonPath: ".metadata.creationTimestamp" };

const age: PrinterColumn = {
  name: "Age",
  type: "date",
  jsonPath: ".metadata.creationTimestamp",
  cell: (object, now) => formatAge(objectAt(object, "metadata")?.creationTimestamp, now),
};

/** Defines a column that shows the value at a dotted path, or `fallback` if the value is unset or empty. */
function text(name: string, path: string, fallback = ""): PrinterColumn {
  const steps = path.split(".");
  const last = steps.pop()!;
  return cell(name, (obj) => {
    const value = objectAt(obj, ...steps)?.[last];
    return value === undefined || value === null || value === "" ? fallback : toCellValue(value);
  });
}

function integer(name: string, path: string): PrinterColumn {
  const steps = path.split(".");
  const last = steps.pop()!;
  return cell(name, (obj) => numberIn(objectAt(obj, ...steps), last), "integer");
}

function toCellValue(value: JsonValue): string | number | boolean {
  if (typeof value === "string" || typeof value === "number" || typeof value === "boolean") return value;
  return Array.isArray(value) ? value.map((v) => String(v)).join(",") : String(value);
}

function count(obj: JsonObject, ...fields: string[]): number {
  return fields.reduce((n, f) => n + Object.keys(asObject(obj[f]) ?? {}).length, 0);
}

function templateColumns(getSpec: (obj: JsonObject) => JsonObject | undefined, selector = true): PrinterColumn[] {
  const containers = (obj: JsonObject, field: string) =>
    getItems(getSpec(obj), "containers").map((c) => getString(c, field)).join(",");
  const columns = [
    cell("Containers", (obj) => containers(obj, "name")),
    cell("Images", (obj) => containers(obj, "image")),
  ];
  if (selector) {
    columns.push(cell("Selector", (obj) => formatSelector(objectAt(obj, "spec", "selector"))));
  }
  return wide(...columns);
}

const getPodSpec = (obj: JsonObject) => objectAt(obj, "spec", "template", "spec");

const replicaColumns = [
  integer("Desired", "spec.replicas"),
  integer("Current", "status.replicas"),
  integer("Ready", "status.readyReplicas"),
  age,
  ...templateColumns(getPodSpec),
];

const bindingColumns = [
  cell(
    "Role",
    (obj) => `${getString(objectAt(obj, "roleRef"), "kind")}/${getString(objectAt(obj, "roleRef"), "name")}`,
  ),
  age,
  ...wide(
    cell("Users", (obj) => formatSubjects(obj, "User")),
    cell("Groups", (obj) => formatSubjects(obj, "Group")),
    cell("ServiceAccounts", (obj) => formatSubjects(obj, "ServiceAccount")),
  ),
];

const webhookColumns = [cell("Webhooks", (obj) => getItems(obj, "webhooks").length, "integer"), age];

const formatReady = (obj: JsonObject) =>
  `${numberIn(objectAt(obj, "status"), "readyReplicas")}/${numberIn(objectAt(obj, "spec"), "replicas")}`;

const accessModes = (obj: JsonObject, ...path: string[]) => {
  const short: Record<string, string> = {
    ReadWriteOnce: "RWO",
    ReadOnlyMany: "ROX",
    ReadWriteMany: "RWX",
    ReadWriteOncePod: "RWOP",
  };
  const modes = objectAt(obj, ...path)?.accessModes;
  return Array.isArray(modes) ? modes.map((m) => short[String(m)] ?? String(m)).join(",") : "";
};

/** The columns of each kind, keyed by `group/kind`. Other kinds show only Name and Age. */
const COLUMNS: Readonly<Record<string, PrinterColumn[]>> = {
  "/Pod": [
    cell("Ready", formatPodReady),
    cell("Status", formatPodStatus),
    cell("Restarts", formatPodRestarts),
    age,
    ...wide(
      text("IP", "status.podIP", "<none>"),
      text("Node", "spec.nodeName", "<none>"),
      text("Nominated Node", "status.nominatedNodeName", "<none>"),
      cell("Readiness Gates", () => "<none>"),
    ),
  ],
  "/PodTemplate": [
    ...templateColumns((obj) => objectAt(obj, "template", "spec"), false).map(({ priority: _, ...c }) => c),
    cell("Pod Labels", (obj) => formatSelector(objectAt(obj, "template", "metadata", "labels"))),
  ],
  "/ReplicationController": replicaColumns,
  "/Service": [
    text("Type", "spec.type"),
    text("Cluster-IP", "spec.clusterIP", "<none>"),
    cell("External-IP", formatExternalIps),
    cell("Port(s)", formatPorts),
    age,
    ...wide(cell("Selector", (obj) => formatSelector(objectAt(obj, "spec", "selector")))),
  ],
  "/Endpoints": [cell("Endpoints", formatEndpoints), age],
  "/Node": [
    cell("Status", formatNodeStatus),
    cell("Roles", formatNodeRoles),
    age,
    text("Version", "status.nodeInfo.kubeletVersion"),
    ...wide(
      text("OS-Image", "status.nodeInfo.osImage", "<unknown>"),
      text("Kernel-Version", "status.nodeInfo.kernelVersion", "<unknown>"),
      text("Container-Runtime", "status.nodeInfo.containerRuntimeVersion", "<unknown>"),
    ),
  ],
  "/Event": [
    cell("Last Seen", (obj, now) => formatAge(lastSeen(obj), now)),
    text("Type", "type"),
    text("Reason", "reason"),
    cell("Object", formatEventObject),
    ...wide(text("Subobject", "involvedObject.fieldPath"), cell("Source", formatEventSource)),
    cell("Message", (obj) => getString(obj, "message").trim()),
    ...wide(
      cell("First Seen", (obj, now) => formatAge(obj.firstTimestamp ?? obj.eventTime, now)),
      // An events.k8s.io Event that occurred only once has no count.
      cell("Count", (obj) => numberIn(asObject(obj.series) ?? obj, "count") || 1, "integer"),
    ),
    ...wide({ name: "Name", type: "string", jsonPath: ".metadata.name" }),
  ],
  "/Namespace": [text("Status", "status.phase"), age],
  "/Secret": [text("Type", "type"), cell("Data", (obj) => count(obj, "data"), "integer"), age],
  "/ConfigMap": [cell("Data", (obj) => count(obj, "data", "binaryData"), "integer"), age],
  "/PersistentVolume": [
    text("Capacity", "spec.capacity.storage"),
    cell("Access Modes", (obj) => accessModes(obj, "spec")),
    text("Reclaim Policy", "spec.persistentVolumeReclaimPolicy"),
    text("Status", "status.phase"),
    cell("Claim", (obj) => {
      const ref = objectAt(obj, "spec", "claimRef");
      return ref ? `${getString(ref, "namespace")}/${getString(ref, "name")}` : "";
    }),
    text("StorageClass", "spec.storageClassName"),
    text("VolumeAttributesClass", "spec.volumeAttributesClassName", "<unset>"),
    text("Reason", "status.reason"),
    age,
    ...wide(text("VolumeMode", "spec.volumeMode")),
  ],
  "/PersistentVolumeClaim": [
    text("Status", "status.phase"),
    text("Volume", "spec.volumeName"),
    text("Capacity", "status.capacity.storage"),
    cell("Access Modes", (obj) => accessModes(obj, "status")),
    text("StorageClass", "spec.storageClassName"),
    text("VolumeAttributesClass", "spec.volumeAttributesClassName", "<unset>"),
    age,
    ...wide(text("VolumeMode", "spec.volumeMode")),
  ],
  "apps/Deployment": [
    cell("Ready", formatReady),
    integer("Up-to-date", "status.updatedReplicas"),
    integer("Available", "status.availableReplicas"),
    age,
    ...templateColumns(getPodSpec),
  ],
  "apps/StatefulSet": [cell("Ready", formatReady), age, ...templateColumns(getPodSpec, false)],
  "apps/ReplicaSet": replicaColumns,
  "apps/DaemonSet": [
    integer("Desired", "status.desiredNumberScheduled"),
    integer("Current", "status.currentNumberScheduled"),
    integer("Ready", "status.numberReady"),
    integer("Up-to-date", "status.updatedNumberScheduled"),
    integer("Available", "status.numberAvailable"),
    cell("Node Selector", (obj) => formatSelector(objectAt(getPodSpec(obj), "nodeSelector"))),
    age,
    ...templateColumns(getPodSpec),
  ],
  "apps/ControllerRevision": [
    cell("Controller", (obj) => {
      const owner = getItems(objectAt(obj, "metadata"), "ownerReferences").find((r) => r.controller === true);
      return owner ? `${getString(owner, "kind").toLowerCase()}.apps/${getString(owner, "name")}` : "<none>";
    }),
    integer("Revision", "revision"),
    age,
  ],
  "batch/Job": [
    cell("Status", formatJobStatus),
    cell(
      "Completions",
      (obj) =>
        `${numberIn(objectAt(obj, "status"), "succeeded")}/${
          objectAt(obj, "spec")?.completions ?? `1 of ${numberIn(objectAt(obj, "spec"), "parallelism", 1)}`
        }`,
    ),
    cell("Duration", formatJobDuration),
    age,
    ...templateColumns(getPodSpec),
  ],
  "batch/CronJob": [
    text("Schedule", "spec.schedule"),
    text("Timezone", "spec.timeZone", "<none>"),
    cell("Suspend", (obj) => objectAt(obj, "spec")?.suspend === true, "boolean"),
    cell("Active", (obj) => getItems(objectAt(obj, "status"), "active").length, "integer"),
    cell("Last Schedule", (obj, now) => {
      const time = objectAt(obj, "status")?.lastScheduleTime;
      return time ? formatAge(time, now) : "<none>";
    }),
    age,
    ...templateColumns((obj) => objectAt(obj, "spec", "jobTemplate", "spec", "template", "spec"), false),
  ],
  "networking.k8s.io/Ingress": [
    text("Class", "spec.ingressClassName", "<none>"),
    cell(
      "Hosts",
      (obj) => getItems(objectAt(obj, "spec"), "rules").map((r) => getString(r, "host") || "*").join(",") || "*",
    ),
    cell(
      "Address",
      (obj) =>
        getItems(objectAt(obj, "status", "loadBalancer"), "ingress").map((i) =>
          getString(i, "ip") || getString(i, "hostname")
        )
          .filter((a) => a).join(","),
    ),
    cell("Ports", (obj) => getItems(objectAt(obj, "spec"), "tls").length > 0 ? "80, 443" : "80"),
    age,
  ],
  "networking.k8s.io/IngressClass": [
    text("Controller", "spec.controller"),
    cell("Parameters", (obj) => {
      const p = objectAt(obj, "spec", "parameters");
      return p
        ? `${getString(p, "kind")}${getString(p, "apiGroup") ? `.${getString(p, "apiGroup")}` : ""}/${
          getString(p, "name")
        }`
        : "<none>";
    }),
    age,
  ],
  "networking.k8s.io/NetworkPolicy": [
    cell("Pod-Selector", (obj) => formatSelector(objectAt(obj, "spec", "podSelector"))),
    age,
  ],
  "policy/PodDisruptionBudget": [
    text("Min Available", "spec.minAvailable", "N/A"),
    text("Max Unavailable", "spec.maxUnavailable", "N/A"),
    integer("Allowed Disruptions", "status.disruptionsAllowed"),
    age,
  ],
  "autoscaling/HorizontalPodAutoscaler": [
    cell("Reference", (obj) => {
      const ref = objectAt(obj, "spec", "scaleTargetRef");
      return `${getString(ref, "kind")}/${getString(ref, "name")}`;
    }),
    cell("Targets", formatHpaTargets),
    text("MinPods", "spec.minReplicas", "<unset>"),
    integer("MaxPods", "spec.maxReplicas"),
    integer("Replicas", "status.currentReplicas"),
    age,
  ],
  "rbac.authorization.k8s.io/Role": [createdAt],
  "rbac.authorization.k8s.io/ClusterRole": [createdAt],
  "rbac.authorization.k8s.io/RoleBinding": bindingColumns,
  "rbac.authorization.k8s.io/ClusterRoleBinding": bindingColumns,
  "apiextensions.k8s.io/CustomResourceDefinition": [createdAt],
  "storage.k8s.io/StorageClass": [
    text("Provisioner", "provisioner"),
    text("ReclaimPolicy", "reclaimPolicy", "Delete"),
    text("VolumeBindingMode", "volumeBindingMode", "<unset>"),
    cell("AllowVolumeExpansion", (obj) => String(obj.allowVolumeExpansion === true)),
    age,
  ],
  "storage.k8s.io/CSIDriver": [
    cell("AttachRequired", (obj) => objectAt(obj, "spec")?.attachRequired === true, "boolean"),
    cell("PodInfoOnMount", (obj) => objectAt(obj, "spec")?.podInfoOnMount === true, "boolean"),
    cell("StorageCapacity", (obj) => objectAt(obj, "spec")?.storageCapacity === true, "boolean"),
    text("Modes", "spec.volumeLifecycleModes", "<none>"),
    age,
  ],
  "coordination.k8s.io/Lease": [text("Holder", "spec.holderIdentity"), age],
  "scheduling.k8s.io/PriorityClass": [
    integer("Value", "value"),
    cell("Global-Default", (obj) => obj.globalDefault === true, "boolean"),
    age,
    text("PreemptionPolicy", "preemptionPolicy"),
  ],
  "admissionregistration.k8s.io/ValidatingWebhookConfiguration": webhookColumns,
  "admissionregistration.k8s.io/MutatingWebhookConfiguration": webhookColumns,
  "discovery.k8s.io/EndpointSlice": [
    text("AddressType", "addressType"),
    cell("Ports", (obj) => getItems(obj, "ports").map((p) => String(p.port ?? "*")).join(",") || "<unset>"),
    cell("Endpoints", (obj) => {
      const addresses = getItems(obj, "endpoints").flatMap((e) => listIn(e, "addresses"));
      return addresses.slice(0, 3).map(String).join(",") || "<unset>";
    }),
    age,
  ],
  "apiregistration.k8s.io/APIService": [
    cell("Service", (obj) => {
      const ref = objectAt(obj, "spec", "service");
      return ref ? `${getString(ref, "namespace")}/${getString(ref, "name")}` : "Local";
    }),
    cell("Available", (obj) => {
      const available = getItems(objectAt(obj, "status"), "conditions").find((c) => c.type === "Available");
      const status = getString(available, "status") || "Unknown";
      return status === "True" || !getString(available, "reason")
        ? status
        : `${status} (${getString(available, "reason")})`;
    }),
    age,
  ],
};

function lastSeen(obj: JsonObject): JsonValue | undefined {
  return asObject(obj.series)?.lastObservedTime ?? obj.lastTimestamp ?? obj.firstTimestamp ??
    obj.eventTime;
}

/** Adapts a core/v1 Event column to events.k8s.io/v1 objects. */
function adaptEventColumn(column: PrinterColumn): PrinterColumn {
  const { cell } = column;
  return cell ? { ...column, cell: (obj, now) => cell(convertEvent(obj, "v1"), now) } : column;
}

/** Returns the printer columns of a kind, excluding the leading Name column. */
export function getColumns(group: string, kind: string): PrinterColumn[] {
  return COLUMNS[`${group}/${kind}`] ?? (isEventView(group, kind) ? COLUMNS["/Event"]!.map(adaptEventColumn) : [age]);
}
