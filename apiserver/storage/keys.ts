/** Orders keys by their UTF-8 bytes, as etcd and SQLite do. @module */
import { partitionPoint } from "../../shared/base/runtime/mod.ts";

/** Compares two keys by their UTF-8 bytes. This differs from JavaScript's UTF-16 order only above U+FFFF. */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

/** Surrogates encode code points above U+FFFF, so they sort after all other code units. */
function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}

/** Validates a new key. @throws TypeError if it contains a NUL character. */
export function checkKey(key: string): void {
  if (key.includes("\u0000")) throw new TypeError("Cannot store a key with a NUL character");
}

/** Returns the smallest key that is greater than every key starting with `prefix`, or undefined if there is none. */
export function prefixEnd(prefix: string): string | undefined {
  const points = Array.from(prefix);
  for (let last = points.pop(); last !== undefined; last = points.pop()) {
    const point = last.codePointAt(0)!;
    if (point < 0x10ffff) return points.join("") + String.fromCodePoint(point === 0xd7ff ? 0xe000 : point + 1);
  }
  return undefined;
}

/** Returns the index of the first key that is at least `key`, or greater than `key` if `exclusive` is set. */
export function lowerBound(keys: readonly string[], key: string, exclusive = false): number {
  return partitionPoint(keys, (other) => exclusive ? compareKeys(other, key) <= 0 : compareKeys(other, key) < 0);
}
