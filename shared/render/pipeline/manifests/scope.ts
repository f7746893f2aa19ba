import { isObject } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";

export type Scope = "Namespaced" | "Cluster";

/** The built-in cluster-scoped kinds, which need no discovery request. */
const CLUSTER_SCOPED_KINDS = new Set([
  "/Namespace",
  "/Node",
  "/PersistentVolume",
  "apiextensions.k8s.io/CustomResourceDefinition",
  "apiregistration.k8s.io/APIService",
  "admissionregistration.k8s.io/MutatingWebhookConfiguration",
  "admissionregistration.k8s.io/ValidatingWebhookConfiguration",
  "admissionregistration.k8s.io/ValidatingAdmissionPolicy",
  "admissionregistration.k8s.io/ValidatingAdmissionPolicyBinding",
  "certificates.k8s.io/CertificateSigningRequest",
  "flowcontrol.apiserver.k8s.io/FlowSchema",
  "flowcontrol.apiserver.k8s.io/PriorityLevelConfiguration",
  "networking.k8s.io/IngressClass",
  "node.k8s.io/RuntimeClass",
  "rbac.authorization.k8s.io/ClusterRole",
  "rbac.authorization.k8s.io/ClusterRoleBinding",
  "scheduling.k8s.io/PriorityClass",
  "storage.k8s.io/CSIDriver",
  "storage.k8s.io/CSINode",
  "storage.k8s.io/StorageClass",
  "storage.k8s.io/VolumeAttachment",
]);
/** The built-in groups in which every kind that is not listed above is namespaced. */
const NAMESPACED_GROUPS = new Set([
  "",
  "apps",
  "autoscaling",
  "batch",
  "coordination.k8s.io",
  "discovery.k8s.io",
  "policy",
  "rbac.authorization.k8s.io",
]);

/** Returns an offline scope lookup for built-in kinds and for the kinds that `objects` define. */
export function createScopeLookup(
  objects: readonly Unstructured[],
): (group: string, kind: string) => Scope | undefined {
  const defined = new Map<string, Scope>();
  for (const object of objects) {
    const spec = object.spec;
    if (object.kind !== "CustomResourceDefinition" || !isObject(spec) || !isObject(spec.names)) continue;
    if (parseApiVersion(object.apiVersion).group !== "apiextensions.k8s.io") continue;
    if (spec.scope !== "Namespaced" && spec.scope !== "Cluster") continue;
    defined.set(`${String(spec.group)}/${String(spec.names.kind)}`, spec.scope);
  }
  return (group, kind) => {
    const key = `${group}/${kind}`;
    if (CLUSTER_SCOPED_KINDS.has(key)) return "Cluster";
    return defined.get(key) ?? (NAMESPACED_GROUPS.has(group) ? "Namespaced" : undefined);
  };
}
