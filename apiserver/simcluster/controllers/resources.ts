/** The resources that the simulated controllers read and write. @module */
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { builtinResource } from "../../../shared/api/mod.ts";

export const RESOURCES = {
  Namespace: builtinResource("", "namespaces", "Namespace", false),
  Node: builtinResource("", "nodes", "Node", false),
  Pod: builtinResource("", "pods", "Pod"),
  Event: builtinResource("", "events", "Event"),
  Service: builtinResource("", "services", "Service"),
  Secret: builtinResource("", "secrets", "Secret"),
  ServiceAccount: builtinResource("", "serviceaccounts", "ServiceAccount"),
  PersistentVolume: builtinResource("", "persistentvolumes", "PersistentVolume", false),
  PersistentVolumeClaim: builtinResource("", "persistentvolumeclaims", "PersistentVolumeClaim"),
  ReplicationController: builtinResource("", "replicationcontrollers", "ReplicationController"),
  Deployment: builtinResource("apps", "deployments", "Deployment"),
  StatefulSet: builtinResource("apps", "statefulsets", "StatefulSet"),
  DaemonSet: builtinResource("apps", "daemonsets", "DaemonSet"),
  ReplicaSet: builtinResource("apps", "replicasets", "ReplicaSet"),
  Job: builtinResource("batch", "jobs", "Job"),
  Ingress: builtinResource("networking.k8s.io", "ingresses", "Ingress"),
  PodDisruptionBudget: builtinResource("policy", "poddisruptionbudgets", "PodDisruptionBudget"),
  StorageClass: builtinResource("storage.k8s.io", "storageclasses", "StorageClass", false),
  ClusterRole: builtinResource("rbac.authorization.k8s.io", "clusterroles", "ClusterRole", false),
  APIService: builtinResource("apiregistration.k8s.io", "apiservices", "APIService", false),
} as const satisfies Record<string, Resource>;
