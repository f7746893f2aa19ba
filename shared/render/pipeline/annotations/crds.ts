/** Objects in a chart's `crds/` are prerequisites: they are installed first, can be shared and are never deleted. @module */
import { isObject } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";

/** Marks a prerequisite in a Render. It is not sent to the cluster. */
const PREREQUISITE_ANNOTATION = "convoy.kumodo.io/prerequisite";

/** Whether an object of a Render comes from `crds/`. */
export function isPrerequisite({ metadata }: Unstructured): boolean {
  return metadata.annotations?.[PREREQUISITE_ANNOTATION] === "true";
}

export function markPrerequisite(object: Unstructured): Unstructured {
  const annotations = { ...object.metadata.annotations, [PREREQUISITE_ANNOTATION]: "true" };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Returns a copy without the prerequisite annotation. Empty annotations are omitted. */
export function unmarkPrerequisite(object: Unstructured): Unstructured {
  const { annotations: all, ...metadata } = object.metadata;
  const { [PREREQUISITE_ANNOTATION]: _, ...annotations } = all ?? {};
  return { ...object, metadata: Object.keys(annotations).length > 0 ? { ...metadata, annotations } : metadata };
}

/** A kind that a CustomResourceDefinition defines. */
export interface DefinedKind {
  group: string;
  kind: string;
  /** The served versions, as `group/version`. */
  apiVersions: string[];
}

/** Returns the kind that an object defines, or undefined if the object is not a CustomResourceDefinition. */
export function definedKind({ kind, spec }: Unstructured): DefinedKind | undefined {
  if (kind !== "CustomResourceDefinition" || !isObject(spec) || !isObject(spec.names)) return undefined;
  const served = (Array.isArray(spec.versions) ? spec.versions : []).filter(isObject).filter((v) => v.served);
  const apiVersions = served.map(({ name }) => `${spec.group}/${name}`);
  return { group: String(spec.group), kind: String(spec.names.kind), apiVersions };
}
