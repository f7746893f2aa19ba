import assert from "node:assert/strict";
import { manifest } from "../../../tests/support/observer/health_table.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { assess } from "./assess.ts";
import { comparePods } from "./outdated_pods.ts";

Deno.test("a status that counts outdated Pods marks a healthy workload", () => {
  const counts = { observedGeneration: 1, replicas: 2, readyReplicas: 2, availableReplicas: 2, updatedReplicas: 1 };
  const nodes = { desiredNumberScheduled: 2, currentNumberScheduled: 2, numberReady: 2, numberAvailable: 2 };
  const onDelete = { updateStrategy: { type: "OnDelete" } };
  const read = (apiVersion: string, kind: string, spec: object, status: object = {}): string => {
    const parts = { spec: { replicas: 2, ...spec }, status: { ...counts, ...status } };
    const { state, hasOutdatedPods } = assess(manifest(apiVersion, kind, parts, { generation: 1 }));
    return `${state} ${hasOutdatedPods ?? false}`;
  };
  assert.equal(read("apps/v1", "DaemonSet", onDelete, { ...nodes, updatedReplicas: undefined }), "Healthy true");
  assert.equal(read("apps/v1", "Deployment", { paused: true }), "Suspended true");
  assert.equal(read("apps/v1", "Deployment", { paused: true }, { updatedReplicas: 2 }), "Suspended false");
  assert.equal(read("demo.example/v1", "Database", onDelete), "Healthy true");
  assert.equal(read("demo.example/v1", "Database", onDelete, { updatedReplicas: undefined }), "Healthy false");
  const reverted = { currentRevision: "a", updateRevision: "a" };
  assert.equal(read("apps/v1", "StatefulSet", onDelete, reverted), "Healthy true");
  assert.equal(read("apps/v1", "StatefulSet", {}, reverted), "Progressing false");
});

Deno.test("a Pod is updated if it equals the template or is newer than it", () => {
  const container = { name: "web", image: "web:1", env: [{ name: "A" }], resources: { limits: { cpu: "1" } } };
  const admitted = {
    containers: [{
      ...container,
      resources: { limits: { cpu: "1" }, requests: { cpu: "1" } },
      volumeMounts: [{ name: "kube-api-access-x" }],
    }],
    volumes: [{ name: "kube-api-access-x" }],
    tolerations: [{ key: "node.kubernetes.io/not-ready" }],
    serviceAccountName: "default",
    nodeName: "n1",
    priority: 0,
  };
  const isOutdated = (spec: JsonObject, createdAt = "2026-01-01T00:00:10Z"): boolean => {
    const managedFields = [{ time: "2026-01-01T00:00:10Z", fieldsV1: { "f:spec": { "f:template": {} } } }];
    const owner = { metadata: { uid: "u", generation: 2, managedFields }, spec: { template: { spec } } };
    const pod = {
      metadata: { ownerReferences: [{ uid: "u" }], creationTimestamp: createdAt },
      spec: admitted,
      status: { conditions: [{ type: "Ready", status: "True" }] },
    };
    return comparePods(owner, [pod], { state: "Healthy", message: "" }).hasOutdatedPods ?? false;
  };
  assert.equal(isOutdated({ containers: [container] }), false);
  for (const change of [{ image: "web:2" }, { env: [] }, { resources: {} }, { args: ["-v"] }]) {
    assert.equal(isOutdated({ containers: [{ ...container, ...change }] }), true, JSON.stringify(change));
    assert.equal(isOutdated({ containers: [{ ...container, ...change }] }, "2026-01-01T00:00:11Z"), false);
  }
  assert.equal(isOutdated({ containers: [container], serviceAccountName: "web" }), true);
});
