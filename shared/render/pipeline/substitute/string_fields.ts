/** Finds the fields of rendered objects that must be strings. @module */
import { getField } from "../../../base/json_fields/mod.ts";
import type { JsonValue } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { findBuiltinSchema } from "../../../kube/schemas/mod.ts";

/** The keys and indexes that lead to a value. */
export type FieldPath = readonly (string | number)[];

/** A string is either a declared field, which null leaves unset, or an element of a map or list. */
export type StringField = "Field" | "Element";

export type FindStringField = (object: Unstructured, path: FieldPath) => StringField | undefined;

/** Knows the metadata of every kind, the built-in kinds, and the kinds that `objects` define. */
export function createStringFieldLookup(objects: readonly Unstructured[]): FindStringField {
  const definitions = new Map(
    objects.filter(({ kind }) => kind === "CustomResourceDefinition").map(({ spec }) => {
      const id = `${getField(spec, "group")}/${getField(getField(spec, "names"), "kind")}`;
      return [id, getField(spec, "versions")];
    }),
  );
  return ({ apiVersion, kind }, path) => {
    if (path[0] === "metadata") return findInBuiltin("", "v1", "ConfigMap", path);
    const { group, version } = parseApiVersion(apiVersion);
    const versions = definitions.get(`${group}/${kind}`);
    if (!Array.isArray(versions)) return findInBuiltin(group, version, kind, path);
    const served = versions.find((entry) => getField(entry, "name") === version);
    return findInOpenApi(getField(getField(served, "schema"), "openAPIV3Schema"), path);
  };
}

function findInBuiltin(group: string, version: string, kind: string, path: FieldPath): StringField | undefined {
  let node = findBuiltinSchema(group, version, kind);
  let isField = false;
  for (const key of path) {
    const field = node?.fields?.get(String(key));
    isField = field !== undefined;
    node = field ?? node?.element;
  }
  return node?.scalar !== "string" ? undefined : isField ? "Field" : "Element";
}

/** The schema comes from a user's file, so it can have any shape. */
function findInOpenApi(schema: JsonValue | undefined, path: FieldPath): StringField | undefined {
  let isField = false;
  for (const key of path) {
    const field = getField(getField(schema, "properties"), String(key));
    isField = field !== undefined;
    schema = field ?? getField(schema, typeof key === "number" ? "items" : "additionalProperties");
  }
  return getField(schema, "type") !== "string" ? undefined : isField ? "Field" : "Element";
}
