/** Approximates the defaulting and normalization of an API server, for credentials that cannot send a dry run. @module */
import { equalJson, isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { sameQuantity } from "../../drift/mod.ts";

const ROLLING_UPDATE = { type: "RollingUpdate" };

/** The values that Kubernetes gives to omitted fields of its common kinds, by field name. */
const DEFAULTS: ReadonlyMap<string, readonly JsonValue[]> = new Map(Object.entries({
  allocateLoadBalancerNodePorts: [true],
  apiGroup: ["rbac.authorization.k8s.io"],
  apiVersion: ["v1"],
  backoffLimit: [6],
  completionMode: ["NonIndexed"],
  completions: [1],
  concurrencyPolicy: ["Allow"],
  conversion: [{ strategy: "None" }],
  defaultMode: [420],
  dnsPolicy: ["ClusterFirst"],
  enableServiceLinks: [true],
  externalTrafficPolicy: ["Cluster"],
  failedJobsHistoryLimit: [1],
  failureThreshold: [3],
  internalTrafficPolicy: ["Cluster"],
  kind: ["PersistentVolumeClaim"],
  matchPolicy: ["Equivalent"],
  maxSurge: ["25%"],
  maxUnavailable: ["25%", 1],
  parallelism: [1],
  path: ["/"],
  periodSeconds: [10],
  persistentVolumeClaimRetentionPolicy: [{ whenDeleted: "Retain", whenScaled: "Retain" }],
  podManagementPolicy: ["OrderedReady"],
  podReplacementPolicy: ["TerminatingOrFailed"],
  progressDeadlineSeconds: [600],
  protocol: ["TCP"],
  restartPolicy: ["Always"],
  revisionHistoryLimit: [10],
  rollingUpdate: [{ maxSurge: "25%", maxUnavailable: "25%" }, { maxSurge: 0, maxUnavailable: 1 }, { partition: 0 }],
  schedulerName: ["default-scheduler"],
  scheme: ["HTTP"],
  sessionAffinity: ["None"],
  status: [{ phase: "Pending" }],
  strategy: [{ ...ROLLING_UPDATE, rollingUpdate: { maxSurge: "25%", maxUnavailable: "25%" } }],
  successThreshold: [1],
  successfulJobsHistoryLimit: [3],
  terminationGracePeriodSeconds: [30],
  terminationMessagePath: ["/dev/termination-log"],
  terminationMessagePolicy: ["File"],
  timeoutSeconds: [1],
  type: ["ClusterIP", "Opaque", "RollingUpdate"],
  updateStrategy: [
    { ...ROLLING_UPDATE, rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
    { ...ROLLING_UPDATE, rollingUpdate: { partition: 0 } },
    { ...ROLLING_UPDATE, rollingUpdate: { partition: 0, maxUnavailable: 1 } },
  ],
  volumeMode: ["Filesystem"],
}));

/** Maps in which an empty value differs from no value, and no key has a default. */
const STRING_MAPS: ReadonlySet<string> = new Set(["data", "labels", "annotations", "matchLabels", "nodeSelector"]);
const QUANTITY_MAPS: ReadonlySet<string> = new Set(["limits", "requests", "hard", "capacity", "emptyDir"]);
/** Fields in which a zero value is stored and differs from no value. The server omits that of most other fields. */
const KEEPS_ZERO =
  /^(replicas|run[A-Z]|allow[A-Z]|automount|enable|privileged|readOnlyRoot|fsGroup|max[A-Z]|min(Av|Re)|emptyDir|storageClassName|hostUsers|optional)|(Limit|Selector|Seconds|AfterFinished)$/;
/** Exceptions to {@link KEEPS_ZERO}: the server omits these fields if they are zero. */
const OMITS_ZERO: ReadonlySet<string> = new Set(["initialDelaySeconds", "minReadySeconds"]);

/**
 * Returns `merged` as the server would probably store it. An unknown default shows up as a difference from `live`.
 */
export function estimateServerResult(merged: Unstructured, live: Unstructured): Unstructured {
  const { group } = parseApiVersion(live.apiVersion);
  if (group.includes(".") && !group.endsWith(".k8s.io")) return merged;
  return estimate(merged as unknown as JsonObject, live as unknown as JsonObject, "") as unknown as Unstructured;
}

function estimate(merged: JsonValue, live: JsonValue | undefined, field: string): JsonValue {
  if (Array.isArray(merged) && Array.isArray(live)) return merged.map((item, i) => estimate(item, live[i], field));
  if (!isObject(merged) || !isObject(live) || STRING_MAPS.has(field)) return merged;
  const out: JsonObject = {};
  for (const [key, value] of Object.entries(merged)) {
    const current = getField(live, key);
    // Treat a live null like an absent field. The server returns null for some empty lists, such as a Role's rules.
    if (value === null || ((current ?? null) === null && isOmitted(key, value))) continue;
    const isSame = current !== undefined &&
      (value === ""
        ? key === "clusterIP" || isDefault(key, current, merged)
        : QUANTITY_MAPS.has(field) && sameQuantity(value, current));
    setKey(out, key, isSame ? current : estimate(value, current, key));
  }
  for (const [key, value] of Object.entries(live)) {
    if (!Object.hasOwn(out, key) && (isOmitted(key, value) || isDefault(key, value, out))) setKey(out, key, value);
  }
  return out;
}

function isOmitted(key: string, value: JsonValue): boolean {
  if (value === null || OMITS_ZERO.has(key) && value === 0) return true;
  return !KEEPS_ZERO.test(key) && (!value || typeof value === "object" && Object.keys(value).length === 0);
}

function isDefault(key: string, value: JsonValue, parent: JsonObject): boolean {
  if (key === "imagePullPolicy") {
    const isLatest = /:latest$|(^|\/)[^/:@]*$/.test(String(parent.image));
    return value === (isLatest ? "Always" : "IfNotPresent");
  }
  if (key === "targetPort") return value === parent.port;
  if (key === "serviceAccount") return value === parent.serviceAccountName;
  if (key === "replicas") return value === 1;
  return DEFAULTS.get(key)?.some((candidate) => equalJson(candidate, value)) ?? false;
}
