/**
 * Builds the objects that the fault workload writes, and extracts the write IDs from the objects that it reads.
 * @module
 */
import { formatContent, type ObservedState } from "../history/mod.ts";

/** An API resource that the workload uses. */
export interface WorkloadResource {
  plural: string;
  base: string;
  apiVersion: string;
  kind: string;
  status: boolean;
}

export const CONFIG_MAPS: WorkloadResource = {
  plural: "configmaps",
  base: "/api/v1/namespaces/default/configmaps",
  apiVersion: "v1",
  kind: "ConfigMap",
  status: false,
};
export const SECRETS: WorkloadResource = {
  plural: "secrets",
  base: "/api/v1/namespaces/default/secrets",
  apiVersion: "v1",
  kind: "Secret",
  status: false,
};
export const RELEASES: WorkloadResource = {
  plural: "releases",
  base: "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases",
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "Release",
  status: true,
};
export const RESOURCES = [CONFIG_MAPS, RELEASES, SECRETS];

/** The label selector of filtered watches. It matches objects whose last write had an even ID. */
export const SELECTOR = "half=even";

/** Reports whether an object with this content matches {@link SELECTOR}. */
export function matchesWorkloadSelector(content: string): boolean {
  return Number(content.slice(0, content.indexOf("|"))) % 2 === 0;
}

// deno-lint-ignore no-explicit-any
type Json = any;

/** Returns the labels and annotations that the write `id` sets. The padding makes torn writes detectable. */
export function buildMetadata(id: string): { labels: Record<string, string>; annotations: Record<string, string> } {
  return {
    labels: { half: Number(id) % 2 === 0 ? "even" : "odd" },
    annotations: { "faults/write": id, "faults/padding": padding(id) },
  };
}

function padding(id: string): string {
  const n = Number(id);
  // Some values are long enough to be compressed or to span several database pages.
  return `${id}-`.repeat(n % 7 === 0 ? 6000 : n % 5 === 0 ? 400 : 3);
}

/** Returns a complete object for a create or apply request. */
export function buildObject(resource: WorkloadResource, name: string, id: string): Json {
  return {
    apiVersion: resource.apiVersion,
    kind: resource.kind,
    metadata: { name, namespace: "default", ...buildMetadata(id) },
    ...(resource === RELEASES ? { spec: { cluster: { name: "c" }, source: { git: { repository: "r" } } } } : {}),
    ...(resource === SECRETS ? { stringData: { secret: "plain-secret-text" } } : {}),
  };
}

/** Returns the body of an apply request to the status subresource. */
export function buildStatus(resource: WorkloadResource, name: string, manager: string, id: string): Json {
  return {
    apiVersion: resource.apiVersion,
    kind: resource.kind,
    metadata: { name, namespace: "default" },
    status: { conditions: [buildCondition(manager, id)] },
  };
}

/** Returns the condition in which a field manager records the ID of its status write. */
export function buildCondition(manager: string, id: string): Json {
  return {
    type: `W${manager}`,
    status: "True",
    reason: "Written",
    message: id,
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
}

/** Extracts the revision, UID and write IDs of an object. @throws Error if its fields come from different writes. */
export function toObservedState(object: Json): ObservedState {
  const annotations = object.metadata.annotations ?? {};
  const id = annotations["faults/write"];
  if (
    annotations["faults/padding"] !== padding(id) || object.metadata.labels.half !== buildMetadata(id).labels["half"]
  ) {
    throw new Error(
      `${object.kind} ${object.metadata.name} at ${object.metadata.resourceVersion} mixes fields from different writes`,
    );
  }
  const status = new Map<string, string>();
  for (const c of object.status?.conditions ?? []) status.set(c.type.slice(1), c.message);
  return {
    revision: Number(object.metadata.resourceVersion),
    uid: object.metadata.uid,
    content: formatContent(id, status),
  };
}
