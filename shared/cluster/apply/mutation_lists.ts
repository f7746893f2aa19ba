/** How the merge patches of mutations treat lists. @module */
import { cloneJson, isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../kube/client/mod.ts";
import { strategicMerge } from "../../kube/patch/mod.ts";
import { findBuiltinSchema } from "../../kube/schemas/mod.ts";
import { compileNestedSchema, getChildNode, type OpenApiSchema, type SchemaNode } from "../../kube/ssa/mod.ts";
import { getOwn } from "../drift/mod.ts";

const MAX_LISTED_FIELDS = 8;

function findSchema({ apiVersion, kind }: Unstructured): SchemaNode | undefined {
  const { group, version } = parseApiVersion(apiVersion);
  return findBuiltinSchema(group, version, kind);
}

/**
 * Returns a copy of the object with a strategic merge patch applied. A custom resource has no merge keys, so its lists
 * are merged by `name` if every item has a unique one.
 * @throws StatusError if the patch is malformed. The message may quote the object.
 */
export function mergeByKey(object: Unstructured, patch: JsonObject): JsonObject {
  const target = cloneJson(object) as unknown as JsonObject;
  const schema = findSchema(object) ?? compileNestedSchema(inferSchema([target, patch]));
  return strategicMerge(target, cloneJson(patch), schema);
}

/** Returns a schema that fits all values and declares `name` as the merge key wherever it identifies the items. */
function inferSchema(values: readonly JsonValue[]): OpenApiSchema {
  const lists = values.filter((value) => Array.isArray(value));
  if (lists.length > 0) {
    const merge = { "x-kubernetes-patch-strategy": "merge", "x-kubernetes-patch-merge-key": "name" };
    const isNamed = lists.every((list) => hasUniqueKeys(list.filter((item) => !isReplaceDirective(item)), "name"));
    return { type: "array", items: inferSchema(lists.flat()), ...(isNamed ? merge : {}) };
  }
  const fields = Map.groupBy(values.filter(isObject).flatMap((value) => Object.entries(value)), ([key]) => key);
  const properties = [...fields].map(([key, found]) => [key, inferSchema(found.map(([, value]) => value))]);
  return { type: "object", properties: Object.fromEntries(properties) };
}

function isReplaceDirective(item: JsonValue): boolean {
  return isObject(item) && item["$patch"] === "replace";
}

function hasUniqueKeys(list: readonly JsonValue[], key: string): boolean {
  const keys = list.map((item) => isObject(item) ? getOwn(item, key) : undefined);
  return keys.every((value) => value !== undefined && typeof value !== "object") && new Set(keys).size === list.length;
}

/**
 * Describes what a JSON merge patch removes from the object's lists only because it omits it, for example
 * `env and resources of spec.containers[0]`. The descriptions contain no values.
 */
export function findDroppedFields(object: Unstructured, patch: JsonObject): string[] {
  return [...findDropped(object as unknown as JsonObject, patch, findSchema(object), "", false)];
}

function* findDropped(
  before: JsonValue | undefined,
  patch: JsonValue,
  schema: SchemaNode | undefined,
  path: string,
  isInList: boolean,
): Generator<string> {
  if (isObject(before) && isObject(patch)) {
    const omitted = isInList ? Object.keys(before).filter((key) => !Object.hasOwn(patch, key)).sort() : [];
    const more = omitted.length > MAX_LISTED_FIELDS ? " and more" : "";
    if (omitted.length > 0) yield `${omitted.slice(0, MAX_LISTED_FIELDS).join(", ")}${more} of ${path}`;
    for (const [key, value] of Object.entries(patch)) {
      const child = schema && getChildNode(schema, key);
      yield* findDropped(getOwn(before, key), value, child, path === "" ? key : `${path}.${key}`, isInList);
    }
  }
  // An empty list is an explicit removal.
  if (!Array.isArray(before) || !Array.isArray(patch) || patch.length === 0) return;
  const key = schema?.source["x-kubernetes-patch-merge-key"] ?? "name";
  const isKeyed = hasUniqueKeys(before, key) && hasUniqueKeys(patch, key);
  const byKey = new Map(isKeyed ? patch.map((item) => [(item as JsonObject)[key], item]) : []);
  let omitted = 0;
  for (const [index, item] of before.entries()) {
    const replacement = isKeyed ? byKey.get((item as JsonObject)[key]) : patch[index];
    if (replacement !== undefined) yield* findDropped(item, replacement, schema?.element, `${path}[${index}]`, true);
    else if (isObject(item)) omitted++;
  }
  if (omitted > 0) yield `${omitted} of the ${before.length} items of ${path}`;
}
