/**
 * Finds the paths at which a live object differs from the result of a dry-run apply. The API server has defaulted and
 * normalized both, so each difference is a change that a real apply would make. Values are never returned.
 * @module
 */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import { advance, covers, formatPath, listKeys, type Pattern, type Step } from "./path.ts";

interface DiffOptions {
  /** The paths to exclude from the comparison. */
  ignore?: readonly Pattern[];
  /** Reports whether two different values are equivalent at a path, such as the quantities `1` and `1000m`. */
  same?(path: readonly Step[], live: JsonValue, desired: JsonValue): boolean;
}

/** The metadata fields that the API server maintains. */
export const SERVER_METADATA: ReadonlySet<string> = new Set([
  "managedFields",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
  "uid",
  "selfLink",
]);

/** Returns the sorted paths at which `live` differs from the dry-run result `desired`. Neither object is modified. */
export function diffPaths(live: object, desired: object, options: DiffOptions = {}): string[] {
  const out: string[] = [];
  const fields = [...getFieldTrees(desired as JsonObject), ...getFieldTrees(live as JsonObject)];
  compare(
    stripServerFields(live as JsonObject),
    stripServerFields(desired as JsonObject),
    fields,
    [],
    options.ignore ?? [],
    options,
    out,
  );
  return out.sort();
}

/** Reports whether two versions of an object differ outside their status and server-maintained metadata. */
export function changedBeyondStatus(old: object, next: object): boolean {
  if (old === next) return false;
  return !equalJson(stripServerFields(old as JsonObject), stripServerFields(next as JsonObject));
}

function stripServerFields(object: JsonObject): JsonObject {
  const { status: _status, metadata, ...rest } = object;
  if (!isObject(metadata)) return rest;
  const userMetadata = Object.entries(metadata).filter(([key]) => !SERVER_METADATA.has(key));
  return { ...rest, metadata: Object.fromEntries(userMetadata) };
}

/** Returns the `fieldsV1` tree of each `managedFields` entry. */
function getFieldTrees(object: JsonObject): JsonObject[] {
  return getItems(object, "metadata", "managedFields").map(({ fieldsV1 }) => fieldsV1).filter(isObject);
}

function getSubtrees(fields: readonly JsonObject[], key: string): JsonObject[] {
  return fields.map((tree) => getField(tree, key)).filter(isObject);
}

function compare(
  live: JsonValue | undefined,
  desired: JsonValue | undefined,
  fields: readonly JsonObject[],
  path: Step[],
  ignore: readonly Pattern[],
  options: DiffOptions,
  out: string[],
): void {
  if (covers(ignore) || equalJson(live, desired)) return;
  const hasIgnoredFields = ignore.length > 0;
  if (comparesAsMap(live, desired, hasIgnoredFields) && comparesAsMap(desired, live, hasIgnoredFields)) {
    const a: JsonObject = isObject(live) ? live : {};
    const b: JsonObject = isObject(desired) ? desired : {};
    for (const key of new Set([...Object.keys(b), ...Object.keys(a)])) {
      const step = { key };
      compare(
        getField(a, key),
        getField(b, key),
        getSubtrees(fields, `f:${key}`),
        [...path, step],
        advance(ignore, step),
        options,
        out,
      );
    }
    return;
  }
  if (
    Array.isArray(live) && Array.isArray(desired) && compareLists(live, desired, fields, path, ignore, options, out)
  ) {
    return;
  }
  if (live !== undefined && desired !== undefined && options.same?.(path, live, desired)) return;
  out.push(formatPath(path));
}

/** Reports whether to compare a value field by field. An absent map counts as empty if it has ignored fields. */
function comparesAsMap(value: JsonValue | undefined, other: JsonValue | undefined, hasIgnoredFields: boolean): boolean {
  return isObject(value) || (value === undefined && hasIgnoredFields && isObject(other));
}

/** Compares two lists item by item. Returns false if the caller must report the list as one field instead. */
function compareLists(
  live: JsonValue[],
  desired: JsonValue[],
  fields: readonly JsonObject[],
  path: Step[],
  ignore: readonly Pattern[],
  options: DiffOptions,
  out: string[],
): boolean {
  const keys = listKeys(fields);
  const a = keys && itemsByKey(live, keys);
  const b = keys && itemsByKey(desired, keys);
  if (!a || !b) {
    // Items without unique keys are compared by index, which requires lists of equal length.
    if (live.length !== desired.length) return false;
    const found: string[] = [];
    live.forEach((item, index) => {
      const step = { index, item };
      compare(item, desired[index], [], [...path, step], advance(ignore, step), options, found);
    });
    // An unkeyed list is reported as one field unless it contains ignored paths.
    if (ignore.length === 0 && found.length > 0) return false;
    out.push(...found);
    return true;
  }
  const before = out.length;
  for (const id of new Set([...b.keys(), ...a.keys()])) {
    const found = b.get(id) ?? a.get(id)!;
    const step = { index: found.index, keys: found.keys, item: found.item };
    const sub = getSubtrees(fields, `k:${id}`);
    compare(a.get(id)?.item, b.get(id)?.item, sub, [...path, step], advance(ignore, step), options, out);
  }
  // A different order is drift too, because an apply would reorder the items.
  const common = (x: typeof a, y: typeof a) => [...x.keys()].filter((id) => y.has(id)).join("\n");
  if (out.length === before && common(a, b) !== common(b, a)) out.push(formatPath(path));
  return true;
}

interface KeyedItem {
  item: JsonObject;
  index: number;
  keys: [string, JsonValue][];
}

/** Indexes list items by their `fieldsV1` key. Returns undefined if a key is missing or duplicated. */
function itemsByKey(list: JsonValue[], keys: readonly string[]): Map<string, KeyedItem> | undefined {
  const out = new Map<string, KeyedItem>();
  for (const [index, item] of list.entries()) {
    if (!isObject(item)) return undefined;
    const pairs = keys.flatMap((k): [string, JsonValue][] => Object.hasOwn(item, k) ? [[k, item[k]!]] : []);
    if (pairs.length === 0) return undefined;
    const id = `{${pairs.map(([k, v]) => `${JSON.stringify(k)}:${formatKeyValue(v)}`).join(",")}}`;
    if (out.has(id)) return undefined;
    out.set(id, { item, index, keys: pairs });
  }
  return out;
}

const formatKeyValue = (v: JsonValue) => typeof v === "bigint" ? String(v) : JSON.stringify(v);
