/** The resources that the simulated controllers read and write. @module */
import type { Resource } from "../../../shared/kube/client/mod.ts";

function resource(group: string, plural: string, kind: string, namespaced = true): Resource {
  return { group, version: "v1", plural, kind, namespaced };
}

export const RESOURCES = {
  Namespace: resource("", "namespaces", "Namespace", false),
  Node: resource("", "nodes", "Node", false),
  Pod: resource("", "pods", "Pod"),
  Event: resource("", "events", "Event"),
  Service: resource("", "services", "Service"),
  Secret: resource("", "secrets", "Secret"),
  ServiceAccount: resource("", "serviceaccounts", "ServiceAccount"),
  PersistentVolume: resource("", "persistentvolumes", "PersistentVolume", false),
  PersistentVolumeClaim: resource("", "persistentvolumeclaims", "PersistentVolumeClaim"),
  ReplicationController: resource("", "replicationcontrollers", "ReplicationController"),
  Deployment: resource("apps", "deployments", "Deployment"),
  StatefulSet: resource("apps", "statefulsets", "StatefulSet"),
  DaemonSet: resource("apps", "daemonsets", "DaemonSet"),
  ReplicaSet: resource("apps", "replicasets", "ReplicaSet"),
  Job: resource("batch", "jobs", "Job"),
  Ingress: resource("networking.k8s.io", "ingresses", "Ingress"),
  PodDisruptionBudget: resource("policy", "poddisruptionbudgets", "PodDisruptionBudget"),
  StorageClass: resource("storage.k8s.io", "storageclasses", "StorageClass", false),
  ClusterRole: resource("rbac.authorization.k8s.io", "clusterroles", "ClusterRole", false),
  APIService: resource("apiregistration.k8s.io", "apiservices", "APIService", false),
} as const satisfies Record<string, Resource>;
