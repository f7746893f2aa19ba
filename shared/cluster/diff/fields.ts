import { formatPath, type Step } from "../drift/mod.ts";
import { findBuiltinSchema } from "../../kube/schemas/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { parseApiVersion, type Unstructured } from "../../kube/client/mod.ts";
import { getChildNode, type SchemaNode } from "../../kube/ssa/mod.ts";

/** A changed field. `from` is unset for an added field, and `to` is unset for a removed field. */
export interface FieldChange {
  /** The field path, such as `/spec/template/spec/containers[name=c]/image`. */
  path: string;
  from?: JsonValue;
  to?: JsonValue;
}

/** Returns the changed fields, sorted by path. The values are not copied from the objects. */
export function changedFields(from: Unstructured, to: Unstructured): FieldChange[] {
  const out: FieldChange[] = [];
  const { group, version } = parseApiVersion(to.apiVersion);
  const schema = findBuiltinSchema(group, version, to.kind);
  compare(from as unknown as JsonObject, to as unknown as JsonObject, schema, [], out);
  return out.sort((a, b) => a.path < b.path ? -1 : 1);
}

function compare(
  from: JsonValue | undefined,
  to: JsonValue | undefined,
  schema: SchemaNode | undefined,
  path: readonly Step[],
  out: FieldChange[],
): void {
  if (equalJson(from, to)) return;
  if (isObject(from) && isObject(to)) {
    for (const key of new Set([...Object.keys(from), ...Object.keys(to)])) {
      compare(getField(from, key), getField(to, key), schema && getChildNode(schema, key), [...path, { key }], out);
    }
    return;
  }
  if (Array.isArray(from) && Array.isArray(to) && compareLists(from, to, schema, path, out)) return;
  out.push({ path: formatPath(path), ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) });
}

/**
 * Compares two lists item by item. Returns false if the items have no unique keys or differ only in order, in which
 * case the caller reports the list as one field.
 */
function compareLists(
  from: JsonValue[],
  to: JsonValue[],
  schema: SchemaNode | undefined,
  path: readonly Step[],
  out: FieldChange[],
): boolean {
  // Without a schema, assume `name`, which is the most common list key.
  const keys = schema && schema.kind !== "any" ? schema.keys ?? [] : ["name"];
  const a = indexByKeys(from, keys);
  const b = indexByKeys(to, keys);
  if (!a || !b) return false;
  const before = out.length;
  for (const id of new Set([...b.keys(), ...a.keys()])) {
    const { step } = (b.get(id) ?? a.get(id))!;
    compare(a.get(id)?.item, b.get(id)?.item, schema?.element, [...path, step], out);
  }
  return out.length > before;
}

function indexByKeys(
  list: JsonValue[],
  keys: readonly string[],
): Map<string, { item: JsonObject; step: Step }> | undefined {
  const out = new Map<string, { item: JsonObject; step: Step }>();
  for (const [index, item] of list.entries()) {
    if (!isObject(item)) return undefined;
    const pairs = keys.flatMap((key): [string, JsonValue][] => {
      const value = getField(item, key);
      return value === undefined || typeof value === "object" ? [] : [[key, value]];
    });
    const id = pairs.map(([key, value]) => `${key}=${typeof value} ${value}`).join("\n");
    if (pairs.length === 0 || out.has(id)) return undefined;
    out.set(id, { item, step: { index, keys: pairs } });
  }
  return out;
}
