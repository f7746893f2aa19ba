/**
 * Strategic merge patch for built-in kinds. Lists are merged by the merge keys in the schema. The directives `$patch`,
 * `$retainKeys`, `$setElementOrder` and `$deleteFromPrimitiveList` are supported. A malformed patch returns 400, where
 * kube-apiserver usually returns 500 with the same message.
 * @module
 */
import { canonicalJson, isObject, type JsonObject, type JsonValue, setKey } from "../../base/json/mod.ts";
import { getChildNode, goText, goType, type SchemaNode } from "../ssa/mod.ts";
import { failure, type StatusError } from "../client/mod.ts";
import { dropNulls } from "./merge_patch.ts";

const ORDER = "$setElementOrder/";
const DELETE = "$deleteFromPrimitiveList/";
const PATCH = "$patch";
const RETAIN = "$retainKeys";

function badRequest(message: string): StatusError {
  return failure(400, "BadRequest", message);
}

/**
 * Merges `patch` into `target`, mutating both. Error messages quote the mutated patch, as in kube-apiserver.
 * @param node The schema of the target, including ObjectMeta.
 * @throws StatusError 400, 422
 */
export function strategicMerge(target: JsonObject, patch: JsonObject, node: SchemaNode | undefined): JsonObject {
  if (Object.hasOwn(patch, PATCH)) return applyMapDirective(patch);
  retainKeys(target, patch);
  for (const key of Object.keys(patch)) if (key.startsWith(ORDER)) mergeInOrder(target, patch, key, node);
  for (const patchKey of Object.keys(patch)) {
    const value = patch[patchKey]!;
    const deletes = patchKey.startsWith(DELETE);
    const key = deletes ? patchKey.slice(DELETE.length) : patchKey;
    if (value === null) {
      delete target[key];
      continue;
    }
    const existing = Object.hasOwn(target, key) ? target[key]! : undefined;
    const child = node ? getChildNode(node, key) : undefined;
    if (existing === undefined || goType(existing) !== goType(value)) {
      if (deletes) continue;
      dropNulls(value);
      const cleaned = withoutDirectives(value);
      if (cleaned === undefined) delete target[key];
      else setKey(target, key, cleaned);
    } else if (Array.isArray(value)) setKey(target, key, mergeLists(existing as JsonValue[], value, child, deletes));
    else if (isObject(value) && !getPatchStrategies(child).includes("replace")) {
      setKey(target, key, strategicMerge(existing as JsonObject, value, child));
    } else setKey(target, key, value);
  }
  return target;
}

function applyMapDirective(patch: JsonObject): JsonObject {
  const directive = patch[PATCH]!;
  if (directive === "delete") return {};
  if (directive !== "replace") throw unknownDirective(directive, patch);
  delete patch[PATCH];
  return patch;
}

function unknownDirective(directive: JsonValue, map: JsonObject) {
  const formatted = typeof directive === "string" ? directive : `%!s(${goType(directive)}=${goText(directive)})`;
  return badRequest(`unknown patch type: ${formatted} in map: ${goText(map)}`);
}

function getPatchStrategies(node: SchemaNode | undefined): string[] {
  return (node?.source["x-kubernetes-patch-strategy"] ?? "").split(",");
}

/** Merges two lists. Items in the patch follow its order, and other items keep their relative positions. */
function mergeLists(
  existing: JsonValue[],
  patch: JsonValue[],
  node: SchemaNode | undefined,
  deletes = false,
): JsonValue[] {
  if (!deletes && !getPatchStrategies(node).includes("merge")) return patch;
  if (existing.length === 0 && patch.length === 0) return existing;
  if (!isMapList(existing, patch)) {
    const listed = new Set(patch.map(canonicalJson));
    if (deletes) return existing.filter((item) => !listed.has(canonicalJson(item)));
    const all = new Map([...existing, ...patch].map((item) => [canonicalJson(item), item]));
    return sortItems([...all.values()], patch, existing, undefined);
  }
  const key = node?.source["x-kubernetes-patch-merge-key"];
  if (key === undefined) throw badRequest("cannot merge lists without merge key for struct");
  return mergeMaps(existing as JsonObject[], patch as JsonObject[], key, node!.element);
}

/** Reports whether the list items are maps. Throws if the items have different types. */
function isMapList(...lists: JsonValue[][]): boolean {
  const items = lists.flat();
  const type = goType(items[0]!);
  if (type === "[]interface {}") {
    throw failure(422, "Invalid", "the server rejected our request due to an error in our request", {});
  }
  if (items.some((item) => goType(item) !== type)) {
    throw badRequest(`list element types are not identical: ${goText(lists)}`);
  }
  return isObject(items[0]);
}

function mergeMaps(
  existing: JsonObject[],
  patch: JsonObject[],
  key: string,
  node: SchemaNode | undefined,
): JsonValue[] {
  const rest: JsonObject[] = [];
  const deletedKeys = new Set<JsonValue>();
  let replaces = false;
  for (const item of patch) {
    if (!Object.hasOwn(item, PATCH)) rest.push(item);
    else if (item[PATCH] === "replace") replaces = true;
    else if (item[PATCH] === "delete") deletedKeys.add(getMergeKey(item, key));
    else if (item[PATCH] === "merge") throw badRequest("merging lists cannot yet be specified in the patch");
    else throw unknownDirective(item[PATCH]!, item);
  }
  if (replaces) return rest;
  const list = deletedKeys.size === 0 ? [...existing] : existing.filter((item) => !deletedKeys.has(item[key]!));
  const before = [...list];
  // Index the items by merge key to avoid a quadratic search.
  const positions = new Map<JsonValue, number>();
  list.forEach((item, at) => Object.hasOwn(item, key) && !positions.has(item[key]!) && positions.set(item[key]!, at));
  for (const item of rest) {
    const id = getMergeKey(item, key);
    const at = positions.get(id);
    if (at === undefined) positions.set(id, list.push(item) - 1);
    else list[at] = strategicMerge(list[at]!, item, node);
  }
  return sortItems(list, rest, before, key);
}

function getMergeKey(item: JsonObject, key: string): JsonValue {
  if (Object.hasOwn(item, key)) return item[key]!;
  throw badRequest(`map: ${goText(item)} does not contain declared merge key: ${key}`);
}

/**
 * Removes maps with a `$patch` directive from a newly added value, since there is nothing to patch. Returns undefined
 * if the value itself is such a map.
 */
function withoutDirectives(value: JsonValue): JsonValue | undefined {
  if (Array.isArray(value)) return value.map(withoutDirectives).filter((item) => item !== undefined);
  if (!isObject(value)) return value;
  if (Object.hasOwn(value, PATCH)) return undefined;
  for (const key of Object.keys(value)) {
    const cleaned = withoutDirectives(value[key]!);
    if (cleaned === undefined) delete value[key];
    else setKey(value, key, cleaned);
  }
  return value;
}

/** Applies `$retainKeys` by deleting all unlisted keys from the target. */
function retainKeys(target: JsonObject, patch: JsonObject): void {
  if (!Object.hasOwn(patch, RETAIN)) return;
  const keep = patch[RETAIN];
  delete patch[RETAIN];
  const names = new Set(Array.isArray(keep) ? keep : []);
  const isUnlisted = (key: string) =>
    patch[key] !== null && !key.startsWith(DELETE) && !key.startsWith(ORDER) && !names.has(key);
  if (!Array.isArray(keep) || Object.keys(patch).some(isUnlisted)) {
    throw badRequest("invalid patch format of retainKeys");
  }
  for (const key of Object.keys(target)) if (!names.has(key)) delete target[key];
}

/** Applies `$setElementOrder/LIST` by merging the list and sorting it in the specified order. */
function mergeInOrder(target: JsonObject, patch: JsonObject, directive: string, node: SchemaNode | undefined): void {
  const order = requireList(patch[directive]);
  delete patch[directive];
  const key = directive.slice(ORDER.length);
  const existing = Object.hasOwn(target, key) ? requireList(target[key]) : undefined;
  const added = Object.hasOwn(patch, key) ? requireList(patch[key]) : undefined;
  if (!existing && !added) return;
  const child = node ? getChildNode(node, key) : undefined;
  const mergeKey = child?.source["x-kubernetes-patch-merge-key"];
  if (added) checkOrder(added, order, mergeKey);
  const before = [...existing ?? []];
  const merged = !added
    ? existing!
    : existing
    ? mergeLists(existing, added, child)
    : withoutDirectives(added) as JsonValue[];
  setKey(target, key, sortItems(merged, order, before, mergeKey));
  delete patch[key];
}

function requireList(value: JsonValue | undefined): JsonValue[] {
  if (Array.isArray(value)) return value;
  throw badRequest(`expected a []interface {}, but received a ${goType(value ?? null)}`);
}

/** Checks that all items of the patch appear in the `$setElementOrder` list, in the same order. */
function checkOrder(patch: JsonValue[], order: JsonValue[], key: string | undefined): void {
  const items = patch.filter((item) => !(isObject(item) && Object.hasOwn(item, PATCH)));
  let at = 0;
  for (const item of order) if (at < items.length && getItemId(item, key) === getItemId(items[at]!, key)) at++;
  if (at < items.length && order.length > 0) {
    throw badRequest(
      `The order in patch list:\n${goText(patch)}\n doesn't match $setElementOrder list:\n${goText(order)}\n`,
    );
  }
}

/** Returns the identity of a list item: its merge key or its own value, as canonical JSON. */
function getItemId(item: JsonValue, key: string | undefined): string {
  return canonicalJson((isObject(item) && key !== undefined ? item[key] : item) ?? null);
}

/** Sorts items by `order`. An unlisted item is placed before the first listed item that originally followed it. */
function sortItems(
  list: JsonValue[],
  order: JsonValue[],
  before: JsonValue[],
  key: string | undefined,
): JsonValue[] {
  const indexPositions = (items: JsonValue[]) => {
    const positions = new Map<string, number>();
    items.forEach((item, i) => {
      const id = getItemId(item, key);
      if (!positions.has(id)) positions.set(id, i);
    });
    return positions;
  };
  const [requested, existing] = [indexPositions(order), indexPositions(before)];
  const items = list.map((item) => {
    const id = getItemId(item, key);
    return { item, at: requested.get(id) ?? -1, oldIndex: existing.get(id) ?? -1 };
  });
  const listed = items.filter(({ at }) => at >= 0).sort((a, b) => a.at - b.at);
  const others = items.filter(({ at }) => at < 0);
  const out: JsonValue[] = [];
  let n = 0;
  let o = 0;
  while (n < listed.length && o < others.length) {
    const other = others[o]!.oldIndex;
    const next = listed[n]!.oldIndex;
    out.push(other >= 0 && next >= 0 && other < next ? others[o++]!.item : listed[n++]!.item);
  }
  return [...out, ...[...listed.slice(n), ...others.slice(o)].map(({ item }) => item)];
}
