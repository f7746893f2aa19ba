/** Validates the request body of an action subresource and reports all field errors together. @module */
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import { failure, type StatusError } from "../../../shared/kube/client/mod.ts";
import { type ActionContext, badRequest, type FieldError } from "../../generic/mod.ts";
import { GROUP } from "../../../shared/api/mod.ts";
import { findClosest } from "../../../shared/base/format/mod.ts";
import { parseTime } from "./requested_at.ts";

/** The default maximum string length, which matches the limit on `reason` in the Release schema. */
const MAX_REASON = 1024;

/** Reads the fields of a JSON object and collects errors. Getters return undefined for missing or invalid values. */
export class FieldReader {
  readonly #known = new Set<string>();

  /** `path` prefixes the field names in errors, for example `mutations[0]`. */
  constructor(readonly object: JsonObject, readonly errors: FieldError[] = [], readonly path = "") {}

  fieldPath(name: string): string {
    return this.path === "" ? name : `${this.path}.${name}`;
  }

  /** Marks a field as known and returns its unvalidated value. Null is treated as missing. */
  raw(name: string, required = false): JsonValue | undefined {
    this.#known.add(name);
    const value = Object.hasOwn(this.object, name) ? this.object[name] ?? undefined : undefined;
    if (required && value === undefined) this.fail(name, "FieldValueRequired", "Required value");
    return value;
  }

  /** Reads a non-empty string of at most `max` characters. */
  text(name: string, options: { required?: boolean; max?: number } = {}): string | undefined {
    const value = this.raw(name, options.required);
    if (value === undefined) return undefined;
    if (typeof value !== "string") return this.#failType(name, value, "string");
    if (value === "") return void this.fail(name, "FieldValueInvalid", `Invalid value: "": must not be empty`);
    const { max = MAX_REASON } = options;
    if ([...value].length > max) {
      return void this.fail(name, "FieldValueTooLong", `Too long: may not be more than ${max} characters`);
    }
    return value;
  }

  boolean(name: string): boolean | undefined {
    const value = this.raw(name);
    return value === undefined || typeof value === "boolean" ? value : this.#failType(name, value, "boolean");
  }

  /** Reads a required string that must be one of `allowed`. */
  enum<T extends string>(name: string, allowed: readonly T[]): T | undefined {
    const value = this.text(name, { required: true });
    const found = allowed.find((candidate) => candidate === value);
    if (value !== undefined && found === undefined) {
      const list = allowed.map((candidate) => `"${candidate}"`).join(", ");
      this.fail(
        name,
        "FieldValueNotSupported",
        `Unsupported value: ${stringifyJson(value)}: supported values: ${list}${formatSuggestion(value, allowed)}`,
      );
    }
    return found;
  }

  /** Reads an RFC 3339 time that must be later than `now` (milliseconds since the epoch). */
  futureTime(name: string, now: number): string | undefined {
    const value = this.text(name);
    if (value === undefined) return undefined;
    const time = parseTime(value);
    const quoted = stringifyJson(value);
    if (time === undefined) {
      this.fail(name, "FieldValueInvalid", `Invalid value: ${quoted}: must be a time such as 2026-01-31T15:04:05Z`);
    } else if (time <= BigInt(Math.trunc(now)) * 1_000_000n) {
      this.fail(name, "FieldValueInvalid", `Invalid value: ${quoted}: must be in the future`);
    } else return value;
    return undefined;
  }

  record(name: string, options: { required?: boolean } = {}): JsonObject | undefined {
    const value = this.raw(name, options.required);
    if (value === undefined) return undefined;
    return isObject(value) ? value : this.#failType(name, value, "object");
  }

  list(name: string, options: { required?: boolean; max: number }): JsonValue[] | undefined {
    const value = this.raw(name, options.required);
    if (value === undefined) return undefined;
    if (!Array.isArray(value)) return this.#failType(name, value, "array");
    if (value.length > options.max) {
      const message = `Too many: ${value.length}: must have at most ${options.max} items`;
      return void this.fail(name, "FieldValueTooMany", message);
    }
    return value;
  }

  /** Reports an error unless exactly one of the fields is set. */
  oneOf(...names: [string, ...string[]]): void {
    const [first, second] = names.filter((name) => this.raw(name) !== undefined);
    const list = `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
    if (!first) this.fail(names[0], "FieldValueRequired", `Required value: one of ${list} must be set`);
    else if (second) this.fail(second, "FieldValueForbidden", `Forbidden: may not be set together with ${first}`);
  }

  /** Reports every field that has not been read as unknown. Call this after reading all fields. */
  rejectUnknown(): void {
    for (const name of Object.keys(this.object)) {
      if (this.#known.has(name)) continue;
      this.fail(name, "FieldValueForbidden", `Forbidden: unknown field${formatSuggestion(name, [...this.#known])}`);
    }
  }

  fail(name: string, type: FieldError["type"], message: string): void {
    this.errors.push({ field: this.fieldPath(name), type, message });
  }

  #failType(name: string, value: JsonValue, expected: string): undefined {
    const actual = Array.isArray(value) ? "array" : typeof value;
    this.fail(name, "FieldValueTypeInvalid", `Invalid value: "${actual}": must be of type ${expected}`);
  }
}

function formatSuggestion(candidate: string, allowed: readonly string[]): string {
  const suggestion = findClosest(candidate, allowed);
  return suggestion === undefined ? "" : `: did you mean "${suggestion}"?`;
}

/** Parses the request body with `read`. @throws StatusError 400 if it is not an object, 422 for invalid fields */
export function readActionBody<T>(ctx: ActionContext, read: (fields: FieldReader) => T, kind = "Release"): T {
  if (!isObject(ctx.body)) throw badRequest("the request body must be a JSON object");
  const fields = new FieldReader(ctx.body);
  const result = read(fields);
  fields.rejectUnknown();
  if (fields.errors.length > 0) throw invalidRequest(ctx.name, fields.errors, kind);
  return result;
}

/** Builds a 422 error in the same format as a failed object validation. */
export function invalidRequest(name: string, errors: readonly FieldError[], kind = "Release"): StatusError {
  const messages = errors.map((error) => `${error.field}: ${error.message}`);
  const list = messages.length === 1 ? messages[0] : `[${messages.join(", ")}]`;
  return failure(422, "Invalid", `${kind}.${GROUP} "${name}" is invalid: ${list}`, {
    name,
    group: GROUP,
    kind,
    causes: errors.map(({ type, message, field }) => ({ reason: type, message, field })),
  });
}
