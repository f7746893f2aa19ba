/** How the merge patches of mutations treat lists. @module */
import { cloneJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { strategicMerge } from "../../../kube/patch/mod.ts";
import { findBuiltinSchema } from "../../../kube/schemas/mod.ts";
import { compileNestedSchema, getChildNode, type OpenApiSchema, type SchemaNode } from "../../../kube/ssa/mod.ts";

const MAX_LISTED_FIELDS = 8;

function findSchema({ apiVersion, kind }: Unstructured): SchemaNode | undefined {
  const { group, version } = parseApiVersion(apiVersion);
  return findBuiltinSchema(group, version, kind);
}

/** The paths of the list items that a patch has and its object lacks, such as `spec.containers[name=web]`. */
export interface MissingItems {
  added: string[];
  skipped: string[];
}

/**
 * Returns a copy of the object with a strategic merge patch applied. A custom resource has no merge keys, so its lists
 * are merged by `name` if every item has a unique one. A built-in kind never gets a new container without an image.
 * @param updateOnly whether to skip every list item that the object lacks
 * @throws StatusError if the patch is malformed. The message may quote the object.
 */
export function mergeByKey(
  object: Unstructured,
  patch: JsonObject,
  updateOnly = false,
): MissingItems & { merged: JsonObject } {
  const target = cloneJson(object) as unknown as JsonObject;
  const builtin = findSchema(object);
  const schema = builtin ?? compileNestedSchema(inferSchema([target, patch]));
  const filter: ItemFilter = { updateOnly, needsImage: builtin !== undefined, added: [], skipped: [] };
  const filtered = filterPatch(target, cloneJson(patch), schema, "", filter) ?? {};
  const { added, skipped } = filter;
  return { merged: strategicMerge(target, filtered as JsonObject, schema), added, skipped };
}

interface ItemFilter extends MissingItems {
  updateOnly: boolean;
  /** False for a custom resource, whose operator may complete a container. */
  needsImage: boolean;
}

/** Returns the patch without the items that must not be added, or undefined if it had nothing else. */
function filterPatch(
  before: JsonValue | undefined,
  patch: JsonValue,
  schema: SchemaNode | undefined,
  path: string,
  filter: ItemFilter,
): JsonValue | undefined {
  if (Array.isArray(patch)) return filterList(Array.isArray(before) ? before : [], patch, schema, path, filter);
  if (!isObject(patch) || hasDirective(patch) || Object.keys(patch).length === 0) return patch;
  const fields = Object.entries(patch).flatMap(([key, value]): [string, JsonValue][] => {
    const old = isObject(before) ? getField(before, key) : undefined;
    const kept = filterPatch(old, value, schema && getChildNode(schema, key), path ? `${path}.${key}` : key, filter);
    return kept === undefined ? [] : [[key, kept]];
  });
  return fields.length > 0 ? Object.fromEntries(fields) : undefined;
}

function filterList(
  before: readonly JsonValue[],
  patch: JsonValue[],
  schema: SchemaNode | undefined,
  path: string,
  filter: ItemFilter,
): JsonValue[] | undefined {
  if (patch.length === 0 || patch.some(isReplaceDirective)) return patch;
  const isContainers = /(^|\.)(containers|initContainers)$/.test(path);
  const mergeKey = schema?.source["x-kubernetes-patch-merge-key"];
  // A list without a merge key is replaced, which would leave only the partial containers of the patch.
  if (!mergeKey && !(isContainers && filter.updateOnly)) return patch;
  const key = mergeKey ?? "name";
  const existing = new Map((mergeKey ? before : []).filter(isObject).map((item) => [getField(item, key), item]));
  const items = patch.flatMap((item): JsonValue[] => {
    const id = isObject(item) && !hasDirective(item) ? getField(item, key) : undefined;
    // The merge handles directives and rejects malformed items.
    if (id === undefined || typeof id === "object") return [item];
    const itemPath = `${path}[${key}=${id}]`;
    if (existing.has(id)) return [filterPatch(existing.get(id), item, schema?.element, itemPath, filter)!];
    if (filter.updateOnly || (isContainers && filter.needsImage && !getField(item as JsonObject, "image"))) {
      filter.skipped.push(itemPath);
      return [];
    }
    // Setting an environment variable means the same whether or not it exists.
    if (!path.endsWith(".env")) filter.added.push(itemPath);
    return [item];
  });
  return items.length > 0 ? items : undefined;
}

function hasDirective(patch: JsonObject): boolean {
  return patch["$patch"] === "replace" || patch["$patch"] === "delete";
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
  const keys = list.map((item) => isObject(item) ? getField(item, key) : undefined);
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
      yield* findDropped(getField(before, key), value, child, path === "" ? key : `${path}.${key}`, isInList);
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
