/** Creates Releases with given conditions on an API server that runs no controller. @module */
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { release } from "../apiserver/server.ts";

/** Maps a condition type to the message with which it is False. The other conditions are True. */
export type Failures = Partial<Record<"Applied" | "InSync" | "Healthy" | "RolloutSucceeded", string>>;

const REASONS = { Applied: "ApplyFailed", InSync: "Drifted", Healthy: "Degraded", RolloutSucceeded: "Failed" };

/** Creates or updates the Release APPLICATION-CLUSTER. */
export async function putRelease(
  client: KubeClient,
  application: string,
  cluster: string,
  failures: Failures = {},
  namespace = "default",
  extra: { spec?: object; status?: object } = {},
): Promise<void> {
  const { metadata, spec } = release(`${application}-${cluster}`, namespace);
  const header = { apiVersion: API_VERSION, kind: "Release", metadata };
  const options = { fieldManager: "test" };
  const object = { ...header, spec: { ...spec, cluster: { name: cluster }, ...extra.spec } } as KubeObject;
  const observedGeneration = (await client.apply(RELEASES, object, options)).metadata.generation;
  const conditions = Object.entries(REASONS).map(([type, reason]) => {
    const message = failures[type as keyof Failures];
    const result = message ? { status: "False", reason, message } : { status: "True", reason: type, message: "" };
    return { type, ...result, observedGeneration, lastTransitionTime: "2026-01-01T00:00:00Z" };
  });
  await client.apply(RELEASES, { ...header, status: { conditions, ...extra.status } } as KubeObject, {
    ...options,
    subresource: "status",
  });
}

/** Creates a namespace and lets a user view only that. */
export async function addTenant(client: KubeClient, namespace: string, user: string): Promise<void> {
  const group = "rbac.authorization.k8s.io";
  await client.create({ group: "", version: "v1", plural: "namespaces", kind: "Namespace", namespaced: false }, {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: namespace },
  });
  await client.create({ group, version: "v1", plural: "rolebindings", kind: "RoleBinding", namespaced: true }, {
    apiVersion: `${group}/v1`,
    kind: "RoleBinding",
    metadata: { name: "view", namespace },
    roleRef: { apiGroup: group, kind: "ClusterRole", name: "view" },
    subjects: [{ apiGroup: group, kind: "User", name: user }],
  } as KubeObject);
}
