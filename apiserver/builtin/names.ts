/** Field errors for names, labels and data keys inside built-in objects. @module */
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { type FieldError, labelValueErrors, nameErrors, type NameRule, qualifiedNameErrors } from "../generic/mod.ts";
import { invalidField } from "./fields.ts";

export function validateName(rule: NameRule, field: string, name: string): FieldError[] {
  return nameErrors(rule, name).map((detail) => invalidField(field, name, detail));
}

/** The "name part must consist of ..." message, which {@link labelErrors} reports for every invalid key. */
const INVALID_KEY = qualifiedNameErrors("-")[0]!;

export function labelErrors(labels: JsonObject | undefined, field: string): FieldError[] {
  const errors: FieldError[] = [];
  for (const [key, value] of Object.entries(labels ?? {})) {
    if (qualifiedNameErrors(key).length > 0) errors.push(invalidField(field, key, INVALID_KEY));
    if (typeof value !== "string") continue;
    errors.push(...labelValueErrors(value).map((detail) => invalidField(field, value, detail)));
  }
  return errors;
}

export function dataKeyErrors(field: string, key: string): FieldError[] {
  if (key.length > 253) return [invalidField(field, key, "must be no more than 253 characters")];
  if (key === "." || key === "..") return [invalidField(field, key, `must not be '${key}'`)];
  if (key.startsWith("..")) return [invalidField(field, key, "must not start with '..'")];
  if (/^[-._a-zA-Z0-9]+$/.test(key)) return [];
  return [
    invalidField(
      field,
      key,
      "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')",
    ),
  ];
}
