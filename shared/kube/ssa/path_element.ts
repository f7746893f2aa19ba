/**
 * Encodes, parses and orders path elements. An element is represented by its canonical fieldsV1 key (`f:name`,
 * `k:{"a":1}`, `v:1` or `i:0`), so that field sets can be plain maps with string keys.
 * @module
 */
import type { Obj, Value } from "./contract.ts";
import { goNumber, goQuote } from "./go_text.ts";
import { compareBytes, compareValue, isObj } from "./value.ts";

type PathElement =
  | { kind: "field"; name: string }
  | { kind: "key"; fields: [name: string, value: Value][] }
  | { kind: "value"; value: Value }
  | { kind: "index"; index: number };

/** Thrown when a fieldsV1 object or one of its keys is malformed. */
export class PathElementError extends Error {
  override readonly name = "PathElementError";
}

/** Matches strings that need no JSON escaping. This common case has a fast path. */
const PLAIN = /^[ !#-%'-;=?-[\]-~]*$/;
const NEEDS_ESCAPE = /[<>&\u2028\u2029]/g;

function encodeString(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  // JSON.stringify uses the short escapes \b and \f, whereas kube-apiserver uses Unicode escapes.
  return JSON.stringify(text).replace(NEEDS_ESCAPE, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .replace(/\\(?:[bf]|.)/g, (c) => c === "\\b" ? "\\u0008" : c === "\\f" ? "\\u000c" : c);
}

/** Encodes JSON like Go's encoder, with HTML escaping, sorted keys and exact integers. */
export function encodeJson(value: Value): string {
  switch (typeof value) {
    case "string":
      return encodeString(value);
    case "number":
      return Object.is(value, -0) ? "0" : JSON.stringify(value);
    case "bigint":
    case "boolean":
      return String(value);
  }
  if (value === null) return "null";
  if (Array.isArray(value)) return `[${value.map(encodeJson).join(",")}]`;
  return `{${Object.keys(value).sort(compareBytes).map((k) => `${encodeJson(k)}:${encodeJson(value[k]!)}`).join(",")}}`;
}

/** Returns the path element of a struct field or map key. */
export function fieldElement(name: string): string {
  return "f:" + name;
}

/** Returns the path element of a set item. */
export function valueElement(value: Value): string {
  return "v:" + encodeJson(value);
}

/** Returns the path element of a list map item. The key `fields` must be sorted by name. */
export function keyElement(fields: readonly [name: string, value: Value][]): string {
  let out = "k:{";
  for (let i = 0; i < fields.length; i++) {
    out += (i > 0 ? "," : "") + encodeString(fields[i]![0]) + ":" + encodeJson(fields[i]![1]);
  }
  return out + "}";
}

/** Decodes a path element that is in canonical form. */
export function parseElement(element: string): PathElement {
  const payload = element.slice(2);
  switch (element[0]) {
    case "f":
      return { kind: "field", name: payload };
    case "v":
      return { kind: "value", value: parseExactJson(payload) };
    case "i":
      return { kind: "index", index: Number(payload) };
    default: {
      const object = parseExactJson(payload) as Obj;
      return { kind: "key", fields: Object.keys(object).sort(compareBytes).map((k) => [k, object[k]!]) };
    }
  }
}

/** Caches the canonical form of fieldsV1 keys. The size is bounded because clients control the keys. */
const keyCache = new Map<string, string | undefined>();
const MAX_CACHED_KEYS = 20_000;

/**
 * Converts a fieldsV1 key to canonical form. Returns undefined for an unknown prefix, which callers ignore for forward
 * compatibility. Throws PathElementError if the key is malformed.
 */
export function readElement(key: string): string | undefined {
  if (key.startsWith("f:")) return key;
  if (keyCache.has(key)) return keyCache.get(key);
  const element = canonicalize(key);
  if (keyCache.size >= MAX_CACHED_KEYS) keyCache.clear();
  keyCache.set(key, element);
  return element;
}

function canonicalize(key: string): string | undefined {
  // Go measures the length in bytes, but it also rejects a single multibyte character because the colon is missing.
  if (key.length < 2) throw new PathElementError(`Cannot read path element "${key}": expected a prefix such as "f:"`);
  if (key[1] !== ":") throw new PathElementError(`Cannot read path element "${key}": expected ":" after the prefix`);
  const payload = key.slice(2);
  switch (key[0]) {
    case "v":
      return valueElement(readJson(key, firstJsonValue(payload)));
    case "k": {
      const value = readJson(key, firstJsonValue(payload));
      if (!isObj(value)) throw new PathElementError(`Cannot read path element "${key}": expected a JSON object`);
      return keyElement(Object.keys(value).sort(compareBytes).map((k) => [k, value[k]!]));
    }
    case "i":
      if (!/^[+-]?\d+$/.test(payload)) throw new PathElementError(`Cannot read path element "${key}": invalid index`);
      return "i:" + Number(payload);
    default:
      return undefined;
  }
}

function readJson(key: string, text: string): Value {
  try {
    return parseExactJson(text);
  } catch {
    throw new PathElementError(`Cannot read path element "${key}": invalid JSON`);
  }
}

/** Returns the first JSON value in `text`, because kube-apiserver ignores trailing data in a fieldsV1 key. */
function firstJsonValue(text: string): string {
  const scalar = /^\s*("(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)/.exec(text);
  if (scalar) return scalar[1]!;
  let depth = 0;
  let quoted = false;
  for (let i = 0; i < text.length; i++) {
    const c = text[i];
    if (quoted) {
      if (c === "\\") i++;
      else if (c === '"') quoted = false;
    } else if (c === '"') quoted = true;
    else if (c === "{" || c === "[") depth++;
    else if ((c === "}" || c === "]") && --depth === 0) return text.slice(0, i + 1);
  }
  return text;
}

/** Parses JSON without losing the precision of 64-bit integers. */
export function parseExactJson(text: string): Value {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key: string, value: unknown, context?: { source?: string }) => {
    const source = context?.source ?? "";
    if (typeof value !== "number" || Number.isSafeInteger(value) || !/^-?\d+$/.test(source)) return value;
    const exact = BigInt(source);
    return exact >= -(2n ** 63n) && exact < 2n ** 63n ? exact : value;
  });
}

const KIND_ORDER = { f: 0, k: 1, v: 2, i: 3 } as const;

/** Orders path elements by type (field, key, value, index), then by content. */
export function compareElements(a: string, b: string): number {
  const r = KIND_ORDER[a[0] as "f"] - KIND_ORDER[b[0] as "f"];
  if (r !== 0) return r;
  if (a[0] === "f") return compareBytes(a, b);
  const x = parseElement(a);
  const y = parseElement(b);
  if (x.kind === "value" && y.kind === "value") return compareValue(x.value, y.value);
  if (x.kind === "index" && y.kind === "index") return x.index - y.index;
  if (x.kind !== "key" || y.kind !== "key") return 0;
  for (let i = 0; i < Math.min(x.fields.length, y.fields.length); i++) {
    const [name, value] = x.fields[i]!;
    const [otherName, other] = y.fields[i]!;
    const c = compareBytes(name, otherName) || compareValue(value, other);
    if (c !== 0) return c;
  }
  return x.fields.length - y.fields.length;
}

/** Formats a path element for messages, for example `.name`, `[a="w",b=10]`, `[="a"]` or `[0]`. */
export function formatElement(element: string): string {
  const e = parseElement(element);
  switch (e.kind) {
    case "field":
      return "." + e.name;
    case "key":
      return `[${e.fields.map(([name, value]) => `${name}=${formatValue(value)}`).join(",")}]`;
    case "value":
      return `[=${formatValue(e.value)}]`;
    case "index":
      return `[${e.index}]`;
  }
}

/** Formats a field path for messages, for example `.spec.ports[port=80].name`. */
export function formatFieldPath(path: readonly string[]): string {
  return path.map(formatElement).join("");
}

function formatValue(value: Value): string {
  if (typeof value === "string") return goQuote(value);
  if (typeof value === "number" || typeof value === "bigint") return goNumber(value);
  if (Array.isArray(value)) return `[${value.map(formatValue).join(",")}]`;
  if (isObj(value)) return Object.keys(value).map((key) => `${key}=${formatValue(value[key]!)}`).join("");
  return String(value);
}
