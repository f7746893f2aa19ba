/** Orders objects so that dependencies are applied before the objects that use them. @module */
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";

/** Kinds in apply order. Each includes its group so that a custom kind with the same name does not match. */
const RANKS: readonly (readonly string[])[] = [
  ["/Namespace"],
  ["apiextensions.k8s.io/CustomResourceDefinition"],
  [
    "scheduling.k8s.io/PriorityClass",
    "storage.k8s.io/StorageClass",
    "storage.k8s.io/CSIDriver",
    "node.k8s.io/RuntimeClass",
    "networking.k8s.io/IngressClass",
  ],
  ["/ResourceQuota", "/LimitRange", "networking.k8s.io/NetworkPolicy", "policy/PodDisruptionBudget"],
  ["/ServiceAccount"],
  ["/Secret", "/ConfigMap"],
  ["/PersistentVolume", "/PersistentVolumeClaim"],
  ["rbac.authorization.k8s.io/ClusterRole", "rbac.authorization.k8s.io/Role"],
  ["rbac.authorization.k8s.io/ClusterRoleBinding", "rbac.authorization.k8s.io/RoleBinding"],
  ["/Service"],
  ["apps/DaemonSet", "/Pod", "/ReplicationController", "apps/ReplicaSet", "apps/Deployment", "apps/StatefulSet"],
  ["autoscaling/HorizontalPodAutoscaler", "batch/Job", "batch/CronJob"],
  ["networking.k8s.io/Ingress"],
];
/** These kinds are applied last, because they intercept later requests and may need a running backend. */
const LAST = [
  "apiregistration.k8s.io/APIService",
  "admissionregistration.k8s.io/MutatingWebhookConfiguration",
  "admissionregistration.k8s.io/ValidatingWebhookConfiguration",
  "admissionregistration.k8s.io/ValidatingAdmissionPolicy",
  "admissionregistration.k8s.io/ValidatingAdmissionPolicyBinding",
];

const ranksByKind = new Map<string, number>();
RANKS.forEach((kinds, rank) => kinds.forEach((kind) => ranksByKind.set(kind, rank)));
LAST.forEach((kind) => ranksByKind.set(kind, RANKS.length + 1));

/** Returns a kind's position in the apply order. Namespaces are 0, CRDs are 1, and custom kinds follow workloads. */
export function applyRank(group: string, kind: string): number {
  return ranksByKind.get(`${group}/${kind}`) ?? RANKS.length;
}

/** Sorts objects into apply order. Objects of equal rank keep their relative order. */
export function applyOrder<T extends Pick<Unstructured, "apiVersion" | "kind">>(objects: readonly T[]): T[] {
  return objects.map((object) => ({ object, rank: applyRank(parseApiVersion(object.apiVersion).group, object.kind) }))
    .sort((a, b) => a.rank - b.rank).map(({ object }) => object);
}
