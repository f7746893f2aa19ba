/**
 * Resolves unquoted YAML scalars with the rules of `sigs.k8s.io/yaml`, which kubectl, Helm and kube-apiserver use.
 * These are the YAML 1.1 rules without sexagesimal numbers and timestamps. `testdata/reference.jsonl` contains results
 * recorded from that library.
 * @module
 */
import type { JsonValue } from "../json/mod.ts";

/** Represents `.inf` and `.nan`, which have no JSON equivalent. */
export const NOT_JSON: unique symbol = Symbol("not JSON");

const KEYWORDS = new Map<string, JsonValue | typeof NOT_JSON>();
for (const w of ["y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"]) KEYWORDS.set(w, true);
for (const w of ["n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"]) KEYWORDS.set(w, false);
for (const w of ["", "~", "null", "Null", "NULL"]) KEYWORDS.set(w, null);
for (const w of ["inf", "Inf", "INF"]) for (const sign of ["", "+", "-"]) KEYWORDS.set(`${sign}.${w}`, NOT_JSON);
for (const w of [".nan", ".NaN", ".NAN"]) KEYWORDS.set(w, NOT_JSON);

const INTEGER = /^([-+]?)(?:0[xX]([0-9a-fA-F]+)|0[bB]([01]+)|0[oO]?([0-7]+)|(0|[1-9][0-9]*))$/;
const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/** Returns the value of an unquoted scalar, or {@link NOT_JSON}. */
export function resolvePlain(text: string): JsonValue | typeof NOT_JSON {
  const keyword = KEYWORDS.get(text);
  if (keyword !== undefined) return keyword;
  const first = text.charCodeAt(0);
  const digit = first >= 48 && first <= 57;
  if (!digit && first !== 43 && first !== 45 && first !== 46) return text;
  // Go ignores underscores in a number, unless the number starts with a dot.
  const plain = first === 46 || !text.includes("_") ? text : text.replaceAll("_", "");
  if (first !== 46) {
    const int = INTEGER.exec(plain);
    const value = int && parseInteger(int);
    if (value !== null) return Number.isFinite(Number(value)) ? value : text;
  }
  if (!FLOAT.test(plain)) return text;
  const float = Number(plain);
  return Number.isFinite(float) ? normalizeFloat(float) : text;
}

function parseInteger([, sign, hex, binary, octal, decimal]: RegExpExecArray): JsonValue {
  const digits = hex !== undefined
    ? `0x${hex}`
    : binary !== undefined
    ? `0b${binary}`
    : octal
    ? `0o${octal}`
    : decimal!;
  const small = Number(digits);
  if (Number.isSafeInteger(small)) return sign === "-" && small !== 0 ? -small : small;
  const exact = sign === "-" ? -BigInt(digits) : BigInt(digits);
  return exact >= INT64_MIN && exact <= INT64_MAX ? exact : Number(exact);
}

/** Normalizes a float as a JSON round trip in Go does. For example, `1e18` becomes an integer and -0 becomes 0. */
function normalizeFloat(float: number): JsonValue {
  if (float === 0) return 0;
  if (!Number.isInteger(float) || Number.isSafeInteger(float)) return float;
  const exact = BigInt(float);
  return exact >= INT64_MIN && exact <= INT64_MAX ? exact : float;
}

/** Converts an unquoted scalar to a map key. Returns undefined for null and for integers from 2^63 to 2^64. */
export function resolvePlainKey(text: string): string | undefined {
  const value = resolvePlain(text);
  if (value === NOT_JSON) return text.replace("+", "").toLowerCase();
  if (value === null) return undefined;
  if (typeof value !== "number" && typeof value !== "bigint") return String(value);
  if (!INTEGER.test(text.replaceAll("_", ""))) return formatFloat32(Number(value));
  // The Go library parses integers from 2^63 to 2^64 as uint64, which it rejects as a key. Larger ones become floats.
  if (!Number.isSafeInteger(value) && typeof value === "number") {
    return value > 0 && value <= 2 ** 64 ? undefined : formatFloat32(value);
  }
  return String(value);
}

/** Returns the shortest string that parses to the same 32-bit float, like Go's `FormatFloat(v, 'g', -1, 32)`. */
function formatFloat32(value: number): string {
  const rounded = Math.fround(value);
  if (!Number.isFinite(rounded)) return value < 0 ? "-.inf" : ".inf";
  let digits = "";
  for (let precision = 1; precision <= 9; precision++) {
    digits = rounded.toExponential(precision - 1);
    if (Math.fround(Number(digits)) === rounded) break;
  }
  const [mantissa, exponentText] = digits.split("e") as [string, string];
  const exponent = Number(exponentText);
  if (exponent >= -4 && exponent < 6) return String(Number(digits));
  return `${mantissa}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}

const CORE_NUMBER = /^(?:0o[0-7]+|0x[\da-fA-F]+|[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?)$/;

/** Resolves an unquoted scalar with the YAML 1.2 core schema. `.inf` and `.nan` remain strings. */
export function resolveCore(text: string): ReturnType<typeof resolvePlain> {
  if (CORE_NUMBER.test(text)) return Number(text);
  return /^(?:~|null|true|false|)$/i.test(text) ? resolvePlain(text) : text;
}
