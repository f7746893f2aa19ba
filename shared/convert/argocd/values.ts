/** Helpers for the values of Argo CD's fields. @module */
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { unlessThrown } from "../../base/errors/mod.ts";
import { parseYaml, YamlError } from "../../base/yaml/mod.ts";
import type { Fields, Impact } from "../fields.ts";

/** Whether a field is set to something other than Go's zero values, which Argo CD treats as unset. */
export function isSet(fields: Fields, path: string = ""): boolean {
  const isZero = (value: JsonValue | undefined): boolean =>
    Array.isArray(value) ? value.length === 0 : isObject(value) ? Object.values(value).every(isZero) : !value;
  return !isZero(fields.peek(path));
}

/** Reports a field as not carried over, unless it has only zero values. */
export function dropIfSet(fields: Fields, path: string, reason: string, impact?: Impact): void {
  if (isSet(fields, path)) fields.drop(path, reason, impact);
  else fields.ignore(path);
}

/** Returns the map without undefined values, empty lists and empty maps. Nested values are not changed. */
export function compact(map: Record<string, unknown>): JsonObject {
  const hasContent = (value: unknown): boolean =>
    value !== undefined && (typeof value !== "object" || value === null || Object.keys(value).length > 0);
  return Object.fromEntries(Object.entries(map).filter(([, value]) => hasContent(value))) as JsonObject;
}

/** Parses YAML that is embedded in a string, and returns any other value as it is. Invalid YAML gives undefined. */
export function parseEmbedded(value: JsonValue | undefined): JsonValue | undefined {
  return unlessThrown(
    YamlError,
    () => typeof value === "string" ? parseYaml(value, { duplicates: "report" }).value : value,
  );
}
