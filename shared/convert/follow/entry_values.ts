/** Connects converted Releases to the Secret that has the values of their entry point. @module */
import { ENTRY_VALUE, ENTRY_VALUE_FIELD, ENTRY_VALUE_PREFIX, getEntryValuesSecret } from "../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getItems, getObject } from "../../base/json_fields/mod.ts";

const TRACE = new RegExp(`${ENTRY_VALUE_PREFIX.replaceAll("_", ".")}|${btoa(ENTRY_VALUE_PREFIX)}`, "i");

/** Whether a reference is in a field that does not resolve it, or a template has changed it beyond recognition. */
export function hasUnusableEntryValue(value: JsonValue, isResolved = false): boolean {
  if (typeof value === "string") return TRACE.test(isResolved ? value.replace(ENTRY_VALUE, "") : value);
  if (Array.isArray(value)) return value.some((item) => hasUnusableEntryValue(item, isResolved));
  return isObject(value) &&
    Object.entries(value).some(([key, item]) => hasUnusableEntryValue(item, isResolved || ENTRY_VALUE_FIELD.test(key)));
}

/** Makes the spec of a Release read the Secret, if its settings refer to it. */
export function addEntryValuesSecret(spec: JsonObject, root: string): void {
  const render = getObject(spec, "render");
  if (stringifyJson(render).search(ENTRY_VALUE) < 0) return;
  const name = getEntryValuesSecret(root);
  const others = getItems(render, "substitute", "variablesFrom").filter((from) => from["name"] !== name);
  render["substitute"] = {
    // With this strategy, nothing else is substituted.
    ...render["substitute"] as JsonObject ?? { strategy: "WithVariables" },
    variablesFrom: [...others, { kind: "Secret", name }],
  };
}
