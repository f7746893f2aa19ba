/** One object of many kinds, each with a change to one field of its manifest. @module */
import type { JsonValue } from "../../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";

export interface DriftCase {
  object: Unstructured;
  /** The path that drift must report. A list item in it is always the first one. */
  path: string;
  value: JsonValue;
}

export function workload(
  app: string,
  pod: object = {},
  image = "img:1",
): { selector: object; template: { metadata: object; spec: object } } {
  // The server normalizes the quantities and drops the empty value, so only a dry run can find these in sync.
  const resources = { requests: { cpu: "0.01" }, limits: { cpu: "0.5", memory: "65536Ki" } };
  const env = [{ name: "EMPTY", value: "" }];
  const containers = [{ name: "c", image, ports: [{ containerPort: 80 }], resources, env }];
  return {
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec: { containers, ...pod } },
  };
}

/** @param id the name of the namespace and of each object */
export function driftCases(id: string): DriftCase[] {
  const group = `${id}.example`;
  const image = "/spec/template/spec/containers[name=c]/image";
  const rbac = "rbac.authorization.k8s.io/v1";
  const net = "networking.k8s.io/v1";
  const storage = "storage.k8s.io/v1";
  const admission = "admissionregistration.k8s.io/v1";
  const selector = { matchLabels: { [id]: "none" } };
  const labels = { tier: "a" };
  const rules = (verb: string) => [{ apiGroups: [""], resources: ["pods"], verbs: [verb] }];
  const subjects = (name: string) => [{ kind: "User", name: `${id}-${name}` }];
  const binding = (kind: string) => ({
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind, name: id },
    subjects: subjects("a"),
  });
  const job = { template: workload("job", { restartPolicy: "Never" }, "job:1").template, activeDeadlineSeconds: 600 };
  const volume = { accessModes: ["ReadWriteOnce"], storageClassName: id };
  const claim = { ...volume, resources: { requests: { storage: "1024Mi" } } };
  // Without rules, the webhook is never called.
  const webhooks = [{
    name: "a.b.example",
    clientConfig: { service: { namespace: id, name: id } },
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
    timeoutSeconds: 5,
  }];
  const limits = (cpu: string) => [{ type: "Container", max: { cpu } }];
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const rows: [string, string, Record<string, unknown>, string, JsonValue][] = [
    ["v1", "Namespace", { metadata: { labels } }, "/metadata/labels/tier", "b"],
    ["v1", "ConfigMap", { data: { a: "1" }, binaryData: { b: "AA==" } }, "/data/a", "2"],
    ["v1", "Secret", { stringData: { a: "1" } }, "/data/a", btoa("hunter2")],
    ["v1", "ServiceAccount", { automountServiceAccountToken: false }, "/automountServiceAccountToken", true],
    [
      "v1",
      "Service",
      { spec: { type: "NodePort", selector: { app: "web" }, ports: [{ port: 80, targetPort: 80 }] } },
      "/spec/ports[port=80,protocol=TCP]/targetPort",
      81,
    ],
    ["v1", "Pod", { spec: workload("pod").template.spec }, "/spec/containers[name=c]/image", "img:2"],
    ["v1", "ReplicationController", { spec: { template: workload("rc").template } }, image, "img:2"],
    [
      "v1",
      "PersistentVolume",
      { spec: { ...volume, capacity: { storage: "1Gi" }, hostPath: { path: "/data" } } },
      "/spec/capacity/storage",
      "2Gi",
    ],
    ["v1", "PersistentVolumeClaim", { spec: claim }, "/spec/resources/requests/storage", "2Gi"],
    ["v1", "ResourceQuota", { spec: { hard: { "count/podtemplates": 1000 } } }, "/spec/hard/count~1podtemplates", "5"],
    ["v1", "LimitRange", { spec: { limits: limits("2000m") } }, "/spec/limits", limits("3")],
    ["apps/v1", "Deployment", { spec: workload("web") }, image, "img:2"],
    ["apps/v1", "DaemonSet", { spec: workload("ds") }, image, "img:2"],
    ["apps/v1", "ReplicaSet", { spec: { ...workload("rs"), replicas: 1 } }, "/spec/replicas", 0],
    [
      "apps/v1",
      "StatefulSet",
      { spec: { ...workload("sts"), replicas: 0, volumeClaimTemplates: [{ metadata: { name: "d" }, spec: claim }] } },
      image,
      "img:2",
    ],
    ["batch/v1", "Job", { spec: job }, "/spec/activeDeadlineSeconds", 700],
    [
      "batch/v1",
      "CronJob",
      { spec: { schedule: "@yearly", jobTemplate: { spec: job } } },
      "/spec/schedule",
      "@monthly",
    ],
    [
      "autoscaling/v2",
      "HorizontalPodAutoscaler",
      { spec: { scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: id }, maxReplicas: 3 } },
      "/spec/maxReplicas",
      4,
    ],
    ["policy/v1", "PodDisruptionBudget", { spec: { selector, maxUnavailable: 1 } }, "/spec/maxUnavailable", "50%"],
    [
      net,
      "Ingress",
      { spec: { defaultBackend: { service: { name: id, port: { number: 80 } } } } },
      "/spec/defaultBackend/service/port/number",
      81,
    ],
    [net, "IngressClass", { metadata: { labels }, spec: { controller: `${group}/c` } }, "/metadata/labels/tier", "b"],
    [
      net,
      "NetworkPolicy",
      { spec: { podSelector: {}, ingress: [{ ports: [{ port: 80 }] }], egress: [] } },
      "/spec/ingress",
      [{}],
    ],
    [rbac, "Role", { rules: rules("get") }, "/rules", rules("list")],
    [rbac, "ClusterRole", { rules: rules("get") }, "/rules", rules("list")],
    [rbac, "RoleBinding", binding("Role"), "/subjects", subjects("b")],
    [rbac, "ClusterRoleBinding", binding("ClusterRole"), "/subjects", subjects("b")],
    [
      storage,
      "StorageClass",
      { provisioner: group, allowVolumeExpansion: true, mountOptions: ["ro"] },
      "/mountOptions",
      ["rw"],
    ],
    [storage, "CSIDriver", { spec: { requiresRepublish: false } }, "/spec/requiresRepublish", true],
    [
      "scheduling.k8s.io/v1",
      "PriorityClass",
      { value: 1, globalDefault: false, description: "a" },
      "/description",
      "b",
    ],
    [
      "node.k8s.io/v1",
      "RuntimeClass",
      { handler: "h", overhead: { podFixed: { cpu: 1 } } },
      "/overhead/podFixed/cpu",
      "2",
    ],
    ["coordination.k8s.io/v1", "Lease", { spec: { leaseDurationSeconds: 5 } }, "/spec/leaseDurationSeconds", 6],
    [admission, "ValidatingWebhookConfiguration", { webhooks }, "/webhooks[name=a.b.example]/timeoutSeconds", 6],
    [admission, "MutatingWebhookConfiguration", { webhooks }, "/webhooks[name=a.b.example]/timeoutSeconds", 6],
    [
      "apiextensions.k8s.io/v1",
      "CustomResourceDefinition",
      {
        metadata: { name: `widgets.${group}` },
        spec: {
          group,
          scope: "Namespaced",
          names: { kind: "Widget", plural: "widgets", categories: ["a"] },
          versions: [{ name: "v1", served: true, storage: true, schema }],
        },
      },
      "/spec/names/categories",
      ["b"],
    ],
    [`${group}/v1`, "Widget", { spec: { size: 1, parts: [] } }, "/spec/size", 2],
  ];
  return rows.map(([apiVersion, kind, { metadata, ...content }, path, value]) => ({
    object: { apiVersion, kind, metadata: { name: id, ...metadata as object }, ...content } as Unstructured,
    path,
    value,
  }));
}
