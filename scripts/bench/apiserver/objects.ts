/** Objects and requests that the benchmark sends to both servers. The load generator substitutes `{n}`. @module */
import { API_VERSION } from "../../../shared/api/mod.ts";
import type { Job } from "./servers.ts";

/** Namespaces for the few Releases that workloads write and for the many Releases that they list. */
export const SMALL_NAMESPACE = "bench";
export const LARGE_NAMESPACE = "many";
const GROUP = `/apis/${API_VERSION}/namespaces`;
const TIMESTAMP = "2026-01-01T00:00:00Z";

export const collectionPath = (namespace: string, plural = "releases"): string => `${GROUP}/${namespace}/${plural}`;

const apply = (path: string, manager: string, object: unknown): Job["request"] => ({
  method: "PATCH",
  path: `${path}?fieldManager=${manager}&force=true`,
  contentType: "application/apply-patch+yaml",
  body: JSON.stringify(object),
});

/** Returns a Release with a spec of about 2 KB. */
export function release(namespace: string, name: string): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (let i = 0; i < 12; i++) {
    values[`component${i}`] = {
      enabled: true,
      replicas: i,
      image: { repository: `registry.local/app-${i}`, tag: "v1.2.3" },
    };
  }
  return {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, namespace, labels: { team: "a", app: name } },
    spec: {
      cluster: { name: "cluster-1" },
      source: { chart: { registry: "charts", name: "web", version: "1.2.3" } },
      render: { type: "Helm", helm: { releaseName: "web", values } },
      drift: { mode: "Report", ignore: [{ kind: "Deployment", paths: ["/spec/replicas", "/metadata/annotations"] }] },
      healthRules: [{
        group: "apps",
        kind: "Deployment",
        healthy: "object.status.readyReplicas == object.spec.replicas",
      }],
      retentionPolicy: { count: 10 },
    },
  };
}

const condition = (type: string, change: string) => ({
  type,
  status: "True",
  reason: "Bench",
  message: `change ${change}.`,
  observedGeneration: 1,
  lastTransitionTime: TIMESTAMP,
});

function statusApply(namespace: string, name: string, manager: string, status: unknown): Job["request"] {
  const object = { apiVersion: API_VERSION, kind: "Release", metadata: { name, namespace }, status };
  return apply(`${collectionPath(namespace)}/${name}/status`, manager, object);
}

/** Returns a status apply like that of the Release controller. `change` makes each request differ from the last. */
export const controllerStatus = (namespace: string, name: string, change: string): Job["request"] =>
  statusApply(namespace, name, "convoy-release-controller", {
    conditions: ["Applied", "RolloutSucceeded"].map((type) => condition(type, change)),
    observedGeneration: 1,
    reconciledAt: TIMESTAMP,
    renderRef: `sha256-${change}`,
    source: { revision: `main@sha1:${change}`, digest: `sha256:${change}` },
    waves: [{ wave: 0, objects: 12, applied: 12, healthy: 12 }],
    resolvedRetentionPolicy: { count: 10 },
  });

/** Returns status applies like those of the drift loop and the health loop. */
export const observerStatuses = (namespace: string, name: string): Job["request"][] => [
  statusApply(namespace, name, "convoy-drift", { conditions: [condition("InSync", "0")] }),
  statusApply(namespace, name, "convoy-health", {
    conditions: [condition("Healthy", "0")],
    healthSummary: { healthy: 12, progressing: 0, degraded: 0, suspended: 0, missing: 0, unknown: 0 },
  }),
];

/** Returns a request that applies a complete Release, as a GitOps tool does. */
export const applyRelease = (namespace: string, name: string): Job["request"] =>
  apply(`${collectionPath(namespace)}/${name}`, "gitops", release(namespace, name));

export const createRelease = (namespace: string, name: string): Job["request"] => ({
  method: "POST",
  path: collectionPath(namespace),
  contentType: "application/json",
  body: JSON.stringify(release(namespace, name)),
});

/** Returns a request that applies an inventory in which one entry changes every time. */
export function applyInventory(name: string, entries: number): Job["request"] {
  const inventory = Array.from({ length: entries }, (_, i) => ({
    group: "apps",
    kind: "Deployment",
    namespace: "ns",
    name: `app-${i}`,
    version: "v1",
    renderRef: i === 7 ? "sha256-{n}" : "sha256-0",
    wave: 0,
  }));
  return apply(`${collectionPath(SMALL_NAMESPACE, "releaseinventories")}/${name}`, "convoy-release-inventory", {
    apiVersion: API_VERSION,
    kind: "ReleaseInventory",
    metadata: { name, namespace: SMALL_NAMESPACE },
    inventory,
  });
}

/** Returns a request that creates a Release with the observers' managedFields, as a restore from backup does. */
export function createWithManagedFields(namespace: string, name: string): Job["request"] {
  const entry = (manager: string, status: unknown) => ({
    manager,
    operation: "Apply",
    apiVersion: API_VERSION,
    time: TIMESTAMP,
    fieldsType: "FieldsV1",
    fieldsV1: { "f:status": status },
    subresource: "status",
  });
  const owned = { ".": {}, "f:type": {}, "f:status": {}, "f:reason": {}, "f:message": {}, "f:lastTransitionTime": {} };
  const object = release(namespace, name);
  (object.metadata as Record<string, unknown>).managedFields = [
    entry("convoy-drift", { "f:conditions": { 'k:{"type":"InSync"}': owned } }),
    entry("convoy-health", {
      "f:conditions": { 'k:{"type":"Healthy"}': owned },
      "f:healthSummary": { "f:healthy": {}, "f:progressing": {}, "f:degraded": {}, "f:missing": {}, "f:unknown": {} },
    }),
  ];
  return { ...createRelease(namespace, name), body: JSON.stringify(object) };
}
