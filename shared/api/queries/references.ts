/** Resolves a Release's references to its Cluster and its source, which may be in other namespaces. @module */
import { keyOf, type Resource } from "../../kube/client/mod.ts";
import { GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES } from "../resources.ts";
import type { Release } from "../kinds/types.ts";

export interface SourceRef {
  resource: Resource;
  namespace: string;
  name: string;
}

/** A Release, or the template of one together with the namespace that it will be in. */
interface SourceUser {
  metadata: { namespace?: string | undefined };
  spec: Pick<Release["spec"], "source">;
}

export function getClusterRef({ metadata, spec: { cluster } }: Release): { namespace: string; name: string } {
  return { namespace: cluster.namespace ?? metadata.namespace ?? "", name: cluster.name };
}

/** Returns the `namespace/name` key of a Release's Cluster. */
export function clusterKey(release: Release): string {
  return keyOf({ metadata: getClusterRef(release) });
}

/** Identifies the Releases of one namespace on one Cluster. Only these wait for each other or share workers. */
export function tenantKey(release: Release): string {
  return `${release.metadata.namespace} ${clusterKey(release)}`;
}

export function getSourceRef({ metadata, spec: { source } }: SourceUser): SourceRef {
  const namespace = source.namespace ?? metadata.namespace ?? "";
  if (source.chart) return { resource: HELM_REGISTRIES, namespace, name: source.chart.registry };
  if (source.oci) return { resource: OCI_REGISTRIES, namespace, name: source.oci.registry };
  return { resource: GIT_REPOSITORIES, namespace, name: source.git!.repository };
}

/** Returns the `namespace/name` key of a Release's source. */
export function sourceObjectKey(release: SourceUser): string {
  const { namespace, name } = getSourceRef(release);
  return `${namespace}/${name}`;
}
