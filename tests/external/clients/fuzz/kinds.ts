/** Discovers the server's resources and generates almost valid manifests from their schemas. @module */
import {
  cloneJson,
  isObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  setKey,
  stringifyJson,
} from "../../../../shared/base/json/mod.ts";
import { VALID_OBJECTS } from "../../../support/apiserver/validation_cases.ts";
import type { Random } from "./random.ts";
import { json, jsonString, key, NAMES, NAMESPACES, number, text } from "./values.ts";

/** A discovered resource and its OpenAPI schema. */
export interface Resource {
  group: string;
  version: string;
  kind: string;
  plural: string;
  namespaced: boolean;
  subresources: string[];
  /** Whether the resource only accepts POST and is never stored, like TokenReview. */
  createOnly: boolean;
  schema: JsonObject;
  /** The schemas that `schema` can reference, keyed by `$ref`. */
  schemas: ReadonlyMap<string, JsonObject>;
}

/** Discovers all resources. `get` fetches a path, optionally with an Accept header. */
export async function discoverResources(get: (path: string, accept?: string) => Promise<string>): Promise<Resource[]> {
  const accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
  const found: Resource[] = [];
  for (const root of ["/api", "/apis"]) {
    // deno-lint-ignore no-explicit-any
    const groups = parseJson(await get(root, accept)) as any;
    for (const group of groups.items) {
      for (const version of group.versions) {
        const name = group.metadata?.name ?? "";
        const path = name === "" ? `api/${version.version}` : `apis/${name}/${version.version}`;
        const document = parseJson(await get(`/openapi/v3/${path}`)) as { components: { schemas: JsonObject } };
        const schemas = new Map<string, JsonObject>();
        for (const [id, schema] of Object.entries(document.components.schemas)) {
          if (isObject(schema)) schemas.set(`#/components/schemas/${id}`, schema);
        }
        for (const r of version.resources) {
          const kind = String(r.responseKind.kind);
          found.push({
            group: name,
            version: version.version,
            kind,
            plural: r.resource,
            namespaced: r.scope === "Namespaced",
            // deno-lint-ignore no-explicit-any
            subresources: (r.subresources ?? []).map((s: any) => String(s.subresource)),
            createOnly: !r.verbs.includes("get"),
            schema: [...schemas.values()].find((s) => describesKind(s, name, version.version, kind)) ?? {},
            schemas,
          });
        }
      }
    }
  }
  return found;
}

function describesKind(schema: JsonObject, group: string, version: string, kind: string): boolean {
  const of = schema["x-kubernetes-group-version-kind"];
  return Array.isArray(of) &&
    of.some((g) => isObject(g) && g["group"] === group && g["version"] === version && g["kind"] === kind);
}

/** Returns the collection path of a resource in a random namespace. */
export function collection(r: Random, resource: Resource, wild: boolean): string {
  const { group, version, plural, namespaced } = resource;
  const base = group === "" ? `/api/${version}` : `/apis/${group}/${version}`;
  if (!namespaced || r.percent(wild ? 15 : 1)) return `${base}/${plural}`;
  return `${base}/namespaces/${r.pick(wild ? NAMESPACES : NAMESPACES.slice(0, 3))}/${plural}`;
}

/** Generates a JSON manifest with occasional mistakes, either from the schema or from a known valid object. */
export function manifest(r: Random, resource: Resource, name = r.pick(NAMES)): string {
  const { group, version, kind } = resource;
  const valid = VALID_OBJECTS[resource.plural];
  if (valid && r.percent(50)) {
    const object = cloneJson(valid);
    object["metadata"] = { name };
    for (let n = r.pick([0, 0, 1, 2]); n > 0; n--) corruptField(r, object);
    return stringifyJson(object);
  }
  const apiVersion = group === "" ? version : `${group}/${version}`;
  const fields = new Map<string, string>();
  if (!r.percent(2)) fields.set("apiVersion", JSON.stringify(apiVersion));
  if (!r.percent(2)) fields.set("kind", JSON.stringify(kind));
  fields.set("metadata", r.percent(95) ? metadata(r, name) : json(r));
  const properties = isObject(resource.schema["properties"]) ? resource.schema["properties"] : {};
  // The error rate is usually low, so that some manifests pass validation.
  const wild = r.weighted([[4, 0], [4, 3], [2, 15], [1, 50]]);
  for (const [field, schema] of Object.entries(properties)) {
    if (fields.has(field) || field === "apiVersion" || field === "kind" || field === "metadata") continue;
    if (r.percent(85)) fields.set(field, generateFromSchema(r, schema, resource.schemas, wild, 6));
  }
  if (r.percent(wild)) fields.set(key(r), json(r));
  const entries = [...fields].map(([k, v]) => `${JSON.stringify(k)}:${v}`);
  if (r.percent(3)) entries.push(r.pick(entries));
  return `{${entries.join(",")}}`;
}

/** Deletes, adds or replaces one random field. */
function corruptField(r: Random, object: JsonObject): void {
  let at: JsonObject | JsonValue[] = object;
  for (;;) {
    const keys: string[] = Object.keys(at);
    if (keys.length === 0) return;
    const k: string = r.pick(keys);
    const child: JsonValue | undefined = (at as JsonObject)[k];
    if ((isObject(child) || Array.isArray(child)) && r.percent(75)) {
      at = child;
      continue;
    }
    const change = r.int(4);
    if (change === 0) delete (at as JsonObject)[k];
    else setKey(at as JsonObject, change === 1 && !Array.isArray(at) ? key(r) : k, validJsonValue(r));
    return;
  }
}

/** Generates a valid JSON value. The text from {@link json} is sometimes invalid on purpose. */
function validJsonValue(r: Random): JsonValue {
  try {
    return parseJson(json(r, 3));
  } catch {
    return null;
  }
}

function metadata(r: Random, name: string): string {
  const entries: Record<string, () => string> = {
    labels: () => map(r),
    annotations: () => map(r),
    finalizers: () => `[${r.many(2, () => jsonString(r, r.pick(["example.com/hold", "x", "", "orphan"])))}]`,
    ownerReferences: () =>
      `[{"apiVersion":"v1","kind":"ConfigMap","name":${jsonString(r, r.pick(NAMES))},"uid":${
        jsonString(r, r.pick(["u", "00000000-0000-0000-0000-000000000000"]))
      }}]`,
    managedFields: () =>
      r.percent(50)
        ? "[{}]"
        : `[{"manager":"m","operation":"Apply","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":${json(r)}}]`,
    resourceVersion: () => r.pick(['"1"', '"0"', '""', '"x"', '"99999999999999999999"', "1"]),
    uid: () => r.pick(['"u"', '""', '"00000000-0000-0000-0000-000000000000"']),
    generateName: () => jsonString(r, r.pick(["g-", "", "G_", "x".repeat(300)])),
    namespace: () => jsonString(r, r.pick(NAMESPACES)),
    creationTimestamp: () => r.pick(["null", '"2026-01-01T00:00:00Z"', '"x"', "1"]),
    deletionTimestamp: () => r.pick(["null", '"2026-01-01T00:00:00Z"', '"x"']),
    generation: () => number(r),
    [key(r)]: () => json(r, 3),
  };
  const out = r.percent(3) ? [] : [`"name":${r.percent(97) ? JSON.stringify(name) : json(r, 1)}`];
  for (const [field, make] of Object.entries(entries)) if (r.percent(6)) out.push(`${JSON.stringify(field)}:${make()}`);
  return `{${out.join(",")}}`;
}

function map(r: Random): string {
  return `{${r.many(3, () => `${jsonString(r, r.pick(["a", "on", "x.io/y", key(r)]))}:${jsonString(r)}`).join(",")}}`;
}

/** Generates JSON for a schema. Each value violates the schema with a probability of `wild` percent. */
function generateFromSchema(
  r: Random,
  rawSchema: unknown,
  schemas: ReadonlyMap<string, JsonObject>,
  wild: number,
  depth: number,
): string {
  let schema = isObject(rawSchema) ? rawSchema : {};
  for (let hops = 0; hops < 10 && (schema["$ref"] || Array.isArray(schema["allOf"])); hops++) {
    const part = Array.isArray(schema["allOf"]) ? schema["allOf"][0] : schema;
    schema = isObject(part) ? schemas.get(String(part["$ref"])) ?? { ...part, $ref: "" } : {};
  }
  if (r.percent(wild)) return json(r, 3);
  if (Array.isArray(schema["enum"])) return JSON.stringify(r.pick(schema["enum"]));
  const { properties, items, additionalProperties } = schema;
  if (schema["x-kubernetes-int-or-string"]) return r.pick(["1", '"50%"']);
  switch (schema["type"]) {
    case "string":
      return jsonString(r, r.percent(60) ? r.pick(["a", "b", "1h", "x.example", "https://a.example/b"]) : text(r));
    case "integer":
    case "number":
      return r.percent(85) ? String(r.int(50)) : number(r);
    case "boolean":
      return r.pick(["true", "false"]);
    case "array":
      return depth <= 0
        ? "[]"
        : `[${r.many(3, () => generateFromSchema(r, items, schemas, wild, depth - 1)).join(",")}]`;
  }
  if (isObject(properties) && depth > 0) {
    const required = Array.isArray(schema["required"]) ? schema["required"] : [];
    return `{${
      Object.entries(properties).filter(([k]) => required.includes(k) ? !r.percent(wild) : r.percent(30))
        .map(([k, v]) => `${JSON.stringify(k)}:${generateFromSchema(r, v, schemas, wild, depth - 1)}`).join(",")
    }}`;
  }
  if (additionalProperties && depth > 0) {
    const value = () => generateFromSchema(r, additionalProperties, schemas, wild, depth - 1);
    return `{${r.many(3, () => `${jsonString(r, key(r))}:${value()}`).join(",")}}`;
  }
  return depth > 0 ? json(r, 2) : "{}";
}
