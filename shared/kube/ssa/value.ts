/** Helpers to access, copy and compare plain JSON values. @module */
import type { Obj, Value } from "./contract.ts";

export function isObj(value: Value | undefined): value is Obj {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Reads an own property, ignoring the prototype chain. */
export function getKey(object: Obj, key: string): Value | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** Sets an own property. This is safe for untrusted keys such as `__proto__`. */
export function putKey(object: Obj, key: string, value: Value): void {
  if (key === "__proto__") {
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
  } else {
    object[key] = value;
  }
}

export function copyValue<T extends Value>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyValue) as T;
  const out: Obj = {};
  for (const key of Object.keys(value)) putKey(out, key, copyValue((value as Obj)[key]!));
  return out as T;
}

/** Returns a deep copy that shares frozen list items with the original, and with `sharesFields` also frozen fields. */
export function copyUnfrozen<T extends Value>(value: T, sharesFields = false): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((v) => Object.isFrozen(v) ? v : copyUnfrozen(v, sharesFields)) as T;
  const out: Obj = { ...value as Obj };
  for (const key in out) {
    const field = out[key]!;
    if (typeof field !== "object" || (sharesFields && Object.isFrozen(field))) continue;
    putKey(out, key, copyUnfrozen(field, sharesFields));
  }
  return out as T;
}

export function isEmptyObj(object: Obj): boolean {
  for (const key in object) if (Object.hasOwn(object, key)) return false;
  return true;
}

/** Compares two values deeply. A bigint never equals a number, because bigints are used only beyond ±(2^53−1). */
export function equalValue(a: Value | undefined, b: Value | undefined): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) || Array.isArray(b)) {
    if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
    for (let i = 0; i < a.length; i++) if (!equalValue(a[i], b[i])) return false;
    return true;
  }
  let count = 0;
  for (const key in a) {
    if (!Object.hasOwn(b, key) || !equalValue(a[key], b[key])) return false;
    count++;
  }
  return count === Object.keys(b).length;
}

export function byteLength(text: string): number {
  return new TextEncoder().encode(text).length;
}

/** Compares strings by their UTF-8 bytes, which is the same as code point order. */
export function compareBytes(a: string, b: string): number {
  const n = Math.min(a.length, b.length);
  for (let i = 0; i < n; i++) {
    let x = a.charCodeAt(i);
    let y = b.charCodeAt(i);
    if (x === y) continue;
    // Surrogates encode code points above U+FFFF, so they must sort after all other UTF-16 units.
    if (x >= 0xd800 && y >= 0xd800) {
      x += x >= 0xe000 ? -0x800 : 0x2000;
      y += y >= 0xe000 ? -0x800 : 0x2000;
    }
    return x - y;
  }
  return a.length - b.length;
}

/** Ranks JSON types in ascending order: number, string, boolean, list, map, null. */
function rank(value: Value): number {
  switch (typeof value) {
    case "number":
    case "bigint":
      return 0;
    case "string":
      return 1;
    case "boolean":
      return 2;
    default:
      return value === null ? 5 : Array.isArray(value) ? 3 : 4;
  }
}

/** Orders JSON values by type, then by content. */
export function compareValue(a: Value, b: Value): number {
  const r = rank(a) - rank(b);
  if (r !== 0 || a === null || b === null) return r;
  if (typeof a === "string") return compareBytes(a, b as string);
  if (typeof a !== "object") return a < (b as typeof a) ? -1 : a > (b as typeof a) ? 1 : 0;
  if (Array.isArray(a)) {
    const list = b as Value[];
    for (let i = 0; i < Math.min(a.length, list.length); i++) {
      const c = compareValue(a[i]!, list[i]!);
      if (c !== 0) return c;
    }
    return a.length - list.length;
  }
  const x = Object.keys(a).sort(compareBytes);
  const y = Object.keys(b as Obj).sort(compareBytes);
  for (let i = 0; i < Math.min(x.length, y.length); i++) {
    const c = compareBytes(x[i]!, y[i]!) || compareValue(a[x[i]!]!, (b as Obj)[y[i]!]!);
    if (c !== 0) return c;
  }
  return x.length - y.length;
}
