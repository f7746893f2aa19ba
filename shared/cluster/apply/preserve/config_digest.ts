/** Reads and writes the digest annotations that restart a workload when its configuration changes. @module */
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";

/** On a Pod template. */
export const DIGEST_ANNOTATION = "convoy.kumodo.io/config-digest";
/** On a live workload, as `RENDERED=LIVE`: two digests of the same configuration. An absent digest is empty. */
export const ALIAS_ANNOTATION = `${DIGEST_ANNOTATION}-alias`;

/** Returns "" if the workload has none. */
export function readDigest(workload: Unstructured | undefined, annotation: string = DIGEST_ANNOTATION): string {
  return `${getField(workload, "spec", "template", "metadata", "annotations", annotation) ?? ""}`;
}

/** Sets an annotation of the Pod template, or removes it if `digest` is empty. */
export function withDigest(workload: Unstructured, digest: string, annotation = DIGEST_ANNOTATION): Unstructured {
  if (readDigest(workload, annotation) === digest) return workload;
  const spec = workload.spec as JsonObject;
  const template = spec.template as JsonObject;
  const { annotations: old, ...metadata } = isObject(template.metadata) ? template.metadata : {} as JsonObject;
  const { [annotation]: _, ...annotations } = isObject(old) ? old : {} as JsonObject;
  if (digest) annotations[annotation] = digest;
  if (Object.keys(annotations).length > 0) metadata.annotations = annotations;
  return { ...workload, spec: { ...spec, template: { ...template, metadata } } };
}

/** Whether the live workload has another digest for the configuration of the manifest. */
export function hasAlias(live: Unstructured, manifest: Unstructured): boolean {
  return live.metadata.annotations?.[ALIAS_ANNOTATION] === `${readDigest(manifest)}=${readDigest(live)}`;
}

/**
 * Returns the manifest with its configuration digest replaced by `digest`. Passing the live digest avoids a restart,
 * and passing a new one forces it. The replacement is recorded in {@link ALIAS_ANNOTATION}, so that later applies of
 * the same manifest keep `digest`.
 */
export function withAlias(manifest: Unstructured, digest: string): Unstructured {
  const { metadata } = manifest;
  const annotations = { ...metadata.annotations, [ALIAS_ANNOTATION]: `${readDigest(manifest)}=${digest}` };
  return withDigest({ ...manifest, metadata: { ...metadata, annotations } }, digest);
}
