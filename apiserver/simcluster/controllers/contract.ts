/** The resources of the simulated controllers, and their interfaces to the engine that runs them. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import type { FaultState } from "../faults.ts";
import type { Delays } from "../types.ts";
import { builtinResource } from "../../../shared/api/mod.ts";

/** Reads from storage and writes through the API. Returned objects are copies that the caller may modify. */
export interface SimStore {
  get(resource: Resource, namespace: string, name: string): Promise<JsonObject | undefined>;
  list(resource: Resource, namespace?: string): Promise<JsonObject[]>;
  /** Creates the object unless it already exists. */
  create(resource: Resource, object: JsonObject): Promise<void>;
  /** Replaces the object. Conflicts are ignored, because the competing write triggers another reconcile. */
  update(resource: Resource, object: JsonObject): Promise<void>;
  /** Replaces the status if it has changed. Conflicts are ignored. */
  writeStatus(resource: Resource, object: JsonObject, status: JsonObject): Promise<void>;
  remove(resource: Resource, namespace: string, name: string): Promise<void>;
}

/** The in-memory rollout state of a workload, cached by UID between reconciles. */
export interface Rollout {
  /** Hash of the current pod template. */
  hash: string;
  /** Hash of the last fully rolled out template, or an empty string if there is none. */
  stableHash: string;
  replicas: number;
  /** Whether the pods of the current template fail. */
  crash: boolean;
  /** Whether an injected fault crashes all pods, including those of the previous template. */
  allPodsCrash: boolean;
  /** Time at which the pods become ready, in ms since the epoch. */
  readyAt: number;
  /** The progress deadline, in ms since the epoch. */
  deadlineAt: number;
  /** Whether the rollout has completed. Later crashes do not count against the progress deadline. */
  complete: boolean;
  /** The pods that have exited or were deleted since then, by name. A deleted one is down once it has been recreated. */
  disrupted?: Map<string, "Deleted" | "Down">;
  /**
   * Whether the workload's status is computed from its Pods instead of from `readyAt`. It becomes true when one of the
   * Pods is on a lost node. It becomes false again when all Pods are updated and ready.
   */
  countsPods?: boolean;
}

/** Returns the state for kinds that have no pod template to track and only wait until `readyAt`. */
export function createTimedRollout(readyAt: number): Rollout {
  return {
    hash: "",
    stableHash: "",
    replicas: 0,
    crash: false,
    allPodsCrash: false,
    readyAt,
    deadlineAt: 0,
    complete: false,
  };
}

export interface SimContext {
  store: SimStore;
  /** Current time in ms since the epoch. */
  now: number;
  delays: Delays;
  faults: FaultState;
  rollouts: Map<string, Rollout>;
  lostNodes: Set<string>;
  /** Whether ReplicaSets, Pods and claims are created for workloads. */
  children: boolean;
  /** The token that ServiceAccounts get. */
  token: string;
  /** Triggers a reconcile of another object that depends on the current one. */
  enqueue(resource: Resource, namespace: string, name: string): void;
}

export interface SimController {
  resource: Resource;
  /** Returns the requeue delay in ms, or undefined to wait for the next change. */
  reconcile(object: JsonObject, ctx: SimContext): Promise<number | undefined>;
  /** Called with the last state of a deleted object. */
  onDelete?(object: JsonObject, ctx: SimContext): Promise<void>;
}

/** The resources that the simulated controllers read and write. */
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
