/** Connects converted Releases to the Secret that has the values of their entry point. @module */
import { ENTRY_NUMBER_PREFIX, ENTRY_VALUE, ENTRY_VALUE_FIELD, ENTRY_VALUE_PREFIX } from "../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getItems, getObject } from "../../base/json_fields/mod.ts";

const TRACE = new RegExp(
  `${ENTRY_VALUE_PREFIX.replaceAll("_", ".")}|${btoa(ENTRY_VALUE_PREFIX)}|${ENTRY_NUMBER_PREFIX}[01]\\d{8}`,
  "i",
);

/**
 * Whether `value` has a reference to a hidden value that the Release cannot resolve. That is the case if the reference
 * is in a field that does not support references, or if a template has altered it, for example by encoding it.
 */
export function hasUnusableEntryValue(value: JsonValue, isResolved = false): boolean {
  if (typeof value !== "object") return TRACE.test(isResolved ? `${value}`.replace(ENTRY_VALUE, "") : `${value}`);
  if (Array.isArray(value)) return value.some((item) => hasUnusableEntryValue(item, isResolved));
  return isObject(value) &&
    Object.entries(value).some(([key, item]) => hasUnusableEntryValue(item, isResolved || ENTRY_VALUE_FIELD.test(key)));
}

/** Adds the named Secrets to `render.substitute.variablesFrom`, if `render` has a reference to a hidden value. */
export function addEntryValuesSecrets(spec: JsonObject, names: readonly string[]): void {
  const render = getObject(spec, "render");
  if (stringifyJson(render).search(ENTRY_VALUE) < 0) return;
  const others = getItems(render, "substitute", "variablesFrom").filter((from) =>
    !names.includes(String(from["name"]))
  );
  render["substitute"] = {
    // If the Release had no substitution, `WithVariables` ensures that only the references are substituted.
    ...render["substitute"] as JsonObject ?? { strategy: "WithVariables" },
    variablesFrom: [...others, ...names.map((name) => ({ kind: "Secret", name }))],
  };
}
