/** The per-kind write behavior of kube-apiserver 1.36 that its OpenAPI document does not describe. @module */
import { getItems } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../shared/base/json/mod.ts";
import type { KindDefinition } from "../generic/mod.ts";
import { cronJob, job } from "./batch.ts";
import { configMap, limitRange, namespace, node, secret } from "./config.ts";
import { event, eventsV1Event } from "./events.ts";
import { asObject, setDefault } from "./fields.ts";
import * as policies from "./policies.ts";
import { endpoints, endpointSlice, service } from "./services.ts";
import { csiDriver, persistentVolume, persistentVolumeClaim, storageClass } from "./volumes.ts";
import * as workloads from "./workloads.ts";

/** The part of a KindDefinition that cannot be derived from the schema. */
type KindRules = Partial<KindDefinition>;

const noGeneration: KindRules = { noGeneration: true };
const returnsDeleted: KindRules = { noGeneration: true, returnsDeleted: true };
const rbac: KindRules = { noGeneration: true, createOnUpdate: true, nameRule: "pathSegment" };

const RULES: Readonly<Record<string, KindRules>> = {
  "/Namespace": { ...returnsDeleted, nameRule: "dns1123Label", strategy: namespace },
  "/Secret": { ...noGeneration, strategy: secret },
  "/ConfigMap": { ...noGeneration, strategy: configMap },
  "/Event": { ...noGeneration, createOnUpdate: true, strategy: event },
  "/Pod": {
    returnsDeleted: true,
    setsDeletionTimestamp: true,
    statusResetFields: [["metadata", "ownerReferences"], ["metadata", "deletionTimestamp"]],
    strategy: workloads.pod,
  },
  "/Service": { ...returnsDeleted, createOnUpdate: true, nameRule: "dns1123Label", strategy: service },
  "/ServiceAccount": returnsDeleted,
  "/PersistentVolume": { ...returnsDeleted, strategy: persistentVolume },
  "/PersistentVolumeClaim": { ...returnsDeleted, strategy: persistentVolumeClaim },
  "/Node": { ...noGeneration, strategy: node },
  "/Endpoints": { ...noGeneration, createOnUpdate: true, strategy: endpoints },
  "/LimitRange": { ...noGeneration, createOnUpdate: true, strategy: limitRange },
  "/ResourceQuota": returnsDeleted,
  "/ReplicationController": { strategy: workloads.replicationController },
  "/PodTemplate": { returnsDeleted: true, strategy: workloads.podTemplate },
  "apps/Deployment": {
    generationOnAnnotations: true,
    statusResetFields: [["metadata", "labels"]],
    strategy: workloads.deployment,
  },
  "apps/StatefulSet": { strategy: workloads.statefulSet },
  "apps/DaemonSet": { strategy: workloads.daemonSet },
  "apps/ReplicaSet": { strategy: workloads.replicaSet },
  "apps/ControllerRevision": noGeneration,
  "batch/Job": { strategy: job },
  "batch/CronJob": { strategy: cronJob },
  "rbac.authorization.k8s.io/Role": { ...rbac, strategy: policies.role },
  "rbac.authorization.k8s.io/ClusterRole": { ...rbac, strategy: policies.role },
  "rbac.authorization.k8s.io/RoleBinding": { ...rbac, strategy: policies.roleBinding },
  "rbac.authorization.k8s.io/ClusterRoleBinding": { ...rbac, strategy: policies.roleBinding },
  "networking.k8s.io/Ingress": { strategy: policies.ingress },
  "networking.k8s.io/IngressClass": { strategy: policies.ingressClass },
  "networking.k8s.io/NetworkPolicy": { strategy: policies.networkPolicy },
  "policy/PodDisruptionBudget": { allowUnconditionalUpdate: false, strategy: policies.podDisruptionBudget },
  "autoscaling/HorizontalPodAutoscaler": { ...noGeneration, strategy: policies.horizontalPodAutoscaler },
  "apiextensions.k8s.io/CustomResourceDefinition": {
    allowUnconditionalUpdate: false,
    strategy: policies.customResourceDefinition,
  },
  "storage.k8s.io/StorageClass": { ...returnsDeleted, strategy: storageClass },
  "storage.k8s.io/CSIDriver": { ...returnsDeleted, allowUnconditionalUpdate: false, strategy: csiDriver },
  "coordination.k8s.io/Lease": {
    ...noGeneration,
    createOnUpdate: true,
    allowUnconditionalUpdate: false,
    strategy: policies.lease,
  },
  "events.k8s.io/Event": { ...noGeneration, createOnUpdate: true, strategy: eventsV1Event },
  "scheduling.k8s.io/PriorityClass": { strategy: policies.priorityClass },
  "admissionregistration.k8s.io/ValidatingWebhookConfiguration": {
    allowUnconditionalUpdate: false,
    strategy: policies.validatingWebhooks,
  },
  "admissionregistration.k8s.io/MutatingWebhookConfiguration": {
    allowUnconditionalUpdate: false,
    strategy: policies.mutatingWebhooks,
  },
  "discovery.k8s.io/EndpointSlice": { strategy: endpointSlice },
  "apiregistration.k8s.io/APIService": {
    ...noGeneration,
    allowUnconditionalUpdate: false,
    statusResetFields: [["metadata"]],
    strategy: policies.apiService,
  },
};

/** The status fields that Go serializes even when they are unset. */
export interface StatusDefaults {
  /** The time fields of `status.conditions[]`, which are null when unset. */
  conditionTimes: readonly string[];
  /** The fields of `status`, each with its zero value. */
  zeros: readonly (readonly [string, JsonValue])[];
}

/** Returns the rules of a kind, extending its defaulting with the zero values of its status. */
export function getKindRules(group: string, kind: string, defaults: StatusDefaults): KindRules {
  const rules = RULES[`${group}/${kind}`] ?? {};
  if (defaults.conditionTimes.length === 0 && defaults.zeros.length === 0) return rules;
  const { prepare, ...rest } = rules.strategy ?? {};
  return {
    ...rules,
    strategy: {
      ...rest,
      prepare(object, old) {
        prepare?.(object, old);
        setStatusDefaults(object, defaults);
      },
    },
  };
}

function setStatusDefaults(object: JsonObject, { conditionTimes, zeros }: StatusDefaults): void {
  const status = asObject(object.status);
  if (!status) return;
  for (const [field, value] of zeros) setDefault(status, field, structuredClone(value));
  for (const condition of getItems(status, "conditions")) {
    for (const field of conditionTimes) setDefault(condition, field, null);
  }
}
