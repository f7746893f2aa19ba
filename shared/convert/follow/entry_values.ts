/**
 * Lets converted Releases read hidden values. Those are possibly confidential values of the top Argo CD or Flux object,
 * which were moved to a Secret and replaced with references such as `convoy_private_…` (see extract_entry_values.ts).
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
 * Whether `value` has a reference to a hidden value that will not be replaced when the Release is rendered. That is the
 * case if the reference is outside the fields of `ENTRY_VALUE_FIELD`, or if a template has altered it, for example by
 * encoding it as base64.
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
    // If the Release did not substitute variables before, choose `WithVariables`. Adding the Secrets then resolves the
    // references, but does not start to replace `${NAME}` in the manifests.
    ...render["substitute"] as JsonObject ?? { strategy: "WithVariables" },
    variablesFrom: [...others, ...names.map((name) => ({ kind: "Secret", name }))],
  };
}
