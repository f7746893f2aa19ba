/**
 * Lets converted Releases read hidden values. The top Argo CD or Flux object of a repository can have confidential
 * values. extract_entry_values.ts "hides" them: it moves them to a Secret, and leaves references such as
 * `convoy_private_…` in their place.
 * @module
 */
import { ENTRY_NUMBER_PREFIX, ENTRY_VALUE, ENTRY_VALUE_FIELD, ENTRY_VALUE_PREFIX } from "../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getItems, getObject } from "../../base/json_fields/mod.ts";

const TRACE = new RegExp(
  `${ENTRY_VALUE_PREFIX.replaceAll("_", ".")}|${btoa(ENTRY_VALUE_PREFIX)}|${ENTRY_NUMBER_PREFIX}[01]\\d{8}`,
  "i",
);

/**
 * Whether `value` has a reference to a hidden value that the Release's render cannot resolve. The render resolves
 * references only in certain fields, such as `values` and `patches`. It also misses a reference that a template has
 * altered, for example by encoding it as base64.
 */
export function hasUnusableEntryValue(value: JsonValue, isResolved = false): boolean {
  if (typeof value !== "object") return TRACE.test(isResolved ? `${value}`.replace(ENTRY_VALUE, "") : `${value}`);
  if (Array.isArray(value)) return value.some((item) => hasUnusableEntryValue(item, isResolved));
  return isObject(value) &&
    Object.entries(value).some(([key, item]) => hasUnusableEntryValue(item, isResolved || ENTRY_VALUE_FIELD.test(key)));
}

/**
 * If a Release's `spec.render` has a reference to a hidden value, adds the Secrets `names` to its
 * `substitute.variablesFrom`, so that the reference can be resolved when the Release is rendered.
 */
export function addEntryValuesSecrets(spec: JsonObject, names: readonly string[]): void {
  const render = getObject(spec, "render");
  if (stringifyJson(render).search(ENTRY_VALUE) < 0) return;
  const others = getItems(render, "substitute", "variablesFrom").filter((from) =>
    !names.includes(String(from["name"]))
  );
  render["substitute"] = {
    // The Secrets' entries do not count as variables. With `WithVariables`, a Release that has no variables therefore
    // still leaves `${NAME}` in its manifests as it is.
    ...render["substitute"] as JsonObject ?? { strategy: "WithVariables" },
    variablesFrom: [...others, ...names.map((name) => ({ kind: "Secret", name }))],
  };
}
