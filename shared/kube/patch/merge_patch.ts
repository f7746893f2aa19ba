/** JSON merge patch (RFC 7386). @module */
import { isObject, type JsonObject, type JsonValue, setKey } from "../../base/json/mod.ts";
import { markSorted, type SortedObjects } from "./serialize.ts";

/**
 * Applies a merge patch and returns the result. `target` may be modified in place.
 * @param sorted Collects the objects that the patch traverses.
 */
export function mergePatch(target: JsonValue | undefined, patch: JsonValue, sorted?: SortedObjects): JsonValue {
  if (!isObject(patch)) {
    // kube-apiserver also drops null fields inside a list, unless the list replaces an object.
    if (!isObject(target)) {
      dropNulls(patch);
      if (sorted) markSorted(patch, sorted);
    }
    return patch;
  }
  const object: JsonObject = isObject(target) ? target : {};
  sorted?.add(object);
  for (const key of Object.keys(patch)) {
    const value = patch[key]!;
    if (value === null) delete object[key];
    else setKey(object, key, mergePatch(Object.hasOwn(object, key) ? object[key] : undefined, value, sorted));
  }
  return object;
}

/** Recursively removes null fields from all objects in a value, in place. */
export function dropNulls(value: JsonValue): void {
  if (typeof value !== "object" || value === null) return;
  if (Array.isArray(value)) return value.forEach(dropNulls);
  for (const key of Object.keys(value)) {
    if (value[key] === null) delete value[key];
    else dropNulls(value[key]!);
  }
}
