/** Reads the schema of a custom kind from a target cluster. @module */
import { builtinResource } from "../../api/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import { type KubeClient, type Resource, StatusError } from "../../kube/client/mod.ts";

const CRDS: Resource = builtinResource(
  "apiextensions.k8s.io",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);

/**
 * Returns the OpenAPI schema of a custom kind. Returns undefined if the kind has no CustomResourceDefinition, or if the
 * client may not read it.
 */
export async function readCrdSchema(
  client: KubeClient,
  { group, plural, version }: Resource,
  signal?: AbortSignal,
): Promise<JsonObject | undefined> {
  if (!group.includes(".")) return undefined;
  try {
    const crd = await client.get(CRDS, { name: `${plural}.${group}` }, signal && { signal });
    const served = getItems(crd, "spec", "versions").find(({ name }) => name === version);
    const schema = getField(served, "schema", "openAPIV3Schema");
    return isObject(schema) ? schema : undefined;
  } catch (error) {
    if (!(error instanceof StatusError) || error.code >= 500) throw error;
  }
}
