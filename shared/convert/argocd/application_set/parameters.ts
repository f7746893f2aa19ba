/** The values that generators pass to templates, with the semantics that they have in Argo CD's Go code. @module */
import { isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";

export interface ParameterSet {
  /** Nested for Go templates. Otherwise the keys are dotted names. Sets share their maps, so these are never changed. */
  values: JsonObject;
  /** The file of a Git generator that it comes from. */
  file?: string | undefined;
}

const stringMaps = new WeakSet<object>();

/** Marks a map as Go's `map[string]string`, in which `index` finds "" for a missing key. */
export function toStringMap(map: Record<string, string>): JsonObject {
  stringMaps.add(map);
  return map;
}

export function isStringMap(value: JsonValue): boolean {
  return isObject(value) && stringMaps.has(value);
}

/** Converts a name as Argo CD's `normalize` does. */
export function normalizeName(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9.-]/gu, "-").slice(0, 253).replace(/^[-.]+|[-.]+$/g, "");
}

/** Merges maps at every depth. Any other value replaces the base, also if it is empty. */
export function mergeValues(base: JsonValue | undefined, override: JsonValue): JsonValue {
  if (!isObject(base) || !isObject(override)) return override;
  const merged = { ...base };
  for (const [key, value] of Object.entries(override)) {
    setKey(merged, key, mergeValues(Object.hasOwn(base, key) ? base[key] : undefined, value));
  }
  if (isStringMap(base) && isStringMap(override)) stringMaps.add(merged);
  return merged;
}

/** Prints a scalar as Go's `%v` does. Argo CD reads all numbers as floats, so a million becomes `1e+06`. */
export function formatScalar(value: JsonValue): string {
  if (typeof value !== "number" && typeof value !== "bigint") return String(value ?? "<nil>");
  const number = Number(value);
  const isPlain = number === 0 || (Math.abs(number) >= 1e-4 && Math.abs(number) < 1e6);
  return isPlain ? String(number) : number.toExponential().replace(/(?<=e[-+])\d$/, "0$&");
}

/** Returns the text of each scalar by its dotted name. */
export function flattenToText(values: JsonObject): Record<string, string> {
  const list = (value: object, prefix: string): [string, string][] =>
    Object.entries(value).flatMap(([key, item]) =>
      typeof item === "object" && item !== null ? list(item, `${prefix}${key}.`) : [[prefix + key, formatScalar(item)]]
    );
  return Object.fromEntries(list(values, ""));
}
