/** Hides a harmless difference in charts that Flux has deployed: strings that lack their final line break. @module */
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";

/**
 * Returns `merged`, the predicted result of an apply, but keeps each string of `live` that differs from it only by
 * lacking the final line break.
 *
 * Helm 4 drops the line break at the end of a template if it runs with a post-renderer, as it does in Flux. Convoy
 * reproduces that if it can read Helm's release Secret. Without that permission, it would report a false difference.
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
