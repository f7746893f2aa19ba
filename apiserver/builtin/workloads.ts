/** Defaulting and validation for Pods and the long-running workload kinds. @module */
import { equalJson, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import { type FieldError, type KindStrategy, required } from "../generic/mod.ts";
import {
  asObject,
  ensureObject,
  forbidden,
  immutable,
  invalidField,
  listIn,
  objectAt,
  setDefault,
  setDefaultString,
  syncLegacyField,
  validateNonNegative,
} from "./fields.ts";
import { preparePodSpec, preparePodTemplate, validatePodSpec, validatePodTemplate } from "./pods.ts";

function validateSelector(spec: JsonObject | undefined, kind: string): FieldError[] {
  const selector = asObject(spec?.selector);
  if (!selector) return [required("spec.selector")];
  const labels = objectAt(selector, "matchLabels");
  if (Object.keys(labels ?? {}).length === 0 && getItems(selector, "matchExpressions").length === 0) {
    return [invalidField("spec.selector", selector, `empty selector is invalid for ${kind}`)];
  }
  return [];
}

function prepareUpdateStrategy(strategy: JsonObject | undefined, maxUnavailable: JsonValue, maxSurge: JsonValue): void {
  setDefaultString(strategy, "type", "RollingUpdate");
  if (strategy?.type !== "RollingUpdate") return;
  const rolling = ensureObject(strategy, "rollingUpdate");
  setDefault(rolling, "maxUnavailable", maxUnavailable);
  setDefault(rolling, "maxSurge", maxSurge);
}

function validateWorkload(object: JsonObject, old: JsonObject | undefined, kind: string): FieldError[] {
  const spec = objectAt(object, "spec");
  const claims = getItems(spec, "volumeClaimTemplates").map((c) => getString(objectAt(c, "metadata"), "name"));
  const errors = [
    ...validateNonNegative(spec, "replicas", "minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds"),
    ...validateSelector(spec, kind),
    ...validatePodTemplate(
      objectAt(spec, "template"),
      asObject(spec?.selector) ?? null,
      "spec.template",
      ["Always"],
      claims,
    ),
  ];
  if (old) errors.push(...immutable("spec.selector", spec?.selector, objectAt(old, "spec")?.selector));
  return errors;
}

export const deployment: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefault(spec, "replicas", 1);
    setDefault(spec, "revisionHistoryLimit", 10);
    setDefault(spec, "progressDeadlineSeconds", 600);
    prepareUpdateStrategy(ensureObject(spec, "strategy"), "25%", "25%");
    preparePodTemplate(asObject(spec.template));
  },
  validate(object, old) {
    const spec = objectAt(object, "spec");
    const errors = validateWorkload(object, old, "deployment");
    const strategy = objectAt(spec, "strategy");
    if (getString(strategy, "type") === "Recreate" && asObject(strategy?.rollingUpdate)) {
      errors.push(
        forbidden("spec.strategy.rollingUpdate", "may not be specified when strategy `type` is 'Recreate'"),
      );
    }
    return errors;
  },
};

const STATEFULSET_MUTABLE = [
  "replicas",
  "ordinals",
  "template",
  "updateStrategy",
  "revisionHistoryLimit",
  "persistentVolumeClaimRetentionPolicy",
  "minReadySeconds",
];

export const statefulSet: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefault(spec, "replicas", 1);
    setDefault(spec, "revisionHistoryLimit", 10);
    setDefaultString(spec, "podManagementPolicy", "OrderedReady");
    const update = ensureObject(spec, "updateStrategy");
    if (update) {
      if (!update.type) {
        update.type = "RollingUpdate";
        setDefault(update, "rollingUpdate", {});
      }
      const rolling = asObject(update.rollingUpdate);
      if (update.type === "RollingUpdate" && rolling) setDefault(rolling, "partition", 0);
    }
    const retention = ensureObject(spec, "persistentVolumeClaimRetentionPolicy");
    setDefaultString(retention, "whenDeleted", "Retain");
    setDefaultString(retention, "whenScaled", "Retain");
    preparePodTemplate(asObject(spec.template));
    for (const claim of getItems(spec, "volumeClaimTemplates")) {
      claim.apiVersion = "v1";
      claim.kind = "PersistentVolumeClaim";
      setDefaultString(ensureObject(claim, "spec"), "volumeMode", "Filesystem");
      setDefaultString(ensureObject(claim, "status"), "phase", "Pending");
    }
  },
  validate(object, old) {
    const errors = validateWorkload(object, undefined, "statefulset");
    const spec = objectAt(object, "spec");
    const oldSpec = objectAt(old, "spec");
    if (spec && oldSpec) {
      const fields = new Set([...Object.keys(spec), ...Object.keys(oldSpec)]);
      if (
        [...fields].some((f) => !STATEFULSET_MUTABLE.includes(f) && !equalJson(spec[f] ?? null, oldSpec[f] ?? null))
      ) {
        const quoted = STATEFULSET_MUTABLE.map((f) => `'${f}'`);
        errors.push(forbidden(
          "spec",
          `updates to statefulset spec for fields other than ${quoted.slice(0, -1).join(", ")} and ${
            quoted.at(-1)
          } are forbidden`,
        ));
      }
    }
    return errors;
  },
};

const TEMPLATE_GENERATION = "deprecated.daemonset.template.generation";

export const daemonSet: KindStrategy = {
  prepare(object, old) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    // kube-apiserver adds this annotation while decoding, so the field manager that creates the DaemonSet owns it.
    const metadata = ensureObject(object, "metadata");
    const annotations = !old && metadata ? ensureObject(metadata, "annotations") : undefined;
    setDefault(annotations, TEMPLATE_GENERATION, "0");
    setDefault(spec, "revisionHistoryLimit", 10);
    prepareUpdateStrategy(ensureObject(spec, "updateStrategy"), 1, 0);
    preparePodTemplate(asObject(spec.template));
  },
  allocate(object, old) {
    const metadata = ensureObject(object, "metadata");
    const annotations = ensureObject(metadata, "annotations");
    if (!annotations) return;
    const generation = Number(getString(objectAt(old, "metadata", "annotations"), TEMPLATE_GENERATION)) || 0;
    const changed = !equalJson(objectAt(old, "spec", "template"), objectAt(object, "spec", "template"));
    annotations[TEMPLATE_GENERATION] = String(changed ? generation + 1 : Math.max(generation, 1));
  },
  validate: (object, old) => validateWorkload(object, old, "daemonset"),
};

export const replicaSet: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefault(spec, "replicas", 1);
    preparePodTemplate(asObject(spec.template));
  },
  validate: (object, old) => validateWorkload(object, old, "replicaset"),
};

/** The selector and labels of a ReplicationController default to the labels of its pod template. */
export const replicationController: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefault(spec, "replicas", 1);
    if (spec.minReadySeconds === 0) delete spec.minReadySeconds;
    const labels = objectAt(spec, "template", "metadata", "labels");
    if (labels) {
      if (Object.keys(asObject(spec.selector) ?? {}).length === 0) spec.selector = { ...labels };
      const metadata = ensureObject(object, "metadata");
      if (metadata && Object.keys(asObject(metadata.labels) ?? {}).length === 0) metadata.labels = { ...labels };
    }
    preparePodTemplate(asObject(spec.template));
  },
  validate(object) {
    const spec = objectAt(object, "spec");
    const selector = asObject(spec?.selector);
    const errors = validateNonNegative(spec, "replicas", "minReadySeconds");
    if (!selector || Object.keys(selector).length === 0) errors.push(required("spec.selector"));
    if (!asObject(spec?.template)) return [...errors, required("spec.template")];
    return [
      ...errors,
      ...validatePodTemplate(objectAt(spec, "template"), selector && { matchLabels: selector }, "spec.template"),
    ];
  },
};

export const podTemplate: KindStrategy = {
  prepare: (object) => preparePodTemplate(asObject(object.template)),
  validate: (object) => validatePodSpec(objectAt(object, "template", "spec"), "template.spec"),
};

const POD_MUTABLE = [
  "activeDeadlineSeconds",
  "terminationGracePeriodSeconds",
  "tolerations",
  "ephemeralContainers",
  "schedulingGates",
];

export const pod: KindStrategy = {
  prepare(object) {
    const status = asObject(object.status);
    if (status) syncLegacyField(status, "podIP", "podIPs", (ip) => ({ ip }));
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    preparePodSpec(spec);
    setDefault(spec, "enableServiceLinks", true);
    for (const field of ["initContainers", "containers"]) {
      for (const container of getItems(spec, field)) preparePodContainer(container, spec.hostNetwork === true);
    }
  },
  allocate(object, old) {
    const spec = objectAt(object, "spec");
    if (!spec) return;
    const oldSpec = objectAt(old, "spec");
    setDefault(spec, "priority", oldSpec?.priority ?? 0);
    setDefault(spec, "preemptionPolicy", oldSpec?.preemptionPolicy ?? "PreemptLowerPriority");
    addDefaultTolerations(spec);
    if (old) return preserveQosClass(object, old);
    setDefaultString(spec, "serviceAccountName", "default");
    spec.serviceAccount = spec.serviceAccountName!;
    object.status = { phase: "Pending", qosClass: computeQosClass(spec) };
    if (getItems(spec, "schedulingGates").length > 0) {
      object.status.conditions = [{
        type: "PodScheduled",
        status: "False",
        lastProbeTime: null,
        lastTransitionTime: objectAt(object, "metadata")?.creationTimestamp ?? null,
        reason: "SchedulingGated",
        message: "Scheduling is blocked due to non-empty scheduling gates",
      }];
    }
  },
  validate(object, old) {
    const spec = objectAt(object, "spec");
    const errors = validatePodSpec(spec, "spec");
    const oldSpec = objectAt(old, "spec");
    if (!spec || !oldSpec) return errors;
    const gates = new Set(getItems(oldSpec, "schedulingGates").map((g) => g.name));
    getItems(spec, "schedulingGates").forEach(({ name }, i) => {
      if (gates.has(name)) return;
      errors.push(forbidden(
        `spec.schedulingGates[${i}].name`,
        `only deletion is allowed, but found new scheduling gate '${name}'`,
      ));
    });
    const immutableFields = (s: JsonObject): JsonObject => {
      const out: JsonObject = { ...s };
      for (const field of POD_MUTABLE) delete out[field];
      // The scheduler sets nodeName once, when it binds the Pod.
      if (!oldSpec.nodeName) delete out.nodeName;
      // Scheduling constraints can change as long as the Pod has scheduling gates.
      if (gates.size > 0) { for (const field of ["nodeSelector", "affinity"]) delete out[field]; }
      for (const field of ["containers", "initContainers"]) {
        out[field] = getItems(s, field).map((c) => ({ ...c, image: "", imagePullPolicy: "", resources: {} }));
      }
      return out;
    };
    if (!equalJson(immutableFields(spec), immutableFields(oldSpec))) {
      errors.push(forbidden(
        "spec",
        "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)",
      ));
    }
    return errors;
  },
};

/** Adds the default tolerations that keep a Pod on a not-ready or unreachable node for five minutes. */
function addDefaultTolerations(spec: JsonObject): void {
  const tolerations = listIn(spec, "tolerations");
  const existing = getItems(spec, "tolerations");
  const evicts = (t: JsonObject) => ["", "NoExecute"].includes(getString(t, "effect"));
  for (const key of ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"]) {
    if (!existing.some((t) => ["", key].includes(getString(t, "key")) && evicts(t))) {
      tolerations.push({ key, operator: "Exists", effect: "NoExecute", tolerationSeconds: 300 });
    }
  }
  if (tolerations.length > 0) spec.tolerations = tolerations;
}

/** Restores the immutable QoS class, which a kubelet may omit from a status update. */
function preserveQosClass(object: JsonObject, old: JsonObject): void {
  const status = asObject(object.status);
  const qosClass = objectAt(old, "status")?.qosClass;
  if (status && qosClass) setDefaultString(status, "qosClass", String(qosClass));
}

function preparePodContainer(container: JsonObject, hostNetwork: boolean): void {
  const resources = asObject(container.resources);
  const limits = asObject(resources?.limits);
  if (resources && limits) {
    const requests = ensureObject(resources, "requests");
    for (const [key, value] of Object.entries(limits)) setDefault(requests, key, value);
  }
  if (!hostNetwork) return;
  for (const port of getItems(container, "ports")) {
    if (!port.hostPort) port.hostPort = port.containerPort ?? 0;
  }
}

function computeQosClass(spec: JsonObject): string {
  let hasResources = false;
  let guaranteed = true;
  for (const container of [...getItems(spec, "containers"), ...getItems(spec, "initContainers")]) {
    const requests = objectAt(container, "resources", "requests") ?? {};
    const limits = objectAt(container, "resources", "limits") ?? {};
    for (const name of ["cpu", "memory"]) {
      if (requests[name] !== undefined || limits[name] !== undefined) hasResources = true;
      if (limits[name] === undefined || !equalJson(limits[name], requests[name] ?? limits[name])) guaranteed = false;
    }
  }
  return !hasResources ? "BestEffort" : guaranteed ? "Guaranteed" : "Burstable";
}
