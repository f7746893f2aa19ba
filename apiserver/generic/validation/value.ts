/** Non-recursive checks of a single value: enum, range, length, pattern and format. @module */
import { RE2JS } from "re2js";
import { equalJson, isObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import type { OpenApiSchema } from "../../../shared/kube/ssa/mod.ts";
import type { FieldError } from "../contract.ts";
import { invalidValue, notSupported, tooLongBytes, tooMany } from "../field_error.ts";
import { matchesFormat } from "./formats.ts";

/** Returns the OpenAPI type name of a JSON value. Bigints and safe integers have the type `integer`. */
export function typeName(value: JsonValue): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return "integer";
  return typeof value;
}

const patterns = new Map<string, RE2JS | undefined>();

/** Compiles and caches a pattern with RE2, which matches in linear time. Returns undefined for an invalid pattern. */
function compilePattern(pattern: string): RE2JS | undefined {
  if (patterns.has(pattern)) return patterns.get(pattern);
  let re: RE2JS | undefined;
  try {
    re = RE2JS.compile(pattern);
  } catch {
    re = undefined;
  }
  if (patterns.size > 5_000) patterns.clear();
  patterns.set(pattern, re);
  return re;
}

export function isValidPattern(pattern: string): boolean {
  return compilePattern(pattern) !== undefined;
}

const INT_RANGES: Record<string, [number, number]> = {
  int32: [-(2 ** 31), 2 ** 31 - 1],
  uint32: [0, 2 ** 32 - 1],
};

export function checkEnum(schema: OpenApiSchema, value: JsonValue, path: string, errors: FieldError[]): void {
  if (!schema.enum || (value !== null && schema.enum.some((e) => equalJson(e, value)))) return;
  errors.push(notSupported(path, value, schema.enum.map((e) => typeof e === "string" ? e : stringifyJson(e))));
}

/** Appends the errors of `value`, without checking its children. */
export function checkValue(schema: OpenApiSchema, value: JsonValue, path: string, errors: FieldError[]): void {
  checkEnum(schema, value, path, errors);
  if (typeof value === "string") checkString(schema, value, path, errors);
  else if (typeof value === "number" || typeof value === "bigint") checkNumber(schema, value, path, errors);
  else if (Array.isArray(value)) checkList(schema, value, path, errors);
  else if (isObject(value) && (schema.minProperties !== undefined || schema.maxProperties !== undefined)) {
    const size = Object.keys(value).length;
    if (schema.minProperties !== undefined && size < schema.minProperties) {
      errors.push(invalidValue(path, value, `${path} in body should have at least ${schema.minProperties} properties`));
    }
    if (schema.maxProperties !== undefined && size > schema.maxProperties) {
      errors.push(tooMany(path, size, schema.maxProperties));
    }
  }
}

function checkString(schema: OpenApiSchema, value: string, path: string, errors: FieldError[]): void {
  const error = stringError(schema, value, path);
  if (error) errors.push(error);
  if (schema.format && schema.type === "string" && !matchesFormat(schema.format, value)) {
    const detail = `${path} in body must be of type ${schema.format}: ${JSON.stringify(value)}`;
    // kube-apiserver reports a format violation as a type error.
    errors.push({ ...invalidValue(path, value, detail), type: "FieldValueTypeInvalid" });
  }
}

/** Returns the first length or pattern violation of a string. */
function stringError(schema: OpenApiSchema, value: string, path: string): FieldError | undefined {
  if (schema.minLength !== undefined || schema.maxLength !== undefined) {
    // Go measures the length in code points.
    const length = /[\ud800-\udbff]/.test(value) ? [...value].length : value.length;
    if (schema.maxLength !== undefined && length > schema.maxLength) return tooLongBytes(path, schema.maxLength);
    if (schema.minLength !== undefined && length < schema.minLength) {
      return invalidValue(path, value, `${path} in body should be at least ${schema.minLength} chars long`);
    }
  }
  const re = schema.pattern === undefined ? undefined : compilePattern(schema.pattern);
  return re && !re.matcher(value).find()
    ? invalidValue(path, value, `${path} in body should match '${schema.pattern}'`)
    : undefined;
}

/** Builds the error for a fractional or out-of-range number in an integer field. */
export function notInteger(schema: OpenApiSchema, path: string): FieldError {
  const kind = schema.format ? `with format ${schema.format}` : "(default format)";
  return invalidValue("<nil>", "", `Checked value must be of type integer ${kind} in ${path}`);
}

function checkNumber(schema: OpenApiSchema, value: number | bigint, path: string, errors: FieldError[]): void {
  const range = schema.type === "integer" && schema.format ? INT_RANGES[schema.format] : undefined;
  if (range && (value < range[0] || value > range[1])) errors.push(notInteger(schema, path));
  const { minimum, maximum, multipleOf } = schema;
  if (maximum !== undefined && (schema.exclusiveMaximum ? value >= maximum : value > maximum)) {
    const comparison = schema.exclusiveMaximum ? "less than" : "less than or equal to";
    errors.push(invalidValue(path, value, `${path} in body should be ${comparison} ${formatBound(maximum)}`));
  }
  if (minimum !== undefined && (schema.exclusiveMinimum ? value <= minimum : value < minimum)) {
    const comparison = schema.exclusiveMinimum ? "greater than" : "greater than or equal to";
    errors.push(invalidValue(path, value, `${path} in body should be ${comparison} ${formatBound(minimum)}`));
  }
  if (multipleOf !== undefined && multipleOf > 0 && !isMultiple(value, multipleOf)) {
    errors.push(invalidValue(path, value, `${path} in body should be a multiple of ${formatBound(multipleOf)}`));
  }
}

/** Formats a limit like kube-apiserver, which uses scientific notation below 1e-04 and from 1e+06. */
function formatBound(value: number): string {
  const size = Math.abs(value);
  if (value === 0 || (size >= 1e-4 && size < 1e6)) return String(value);
  return value.toExponential().replace(/e([+-])(\d)$/, "e$10$2");
}

function isMultiple(value: number | bigint, factor: number): boolean {
  if (typeof value === "bigint") return Number.isInteger(factor) && value % BigInt(factor) === 0n;
  const quotient = value / factor;
  return Math.abs(quotient - Math.round(quotient)) < 1e-9;
}

function checkList(schema: OpenApiSchema, value: JsonValue[], path: string, errors: FieldError[]): void {
  if (schema.minItems !== undefined && value.length < schema.minItems) {
    errors.push(invalidValue(path, value.length, `${path} in body should have at least ${schema.minItems} items`));
  }
  if (schema.maxItems !== undefined && value.length > schema.maxItems) {
    errors.push(tooMany(path, value.length, schema.maxItems));
  }
  if (schema.uniqueItems && new Set(value.map((v) => stringifyJson(v))).size < value.length) {
    errors.push(invalidValue(path, value, `${path} in body shouldn't contain duplicates`));
  }
}
