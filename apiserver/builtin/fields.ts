/** Helpers to read and default JSON fields, and to build field errors worded as in kube-apiserver. @module */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { asArray, getField, getString } from "../../shared/base/json_fields/mod.ts";
import type { FieldError } from "../generic/mod.ts";

export { forbiddenField as forbidden } from "../generic/mod.ts";

export function asObject(value: JsonValue | undefined): JsonObject | undefined {
  return isObject(value) ? value : undefined;
}

export function objectAt(object: JsonObject | undefined, ...path: string[]): JsonObject | undefined {
  return asObject(getField(object, ...path));
}

export function listIn(object: JsonObject | undefined, field: string): JsonValue[] {
  return asArray(object?.[field]);
}

export function numberIn(object: JsonObject | undefined, field: string, fallback = 0): number {
  const value = object?.[field];
  return typeof value === "number" ? value : fallback;
}

/** Sets a field to a default value if it is unset or null. */
export function setDefault(object: JsonObject | undefined, field: string, value: JsonValue): void {
  if (object) object[field] ??= value;
}

/** Sets a string field to a default value if it is unset, null or empty. */
export function setDefaultString(object: JsonObject | undefined, field: string, value: string): void {
  if (object) object[field] ||= value;
}

/** Returns the object in a field, creating it if the field is unset or null. Returns undefined for other types. */
export function ensureObject(object: JsonObject | undefined, field: string): JsonObject | undefined {
  setDefault(object, field, {});
  return asObject(object?.[field]);
}

/** Syncs a legacy field such as `podIP` with the first item of its list. The legacy field wins if they differ. */
export function syncLegacyField(
  object: JsonObject,
  field: string,
  list: string,
  item: (text: string) => JsonValue,
): void {
  const text = getString(object, field);
  const first = Array.isArray(object[list]) ? object[list][0] : undefined;
  if (text && !equalJson(first, item(text))) object[list] = [item(text)];
  else if (first !== undefined) object[field] = typeof first === "string" ? first : getString(asObject(first), "ip");
}

/** Formats a value as kube-apiserver does in validation errors. */
function quote(value: JsonValue | undefined): string {
  return JSON.stringify(value ?? null, (_, v) => typeof v === "bigint" ? Number(v) : v);
}

export function invalidField(field: string, value: JsonValue | undefined, detail: string): FieldError {
  return { field, type: "FieldValueInvalid", message: `Invalid value: ${quote(value)}: ${detail}` };
}

export function validateNonNegative(spec: JsonObject | undefined, ...fields: string[]): FieldError[] {
  return fields.filter((f) => numberIn(spec, f) < 0).map((f) =>
    invalidField(`spec.${f}`, spec![f], "must be greater than or equal to 0")
  );
}

export function fieldNotFound(field: string, value: JsonValue): FieldError {
  return { field, type: "FieldValueNotFound", message: `Not found: ${quote(value)}` };
}

export function duplicate(field: string, value: JsonValue): FieldError {
  return { field, type: "FieldValueDuplicate", message: `Duplicate value: ${quote(value)}` };
}

export function unsupported(field: string, value: JsonValue | undefined, supported: readonly string[]): FieldError {
  const values = supported.map((v) => `"${v}"`).join(", ");
  return {
    field,
    type: "FieldValueNotSupported",
    message: `Unsupported value: ${quote(value)}: supported values: ${values}`,
  };
}

/** Returns a "field is immutable" error if the value changed. Null and unset are treated as equal. */
export function immutable(field: string, value: JsonValue | undefined, old: JsonValue | undefined): FieldError[] {
  return equalJson(value ?? null, old ?? null) ? [] : [invalidField(field, value ?? null, "field is immutable")];
}
