/** Generates edge-case values as JSON text, so that they can include invalid JSON. @module */
import type { Random } from "./random.ts";

/** Object names. The list is short so that requests hit the same objects and the storage stays small. */
export const NAMES = ["a", "b", "c", "d.e", "x-1"];
/** The namespaces that requests use. "none" is never created. */
export const NAMESPACES = ["default", "fuzz", "fuzz-b", "none"];

const LONG = "x".repeat(5_000);
const STRINGS = [
  "",
  " ",
  "a",
  "true",
  "null",
  "1",
  "-",
  ".",
  "..",
  "../../etc/passwd",
  "%00",
  "\0",
  "\n",
  "\u2028",
  "\ufeff",
  "é",
  "👩‍🚀",
  "\ud800",
  "__proto__",
  "constructor",
  "prototype",
  "toString",
  "hasOwnProperty",
  "$ref",
  "${x}",
  "2026-01-01T00:00:00Z",
  "2026-01-01T00:00:00.123456789+14:00",
  "9999-12-31T23:59:60Z",
  "10Gi",
  "1e400",
  "-1m",
  "1h30m",
  "50%",
  "*",
  "a=b,c in (d)",
  "a".repeat(64),
  "a".repeat(254),
  LONG,
  "::ffff:1.2.3.4/129",
  "https://u:p@h:99999/p?q#f",
  "^(a+)+$",
  "object.status.x == 1",
  "[".repeat(300),
  "1 + ".repeat(300) + "1",
];
const NUMBERS = [
  "0",
  "-0",
  "1",
  "-1",
  "1.5",
  "2147483648",
  "-2147483649",
  "9007199254740993",
  "9223372036854775807",
  "9223372036854775808",
  "-9223372036854775809",
  "18446744073709551616",
  "1e2",
  "1E+400",
  "-1e400",
  "1e-400",
  "0.1e1",
  "1" + "0".repeat(400),
  "01",
  "+1",
  ".5",
  "0x10",
  "NaN",
  "Infinity",
];
/** Keys that have a special meaning to the server or to JavaScript. */
const KEYS = [
  "apiVersion",
  "kind",
  "metadata",
  "name",
  "namespace",
  "labels",
  "annotations",
  "finalizers",
  "ownerReferences",
  "managedFields",
  "fieldsV1",
  "f:metadata",
  'k:{"name":"a"}',
  "v:1",
  "resourceVersion",
  "uid",
  "generation",
  "creationTimestamp",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
  "selfLink",
  "generateName",
  "spec",
  "status",
  "data",
  "stringData",
  "conditions",
  "items",
  "$patch",
  "$retainKeys",
  "$setElementOrder/items",
  "$deleteFromPrimitiveList/finalizers",
  "__proto__",
  "constructor",
  "prototype",
  "toString",
  "valueOf",
  "then",
  "toJSON",
  "length",
  "0",
  "",
  "é",
  "a/b",
  "a~1b",
  "-",
];

/** Returns an edge-case string or random characters. */
export function text(random: Random): string {
  return random.percent(70) ? random.pick(STRINGS) : String.fromCharCode(...random.bytes(random.int(12)));
}

/** Returns a random object key. */
export function key(random: Random): string {
  return random.percent(85) ? random.pick(KEYS) : text(random).slice(0, 60);
}

/** Returns a JSON string literal that occasionally contains an invalid escape. */
export function jsonString(random: Random, value = text(random)): string {
  const quoted = JSON.stringify(value);
  if (!random.percent(3)) return quoted;
  return `"${random.pick(["\\ud800", "\\udc00\\ud800", "\\u0000", "\\x", "\\", "\t", "\u0001"])}${quoted.slice(1)}`;
}

/** Returns a JSON number literal that is sometimes out of range or invalid. */
export function number(random: Random): string {
  return random.percent(60) ? String(random.int(1_000) - 100) : random.pick(NUMBERS);
}

/** Returns the text of a random JSON value. */
export function json(random: Random, depth = 4): string {
  if (depth <= 0 || random.percent(40)) {
    return random.weighted([
      [2, "null"],
      [2, random.pick(["true", "false"])],
      [3, number(random)],
      [4, jsonString(random)],
      [1, "{}"],
      [1, "[]"],
    ]);
  }
  if (random.percent(35)) return `[${random.many(4, () => json(random, depth - 1)).join(",")}]`;
  return `{${random.many(5, () => `${jsonString(random, key(random))}:${json(random, depth - 1)}`).join(",")}}`;
}

/** Returns a text of about `size` characters that is expensive for a naive server to process. */
export function bomb(random: Random, size: number): string {
  const n = Math.max(1, Math.floor(size / 8));
  const head = '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":';
  const levels = Array.from({ length: 24 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i},`.repeat(9)}]`);
  return random.pick([
    () => "[".repeat(n),
    () => "[".repeat(n) + "]".repeat(n),
    () => '{"a":'.repeat(n) + "1" + "}".repeat(n),
    () => `${head}${'{"a":'.repeat(n)}1${"}".repeat(n)}}`,
    () => `${head}{${Array.from({ length: n }, (_, i) => `"k${i}":"v"`).join(",")}}}`,
    () => `${head}{${Array.from({ length: n }, () => '"k":"v"').join(",")}}}`,
    () => `[${Array.from({ length: n }, (_, i) => `{"op":"add","path":"/data/k${i}","value":"v"}`).join(",")}]`,
    () => `[${Array.from({ length: 60 }, () => '{"op":"copy","from":"/metadata","path":"/metadata/annotations/x"}')}]`,
    () => `a0: &a0 [x,x,x,x,x,x,x,x,x]\n${levels.join("\n")}`,
    () => `${Array.from({ length: Math.min(n, 2_000) }, (_, i) => `${" ".repeat(i)}a:`).join("\n")}`,
    () => `${"- ".repeat(n)}a`,
    () => `a: &a {${Array.from({ length: n }, (_, i) => `k${i}: 1`).join(", ")}}\nb: {<<: [${"*a, ".repeat(50)}]}`,
    () => `${"--- a\n".repeat(n)}`,
    () => "1".repeat(size),
    () => `"${"\\u0041".repeat(n)}"`,
    () => `"${"\\".repeat(size)}`,
    () => `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","finalizers":[${'"x/y",'.repeat(n)}"x/z"]}}`,
    () => `{"metadata":{"ownerReferences":[${'{"uid":"u"},'.repeat(n)}{}]}}`,
    () => `{"metadata":{"managedFields":[${'{"manager":"m","operation":"Apply"},'.repeat(n)}{}]}}`,
    () => " ".repeat(size),
    () => "\t\n".repeat(n),
    () => "\0".repeat(size),
  ])();
}
