/** The resources that the UI uses, and their paths. The browser imports only types from shared/. @module */
import type { Resource } from "../../../../shared/kube/client/mod.ts";

export type { KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";

export const GROUP = "convoy.kumodo.io";

const convoy = (plural: string, kind: string): Resource => ({
  group: GROUP,
  version: "v1alpha1",
  plural,
  kind,
  namespaced: true,
});

export const RELEASES = convoy("releases", "Release");
export const RELEASE_INVENTORIES = convoy("releaseinventories", "ReleaseInventory");
export const RELEASE_SETS = convoy("releasesets", "ReleaseSet");
export const PLANS = convoy("plans", "Plan");
export const CLUSTERS = convoy("clusters", "Cluster");
export const GIT_REPOSITORIES = convoy("gitrepositories", "GitRepository");
export const HELM_REGISTRIES = convoy("helmregistries", "HelmRegistry");
export const OCI_REGISTRIES = convoy("ociregistries", "OCIRegistry");
export const EVENTS: Resource = { group: "", version: "v1", plural: "events", kind: "Event", namespaced: true };
export const NAMESPACES: Resource = { ...EVENTS, plural: "namespaces", kind: "Namespace", namespaced: false };

/** Returns an API path. An empty namespace selects all namespaces. */
export function apiPath(resource: Resource, namespace = "", name = "", subresource = ""): string {
  const base = resource.group ? ["apis", resource.group] : ["api"];
  const parts = [...base, resource.version, namespace && "namespaces", namespace, resource.plural, name, subresource];
  return `/${parts.filter(Boolean).map(encodeURIComponent).join("/")}`;
}
