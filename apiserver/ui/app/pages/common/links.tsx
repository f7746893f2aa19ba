/** Links to the pages of objects. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import { useCanI } from "../../api/hooks.ts";
import { GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES, type Resource } from "../../api/resources.ts";
import { objectHref } from "../../router.ts";
import type { ObjectKey } from "./layout.tsx";

export interface ObjectRef extends ObjectKey {
  resource: Resource;
}

export function getSourceObjectRef(source: Release["spec"]["source"], ownNamespace: string): ObjectRef {
  const namespace = source.namespace ?? ownNamespace;
  if (source.chart) return { resource: HELM_REGISTRIES, namespace, name: source.chart.registry };
  if (source.oci) return { resource: OCI_REGISTRIES, namespace, name: source.oci.registry };
  return { resource: GIT_REPOSITORIES, namespace, name: source.git!.repository };
}

/** Shows plain text unless the user may read the object. A Grant lets a team use a Cluster that it cannot read. */
export function ObjectLink({ resource, namespace, name }: ObjectRef): JSX.Element {
  const canRead = useCanI({ verb: "get", resource, namespace, name });
  return canRead ? <a href={objectHref(resource, namespace, name)}>{name}</a> : <span>{name}</span>;
}
