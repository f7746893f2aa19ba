/**
 * JSON helpers that preserve 64-bit integers, as Kubernetes does. Integers outside ±(2^53−1) are represented as
 * `bigint`. Always use this module to parse and serialize API objects.
 * @module
 */

/** Any JSON value. `bigint` occurs only for integers that a `number` cannot hold exactly. */
export type JsonValue = null | boolean | number | bigint | string | JsonValue[] | JsonObject;

/** A JSON object. Assign user-supplied keys with {@link setKey}, because a key may be `__proto__`. */
export type JsonObject = { [key: string]: JsonValue };

declare global {
  interface JSON {
    /** Creates a value that `JSON.stringify` emits verbatim (ES2026). */
    rawJSON(text: string): unknown;
  }
}

/**
 * Without a leading quantifier, V8 can skip ahead instead of trying every position. The lookbehind rules out the digits
 * inside a hexadecimal digest, which would otherwise often select the slow parser.
 */
const LONG_NUMBER = new RegExp("\\d".repeat(16) + /(?<=(?:^|[\s:,[-])\d{16})/.source);
const INTEGER = /^-?\d+$/;
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/**
 * Parses JSON text. An integer beyond ±(2^53−1) that fits 64 bits becomes a `bigint`; one beyond 64 bits is rounded to a
 * float, as Go's decoder into `interface{}` does in Kubernetes.
 *
 * @throws SyntaxError when the text is not JSON.
 */
export function parseJson(text: string): JsonValue {
  if (!LONG_NUMBER.test(text)) return JSON.parse(text);
  const reviver = (_key: string, value: unknown, context?: { source?: string }) => {
    const source = context?.source ?? "";
    if (typeof value !== "number" || Number.isSafeInteger(value) || !INTEGER.test(source)) return value;
    const exact = BigInt(source);
    return exact >= INT64_MIN && exact <= INT64_MAX ? exact : value;
  };
  return JSON.parse(text, reviver);
}

/** Serializes a value like `JSON.stringify`, but also supports `bigint`. */
export function stringifyJson(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, undefined, indent);
  } catch (error) {
    // Plain data only throws if it contains a bigint. The replacer is slow, so it is used only as a fallback.
    if (!(error instanceof TypeError)) throw error;
    return JSON.stringify(value, (_key, v) => typeof v === "bigint" ? JSON.rawJSON(v.toString()) : v, indent);
  }
}

/** Sets a user-supplied key safely. `__proto__` becomes an own property and does not change the prototype. */
export function setKey(object: JsonObject, key: string, value: JsonValue): void {
  if (key === "__proto__") {
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
  } else {
    object[key] = value;
  }
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function cloneJson<T>(value: T): T {
  if (Array.isArray(value)) return value.map(cloneJson) as T;
  if (!isObject(value)) return value;
  const out: JsonObject = {};
  for (const key of Object.keys(value)) setKey(out, key, cloneJson(value[key]) as JsonValue);
  return out as T;
}

/** Compares JSON data deeply, ignoring key order and properties whose value is `undefined`. */
export function equalJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) || Array.isArray(b)) {
    return Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((v, i) => equalJson(v, b[i]));
  }
  const x = a as Record<string, unknown>;
  const y = b as Record<string, unknown>;
  let keyCountDifference = 0;
  for (const key in x) {
    if (x[key] === undefined) continue;
    if (!Object.hasOwn(y, key) || !equalJson(x[key], y[key])) return false;
    keyCountDifference++;
  }
  for (const key in y) if (y[key] !== undefined) keyCountDifference--;
  return keyCountDifference === 0;
}

/** Serializes a value with sorted keys and no whitespace, for use as digest input. */
export function canonicalJson(value: unknown): string {
  return stringifyJson(sortKeys(value));
}

function sortKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortKeys);
  if (!isObject(value)) return value;
  const out: JsonObject = {};
  for (const key of Object.keys(value).sort()) {
    if (value[key] !== undefined) setKey(out, key, sortKeys(value[key]) as JsonValue);
  }
  return out;
}

/** Returns undefined for any other text. The parser's error is dropped, because it would quote the text. */
export function parseJsonObject(text: string): JsonObject | undefined {
  try {
    const value = parseJson(text);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
