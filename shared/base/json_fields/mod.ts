/** Reads fields of JSON that has not been validated. A value of the wrong type is treated as empty. @module */
import { isObject, type JsonObject, type JsonValue } from "../json/mod.ts";

export function asString(value: unknown): string {
  return typeof value === "string" ? value : "";
}

export function asArray(value: unknown): JsonValue[] {
  return Array.isArray(value) ? value : [];
}

export function asRecord(value: unknown): JsonObject {
  return isObject(value) ? value : {};
}

export function asStrings(value: unknown): string[] {
  return asArray(value).filter((item) => typeof item === "string");
}

export function objectItems(value: unknown): JsonObject[] {
  return Array.isArray(value) ? value.filter(isObject) : [];
}

/** Returns the value at a path of keys. Inherited properties, such as `constructor`, do not count. */
export function getField(value: unknown, ...path: string[]): JsonValue | undefined {
  for (const key of path) {
    if (!isObject(value) || !Object.hasOwn(value, key)) return undefined;
    value = value[key];
  }
  return value as JsonValue | undefined;
}

/** Returns the value at a dotted path such as `.spec.replicas`. */
export function valueAt(value: unknown, path: string): JsonValue | undefined {
  return getField(value, ...path.split(".").filter(Boolean));
}

export function getString(value: unknown, ...path: string[]): string {
  return asString(getField(value, ...path));
}

export function getObject(value: unknown, ...path: string[]): JsonObject {
  return asRecord(getField(value, ...path));
}

/** Returns the objects in the list at a path, skipping items of other types. */
export function getItems(value: unknown, ...path: string[]): JsonObject[] {
  return objectItems(getField(value, ...path));
}

export function getNumber(value: JsonValue | undefined, ...path: string[]): number | undefined {
  const v = getField(value, ...path);
  return typeof v === "number" ? v : typeof v === "bigint" ? Number(v) : undefined;
}
