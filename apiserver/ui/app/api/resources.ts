/** The resources that the UI uses, and their paths. @module */
import type { Resource } from "../../../../shared/kube/client/mod.ts";

export type { KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
export {
  CLUSTERS,
  GIT_REPOSITORIES,
  GROUP,
  HELM_REGISTRIES,
  NAMESPACES,
  OCI_REGISTRIES,
  PLANS,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
  SOURCE_RESOURCES,
} from "../../../../shared/api/browser/mod.ts";

export const EVENTS: Resource = { group: "", version: "v1", plural: "events", kind: "Event", namespaced: true };

/** Returns an API path. An empty namespace selects all namespaces. */
export function apiPath(resource: Resource, namespace = "", name = "", subresource = ""): string {
  const base = resource.group ? ["apis", resource.group] : ["api"];
  const parts = [...base, resource.version, namespace && "namespaces", namespace, resource.plural, name, subresource];
  return `/${parts.filter(Boolean).map(encodeURIComponent).join("/")}`;
}
