/** Hides a harmless difference in charts that Flux has deployed: strings that lack their final line break. @module */
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";

/**
 * Removes differences in final line breaks from `merged`, the predicted result of an apply. For example, if `merged`
 * has "a\n" where `live` has "a", the result has "a".
 * Flux runs Helm 4 with a post-renderer, so Helm drops the line break at the end of a template. Convoy drops it too,
 * but only if it can read Helm's release Secret. Otherwise, the line break would show up as a false difference.
 */
export function keepMissingNewlines<T>(merged: T, live: T): T {
  return keep(merged as JsonValue, live as JsonValue) as T;
}

function keep(value: JsonValue, live: JsonValue | undefined): JsonValue {
  if (Array.isArray(value) && Array.isArray(live)) return value.map((item, i) => keep(item, live[i]));
  if (isObject(value) && isObject(live)) {
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, keep(item, getField(live, key))]));
  }
  return typeof live === "string" && !live.endsWith("\n") && value === `${live}\n` ? live : value;
}
