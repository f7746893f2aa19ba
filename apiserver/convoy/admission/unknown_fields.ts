/** Suggests corrections for misspelled field names and enum values. @module */
import { isObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { KindDefinition, KindVersion } from "../../generic/mod.ts";
import type { OpenApiSchema } from "../../../shared/kube/ssa/mod.ts";
import { GROUP } from "../../../shared/api/mod.ts";
import { findClosest } from "../../../shared/base/format/mod.ts";
import { parseKubeMessage } from "../../../shared/kube/client/mod.ts";

/** Limits both the values examined and the hints returned per request. */
const MAX_HINTS = 20;

/** Returns a hint for each unknown field that resembles a sibling field or exists elsewhere in the spec. */
export function explainUnknown(
  kind: Pick<KindDefinition, "group">,
  version: Pick<KindVersion, "schema">,
  problems: readonly string[],
): string[] {
  if (kind.group !== GROUP) return [];
  const hints: string[] = [];
  for (const problem of problems.slice(0, MAX_HINTS)) {
    const path = parseKubeMessage(problem, "UnknownField")[0] ?? parseKubeMessage(problem, "UndeclaredField")[0];
    const hint = path === undefined ? undefined : suggestField(path, version.schema);
    if (hint !== undefined) hints.push(hint);
    const [field, value] = parseKubeMessage(problem, "BooleanForMap");
    const node = field?.split(".").reduce(childSchema, version.schema as OpenApiSchema | undefined);
    hints.push(...suggestObject(node, value === "true", field ?? ""));
  }
  return hints;
}

/** Explains an option that is enabled by an object, such as `createNamespace`. */
function suggestObject(schema: OpenApiSchema | undefined, value: boolean, path: string): string[] {
  if (schema?.type !== "object" || schema.required?.length) return [];
  return [value ? `${path}: did you mean "{}"? This field is an object` : `${path}: omit this field to disable it`];
}

function suggestField(path: string, schema: OpenApiSchema): string | undefined {
  const steps = path.split(/[.[]/).map((step) => step.replace(/\]$/, ""));
  let node: OpenApiSchema | undefined = schema;
  for (const step of steps.slice(0, -1)) {
    node = /^\d+$/.test(step) || step.includes("=") ? node?.items : childSchema(node, step);
  }
  const name = steps.at(-1)!;
  if (!node?.properties) return undefined;
  const start = path.slice(0, path.length - name.length);
  // Prefer an exact name at another depth, such as spec.render.targetNamespace for spec.targetNamespace.
  const matches = findFieldPaths(name, schema.properties?.["spec"], "spec");
  if (matches.length === 1) return `${path}: did you mean "${matches[0]}"?`;
  const closest = findClosest(name, Object.keys(node.properties));
  return closest === undefined ? undefined : `${path}: did you mean "${start}${closest}"?`;
}

function childSchema(node: OpenApiSchema | undefined, step: string): OpenApiSchema | undefined {
  const properties = node?.properties ?? node?.items?.properties;
  return properties && Object.hasOwn(properties, step) ? properties[step] : undefined;
}

function findFieldPaths(name: string, node: OpenApiSchema | undefined, path: string): string[] {
  return Object.entries(node?.properties ?? {}).flatMap(([key, property]) => {
    const childPath = `${path}.${key}`;
    return [...key === name ? [childPath] : [], ...findFieldPaths(name, property, childPath)];
  });
}

/** Returns a hint for each string that resembles an allowed enum value, such as `orphan` for `Orphan`, and for each boolean in place of an object. */
export function suggestEnumValues(schema: OpenApiSchema, value: JsonValue | undefined, path = ""): string[] {
  if (typeof value === "string") {
    const allowed = (schema.enum ?? []).filter((option): option is string => typeof option === "string");
    if (allowed.length === 0 || allowed.includes(value)) return [];
    const closest = findClosest(value, allowed);
    return closest === undefined ? [] : [`${path}: did you mean "${closest}"?`];
  }
  if (typeof value === "boolean") return suggestObject(schema, value, path);
  if (Array.isArray(value)) {
    const { items } = schema;
    if (!items) return [];
    const hints = value.slice(0, MAX_HINTS).flatMap((item, i) => suggestEnumValues(items, item, `${path}[${i}]`));
    return hints.slice(0, MAX_HINTS);
  }
  if (!isObject(value)) return [];
  return Object.entries(schema.properties ?? {}).flatMap(([key, property]) =>
    Object.hasOwn(value, key) ? suggestEnumValues(property, value[key], path === "" ? key : `${path}.${key}`) : []
  ).slice(0, MAX_HINTS);
}
