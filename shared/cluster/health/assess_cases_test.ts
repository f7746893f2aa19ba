import type { HealthContext } from "./types.ts";
import {
  availableStatus,
  deployment,
  exceeded,
  manifest,
  statefulSet,
  testHealth,
  trueCondition,
  updatingStatus,
} from "../../../tests/support/observer/health_table.ts";

testHealth("stale status", [
  [
    "a failure from a previous generation",
    deployment(7, { observedGeneration: 6, replicas: 2, readyReplicas: 2, conditions: [exceeded] }),
    "Progressing",
    /generation 7/,
  ],
  [
    "a new DaemonSet without observedGeneration",
    manifest("apps/v1", "DaemonSet", { status: {} }, { generation: 1 }),
    "Progressing",
  ],
  [
    "a Recreate rollout before the new Pods exist",
    deployment(3, { observedGeneration: 3 }, { replicas: 1, strategy: { type: "Recreate" } }),
    "Progressing",
    "0 of 1 updated",
  ],
  [
    "a failure in the current generation",
    deployment(7, { observedGeneration: 7, replicas: 2, updatedReplicas: 1, conditions: [exceeded] }),
    "Degraded",
    "ProgressDeadlineExceeded: too long",
  ],
  ["a new Deployment without status", manifest("apps/v1", "Deployment", {}, { generation: 1 }), "Progressing"],
  [
    "a new StatefulSet without observedGeneration",
    manifest("apps/v1", "StatefulSet", { status: { replicas: 1 } }),
    "Progressing",
  ],
  ["a new ReplicaSet without observedGeneration", manifest("apps/v1", "ReplicaSet", { status: {} }), "Progressing"],
  ["a new ReplicationController", manifest("v1", "ReplicationController", { status: {} }), "Progressing"],
  [
    "a custom resource with a stale Ready condition",
    manifest("demo.example/v1", "App", {
      status: { observedGeneration: 1, conditions: [{ type: "Ready", status: "True" }] },
    }, { generation: 2 }),
    "Progressing",
  ],
  [
    "a custom resource with a stale Stalled condition",
    manifest("demo.example/v1", "App", {
      status: { observedGeneration: 1, conditions: [{ type: "Stalled", status: "True" }] },
    }, { generation: 2 }),
    "Progressing",
  ],
  [
    "a condition with its own old observedGeneration",
    manifest("demo.example/v1", "App", {
      status: { conditions: [{ type: "Ready", status: "True", observedGeneration: 1 }] },
    }, { generation: 2 }),
    "Progressing",
  ],
  [
    "a stale Failed condition and a current Ready condition",
    manifest("demo.example/v1", "App", {
      status: {
        conditions: [
          { type: "Failed", status: "True", observedGeneration: 1 },
          { type: "Ready", status: "True", observedGeneration: 2 },
        ],
      },
    }, { generation: 2 }),
    "Healthy",
  ],
  [
    "an old PodDisruptionBudget status",
    manifest("policy/v1", "PodDisruptionBudget", { status: { observedGeneration: 1 } }, { generation: 2 }),
    "Progressing",
  ],
  [
    "a resumed Job with a stale Suspended condition",
    manifest("batch/v1", "Job", { spec: { suspend: false }, status: { conditions: [trueCondition("Suspended")] } }),
    "Progressing",
  ],
  [
    "a resized Pod with a stale Ready condition",
    manifest("v1", "Pod", {
      status: {
        observedGeneration: 1,
        phase: "Running",
        conditions: [trueCondition("Ready", { observedGeneration: 1 })],
      },
    }, { generation: 2 }),
    "Progressing",
  ],
  [
    "an observedGeneration that is higher than the generation",
    deployment(1, { ...availableStatus, observedGeneration: 9 }),
    "Progressing",
  ],
]);

const WITH_CLASSES: HealthContext = {
  storageClass: (name) =>
    ({ std: { volumeBindingMode: "WaitForFirstConsumer" }, now: { volumeBindingMode: "Immediate" } })[name ?? "std"],
};

const claim = (spec: object, status: object = { phase: "Pending" }, metadata = {}) =>
  manifest("v1", "PersistentVolumeClaim", { spec, status }, metadata);

testHealth("objects that may wait indefinitely", [
  [
    "a claim of a WaitForFirstConsumer class",
    claim({ storageClassName: "std" }),
    "Healthy",
    "waiting for the first consumer",
    WITH_CLASSES,
  ],
  [
    "a claim whose default class is WaitForFirstConsumer",
    claim({}),
    "Healthy",
    "waiting for the first consumer",
    WITH_CLASSES,
  ],
  [
    "a claim without status yet",
    manifest("v1", "PersistentVolumeClaim", { spec: { storageClassName: "std" } }),
    "Healthy",
    undefined,
    WITH_CLASSES,
  ],
  ["a claim of an Immediate class", claim({ storageClassName: "now" }), "Progressing", undefined, WITH_CLASSES],
  ["a claim whose class is not known", claim({ storageClassName: "nix" }), "Progressing", undefined, WITH_CLASSES],
  ["a claim without class lookup", claim({ storageClassName: "std" }), "Progressing"],
  ["a claim with an empty storageClassName", claim({ storageClassName: "" }), "Progressing", undefined, WITH_CLASSES],
  [
    "a claim that names its volume",
    claim({ storageClassName: "std", volumeName: "pv1" }),
    "Progressing",
    undefined,
    WITH_CLASSES,
  ],
  [
    "a claim whose consumer has a node",
    claim({ storageClassName: "std" }, { phase: "Pending" }, {
      annotations: { "volume.kubernetes.io/selected-node": "n1" },
    }),
    "Progressing",
    undefined,
    WITH_CLASSES,
  ],
  ["a bound claim", claim({ storageClassName: "now" }, { phase: "Bound" }), "Healthy"],
  ["a lost claim", claim({}, { phase: "Lost" }), "Degraded"],
  [
    "an OnDelete StatefulSet",
    statefulSet({ replicas: 3, updateStrategy: { type: "OnDelete" } }, { ...updatingStatus, updatedReplicas: 0 }),
    "Healthy",
    /0 of 3 updated/,
  ],
  [
    "an OnDelete StatefulSet with a stale status",
    statefulSet({ replicas: 3, updateStrategy: { type: "OnDelete" } }, updatingStatus, 3),
    "Progressing",
  ],
  [
    "an OnDelete StatefulSet with unready Pods",
    statefulSet({ replicas: 3, updateStrategy: { type: "OnDelete" } }, { ...updatingStatus, readyReplicas: 1 }),
    "Progressing",
    "1 of 3 ready",
  ],
  [
    "a partitioned StatefulSet",
    statefulSet({ replicas: 3, updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 2 } } }, {
      ...updatingStatus,
      updatedReplicas: 1,
    }),
    "Healthy",
    "1 of 3 updated (partition 2)",
  ],
  [
    "a partitioned StatefulSet that is still updating",
    statefulSet({ replicas: 5, updateStrategy: { rollingUpdate: { partition: 2 } } }, {
      ...updatingStatus,
      replicas: 5,
      readyReplicas: 5,
      updatedReplicas: 2,
    }),
    "Progressing",
    "2 of 3 updated (partition 2)",
  ],
  [
    "a partition beyond the number of replicas",
    statefulSet({ replicas: 3, updateStrategy: { rollingUpdate: { partition: 9 } } }, {
      ...updatingStatus,
      updatedReplicas: 0,
    }),
    "Healthy",
    "0 of 3 updated (partition 9); lower the partition so that a Pod runs the new template",
  ],
  [
    "an OnDelete DaemonSet",
    manifest("apps/v1", "DaemonSet", {
      spec: { updateStrategy: { type: "OnDelete" } },
      status: {
        observedGeneration: 1,
        desiredNumberScheduled: 3,
        currentNumberScheduled: 3,
        numberReady: 3,
        numberAvailable: 3,
      },
    }, { generation: 1 }),
    "Healthy",
    "0 of 3 updated (OnDelete); delete the outdated Pods to finish the rollout",
  ],
  [
    "an Ingress without address",
    manifest("networking.k8s.io/v1", "Ingress", { status: { loadBalancer: { ingress: [{}] } } }),
    "Healthy",
  ],
  ["an Ingress without status", manifest("networking.k8s.io/v1", "Ingress", {}), "Healthy"],
  [
    "an Ingress with address",
    manifest("networking.k8s.io/v1", "Ingress", { status: { loadBalancer: { ingress: [{ ip: "10.0.0.1" }] } } }),
    "Healthy",
    "10.0.0.1",
  ],
  [
    "a LoadBalancer without address",
    manifest("v1", "Service", { spec: { type: "LoadBalancer" }, status: { loadBalancer: {} } }),
    "Progressing",
  ],
  [
    "a LoadBalancer with an empty ingress item",
    manifest("v1", "Service", { spec: { type: "LoadBalancer" }, status: { loadBalancer: { ingress: [{}] } } }),
    "Progressing",
  ],
  [
    "a LoadBalancer with host name",
    manifest("v1", "Service", {
      spec: { type: "LoadBalancer" },
      status: { loadBalancer: { ingress: [{ hostname: "lb.example" }] } },
    }),
    "Healthy",
    "lb.example",
  ],
  ["a ClusterIP Service", manifest("v1", "Service", { spec: {} }), "Healthy"],
  [
    "a Job with parallelism 0",
    manifest("batch/v1", "Job", {
      spec: { parallelism: 0, suspend: false },
      status: { startTime: "2026-01-01T00:00:00Z" },
    }),
    "Suspended",
    "paused because spec.parallelism is 0",
  ],
]);
