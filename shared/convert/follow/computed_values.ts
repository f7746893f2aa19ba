/**
 * Handles the values that a parent's template computes from a hidden value of the entry point, such as its base64 form.
 * The template sees only a reference, so its result is wrong. The root's Secret stores the correct result, and
 * `convert.computed` records which wrong result to replace with a reference to it.
 * @module
 */
import { type ConvertSettings, ENTRY_JSON_PREFIX, ENTRY_VALUE_FIELD } from "../../api/mod.ts";
import { canonicalJson, equalJson, isObject, type JsonValue } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { sha256 } from "../../hub/mod.ts";

export type ComputedField = NonNullable<ConvertSettings["computed"]>[number];

/** Matches the free-form fields of a Release. Only in these does the schema accept a reference in place of any type. */
const FREE_FORM = /\.(values|withoutParameters)\./;

/**
 * Compares a `spec.render` that was converted with references (`hidden`) to one that was converted with the real values
 * (`real`). Returns the fields that differ, each with its real value.
 * @param origin the Argo CD or Flux object, as `KIND NAMESPACE/NAME`
 * @param isSame whether a part of `hidden` equals a part of `real` once its references are resolved
 */
export function findComputedFields(
  origin: string,
  hidden: JsonValue,
  real: JsonValue,
  isSame: (hidden: JsonValue, real: JsonValue) => boolean,
): [ComputedField, JsonValue][] {
  function visit(from: JsonValue, to: JsonValue, path: string, key: string): [ComputedField, JsonValue][] {
    if (isSame({ [key]: from }, { [key]: to })) return [];
    const isFree = FREE_FORM.test(path);
    if (Array.isArray(from) && Array.isArray(to) && from.length === to.length) {
      return from.flatMap((item, i) => visit(item, to[i]!, path, ""));
    }
    if (isObject(from) && isObject(to) && (!isFree || equalJson(Object.keys(from).sort(), Object.keys(to).sort()))) {
      return Object.keys(from).filter((name) => Object.hasOwn(to, name))
        .flatMap((name) => visit(from[name]!, getField(to, name)!, `${path}.${name}`, name));
    }
    const isText = typeof from === "string" && typeof to === "string";
    if (!isFree && !(isText && path.split(".").some((name) => ENTRY_VALUE_FIELD.test(name)))) return [];
    return [[{ field: origin + path, digest: digestField(origin + path, from) }, to]];
  }
  return visit(hidden, real, "", "");
}

/** Returns a `spec.render` in which each wrong result that `computed` records is replaced with a reference. */
export function replaceComputedFields(
  origin: string,
  render: JsonValue,
  computed: readonly ComputedField[],
): JsonValue {
  const own = computed.filter(({ field }) => field.startsWith(`${origin}.`));

  function visit(value: JsonValue, field: string): JsonValue {
    if (!own.some((one) => one.field.startsWith(field))) return value;
    const digest = digestField(field, value);
    if (own.some((one) => one.digest === digest)) return ENTRY_JSON_PREFIX + digest;
    if (Array.isArray(value)) return value.map((item) => visit(item, field));
    if (!isObject(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, visit(item, `${field}.${key}`)]));
  }

  return visit(render, origin);
}

/**
 * Returns a short digest that identifies a value in a field.
 * @param field the field's path without list indexes, because a commit can shift those
 */
function digestField(field: string, value: JsonValue): string {
  return sha256(canonicalJson([field, value])).slice(0, 12);
}
