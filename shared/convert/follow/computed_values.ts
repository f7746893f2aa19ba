/**
 * Corrects the results that templates compute from a hidden value. That is a confidential value which Convoy has moved
 * to a Secret and replaced with a reference (see extract_entry_values.ts). For example, an app of apps may pass a
 * base64-encoded password to a child. Its template then encodes the reference instead of the password.
 *
 * Convoy therefore stores the correct result in the Secret too, and records the field and a digest of the wrong result
 * in `spec.render.convert.computed`. Later conversions recognize the wrong result by that digest, and replace it with a
 * reference to the correct one.
 * @module
 */
import { type ConvertSettings, ENTRY_JSON_PREFIX, ENTRY_VALUE_FIELD } from "../../api/mod.ts";
import { canonicalJson, equalJson, isObject, type JsonValue } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { sha256 } from "../../hub/mod.ts";

export type ComputedField = NonNullable<ConvertSettings["computed"]>[number];

/**
 * Matches the fields of a Release that accept any JSON, such as Helm values. A reference is a string, so it can replace
 * a number or an object only in these fields. Elsewhere, that would violate the Release's schema.
 */
const FREE_FORM = /\.(values|withoutParameters)\./;

/**
 * Compares two conversions of one Release's `spec.render`. `hidden` was converted with references in place of the
 * confidential values, and `real` with the values themselves. Returns the fields that differ, each with its value in
 * `real`.
 * @param origin the Argo CD or Flux object that was converted, as `KIND NAMESPACE/NAME`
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

/**
 * Returns a copy of a Release's `spec.render` with the wrong results corrected. `computed` identifies each wrong result
 * by its field and digest. The copy has a reference to the correct value in its place.
 */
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
