/** API resources, annotations and labels that Convoy uses. The web UI includes this file. @module */
import type { Resource } from "../kube/client/mod.ts";

export const GROUP = "convoy.kumodo.io";
export const VERSION = "v1alpha1";
export const API_VERSION = `${GROUP}/${VERSION}`;
export * from "./metadata_keys.ts";
/** On a Cluster with `spec.inCluster`, the user who was permitted to set it. The API server sets the value. */
export const IN_CLUSTER_APPROVED_BY = "convoy.kumodo.io/in-cluster-approved-by";
/** The warning for a Cluster whose `spec.inCluster` was set before that needed a permission. */
export const IN_CLUSTER_UNAPPROVED = "spec.inCluster gives Releases the permissions of Convoy's own ServiceAccount, " +
  `and no administrator has approved it: annotate the Cluster with ${IN_CLUSTER_APPROVED_BY}=yes, or delete the Cluster`;
/** Finalizer of Release and Cluster. */
export const FINALIZER = "convoy.kumodo.io/finalizer";

function convoyResource(plural: string, kind: string, namespaced = true): Resource {
  return { group: GROUP, version: VERSION, plural, kind, namespaced };
}

/** Describes version v1 of a Kubernetes kind. The core group is empty. */
export function builtinResource(group: string, plural: string, kind: string, namespaced = true): Resource {
  return { group, version: "v1", plural, kind, namespaced };
}

export const RELEASES = convoyResource("releases", "Release");
export const RELEASE_INVENTORIES = convoyResource("releaseinventories", "ReleaseInventory");
export const CLUSTERS = convoyResource("clusters", "Cluster");
export const GIT_REPOSITORIES = convoyResource("gitrepositories", "GitRepository");
export const HELM_REGISTRIES = convoyResource("helmregistries", "HelmRegistry");
export const OCI_REGISTRIES = convoyResource("ociregistries", "OCIRegistry");
export const RELEASE_SETS = convoyResource("releasesets", "ReleaseSet");
export const RENDERS = convoyResource("renders", "Render");
export const GRANTS = convoyResource("grants", "Grant");
export const PLANS = convoyResource("plans", "Plan");
export const NOTIFICATIONS = convoyResource("notifications", "Notification");
export const HEALTH_RULES = convoyResource("healthrules", "HealthRule", false);
/** All of Convoy's kinds, for code that needs only their names. Building their schemas would slow down a command. */
export const CONVOY_RESOURCES: readonly Resource[] = [
  RELEASES,
  RELEASE_SETS,
  RELEASE_INVENTORIES,
  CLUSTERS,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  GRANTS,
  NOTIFICATIONS,
  PLANS,
  HEALTH_RULES,
  RENDERS,
];
export const SOURCES_BY_KIND = {
  GitRepository: GIT_REPOSITORIES,
  HelmRegistry: HELM_REGISTRIES,
  OCIRegistry: OCI_REGISTRIES,
};
export const SOURCE_RESOURCES: readonly Resource[] = Object.values(SOURCES_BY_KIND);
/** By kind. */
export const SHORT_NAMES: Readonly<Record<string, string[]>> = {
  Release: ["rel"],
  ReleaseSet: ["relset"],
  ReleaseInventory: ["relinv"],
  GitRepository: ["gitrepo"],
  HelmRegistry: ["helmreg"],
  OCIRegistry: ["ocireg"],
};

export const SECRETS = builtinResource("", "secrets", "Secret");
export const CONFIG_MAPS = builtinResource("", "configmaps", "ConfigMap");
export const NAMESPACES = builtinResource("", "namespaces", "Namespace", false);
export const API_SERVICES = builtinResource("apiregistration.k8s.io", "apiservices", "APIService", false);

/** Namespace of Convoy's own Leases, keys and ServiceAccounts. */
export const SYSTEM_NAMESPACE = "convoy-system";
