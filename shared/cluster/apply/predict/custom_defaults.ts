/**
 * Applies a CRD's defaults to a custom resource and removes unknown fields, as the API server would. This replaces a
 * dry run if the credentials may not send one.
 * @module
 */
import { LRUCache } from "lru-cache";
import { cloneJson, equalJson, type JsonObject } from "../../../base/json/mod.ts";
import type { KubeClient, Resource, Unstructured } from "../../../kube/client/mod.ts";
import { compileSchema, type OpenApiSchema, type SchemaNode } from "../../../kube/ssa/mod.ts";
import { applyDefaults, pruneNulls, pruneUnknownFields } from "../../../kube/structural/mod.ts";
import { readCrdSchema } from "../../target/mod.ts";

interface CustomEstimate {
  result: Unstructured;
  /** The paths of the unknown fields that were removed. */
  dropped: string[];
}

const MAX_SCHEMAS = 20;
const schemas = new WeakMap<KubeClient, LRUCache<string, SchemaNode>>();

/**
 * Estimates how the server would store `merged`, which is the live object with the manifest merged in. Returns
 * undefined if `merged` already equals `live`, or if the kind's CustomResourceDefinition cannot be read.
 * @param options.dropsUnknown whether to remove the fields that the schema lacks. Pass false if the real apply would
 * fail on them, so that they show up as a difference from `live`
 */
export async function estimateCustomResult(
  client: KubeClient,
  resource: Resource,
  { merged, live }: { merged: Unstructured; live: Unstructured },
  { dropsUnknown, signal }: { dropsUnknown: boolean; signal: AbortSignal | undefined },
): Promise<CustomEstimate | undefined> {
  if (hasSameContent(merged, live)) return undefined;
  const cache = schemas.getOrInsertComputed(client, () => new LRUCache({ max: MAX_SCHEMAS }));
  const id = `${resource.plural}.${resource.group}/${resource.version}`;
  const cached = cache.get(id);
  const estimate = cached && normalize(cached, merged, dropsUnknown);
  // Trust the cached schema only if its result equals `live` and drops no field. Otherwise, read the CRD again, because
  // an outdated schema could cause a false difference.
  if (estimate?.dropped.length === 0 && hasSameContent(estimate.result, live)) return estimate;
  const source = await readCrdSchema(client, resource, signal);
  const schema = source && compileSchema(source as OpenApiSchema);
  cache.set(id, schema);
  return schema && normalize(schema, merged, dropsUnknown);
}

function normalize(schema: SchemaNode, { metadata, ...rest }: Unstructured, dropsUnknown: boolean): CustomEstimate {
  const content = cloneJson(rest as JsonObject) as JsonObject;
  const dropped: string[] = [];
  if (dropsUnknown) pruneUnknownFields(schema, content, dropped);
  pruneNulls(schema, content);
  applyDefaults(schema, content);
  return { result: { ...content, metadata } as Unstructured, dropped };
}

function hasSameContent(a: Unstructured, b: Unstructured): boolean {
  const getContent = ({ metadata: _metadata, status: _status, ...rest }: Unstructured): JsonObject =>
    rest as JsonObject;
  return equalJson(getContent(a), getContent(b));
}
