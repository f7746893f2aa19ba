/** Builds the OpenAPI v2 document and the OpenAPI v3 document of each group version. @module */
import { type JsonObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import { describeSchema } from "../../../shared/kube/schemas/mod.ts";
import type { OpenApiSchema } from "../../../shared/kube/ssa/mod.ts";
import { computeShortHash, listSubresources } from "./discovery.ts";
import { encodeOpenApiV2 } from "../codec/protobuf/mod.ts";
import type { Registry, ServedKind, ServedResource, ServedVersion } from "../registry.ts";

const REF = "#/components/schemas/";
const META = "io.k8s.apimachinery.pkg.apis.meta.v1.";

interface Document {
  hash: string;
  text: string;
}

export class OpenApi {
  #v2: Document | undefined;
  #v2Protobuf: Uint8Array | undefined;
  #v3 = new Map<string, Document>();

  constructor(private readonly registry: Registry, private readonly version: string) {}

  /** Clears the cache. Must be called when the served kinds change. */
  reset(): void {
    this.#v2 = undefined;
    this.#v2Protobuf = undefined;
    this.#v3.clear();
  }

  /** Builds the index served at `/openapi/v3`. */
  index(): JsonObject {
    const paths: JsonObject = {};
    for (const path of this.#groupVersions().keys()) {
      paths[path] = { serverRelativeURL: `/openapi/v3/${path}?hash=${this.v3(path)!.hash}` };
    }
    return { paths };
  }

  /** Returns the v3 document for a path such as `apis/GROUP/VERSION`, or undefined if it is not served. */
  v3(path: string): Document | undefined {
    const cached = this.#v3.get(path);
    if (cached) return cached;
    const kinds = this.#groupVersions().get(path);
    if (!kinds) return undefined;
    const schemas: JsonObject = {};
    const paths: JsonObject = {};
    for (const { kind, version } of kinds) {
      for (const [name, schema] of Object.entries(buildSchemas(kind, version))) schemas[name] ??= schema as JsonValue;
      Object.assign(paths, buildPaths(kind, version, "v3"));
    }
    const text = stringifyJson({
      openapi: "3.0.0",
      info: { title: "Kubernetes", version: this.version },
      paths,
      components: { schemas },
    });
    const document = { hash: hashHex(text), text };
    this.#v3.set(path, document);
    return document;
  }

  v2(): Document {
    if (this.#v2) return this.#v2;
    const definitions: JsonObject = {};
    const paths: JsonObject = {};
    for (const list of this.#groupVersions().values()) {
      for (const { kind, version } of list) {
        for (const [name, schema] of Object.entries(buildSchemas(kind, version))) {
          definitions[name] ??= toV2(schema) as JsonValue;
        }
        Object.assign(paths, buildPaths(kind, version, "v2"));
      }
    }
    const text = stringifyJson({
      swagger: "2.0",
      info: { title: "Kubernetes", version: this.version },
      paths,
      definitions,
    });
    return this.#v2 = { hash: hashHex(text), text };
  }

  v2Protobuf(): Uint8Array {
    return this.#v2Protobuf ??= encodeOpenApiV2(JSON.parse(this.v2().text));
  }

  #groupVersions(): Map<string, ServedResource[]> {
    const map = new Map<string, ServedResource[]>();
    for (const kind of this.registry.all()) {
      for (const version of kind.versions.values()) {
        if (!version.def.served) continue;
        const path = kind.def.group === "" ? `api/${version.def.name}` : `apis/${version.apiVersion}`;
        map.getOrInsert(path, []).push({ kind, version });
      }
    }
    return map;
  }
}

function hashHex(text: string): string {
  return Uint8Array.fromBase64(computeShortHash(text)).toHex().toUpperCase();
}

function gvk(kind: ServedKind, version: ServedVersion): JsonObject {
  return { group: kind.def.group, kind: kind.def.kind, version: version.def.name };
}

/** Returns the name of a kind's schema in its definitions, or derives one from the reversed group, version and kind. */
function schemaName(kind: ServedKind, version: ServedVersion): string {
  for (const [name, schema] of Object.entries(kind.def.definitions ?? {})) {
    if (schema === version.def.schema) return name;
  }
  const group = kind.def.group.split(".").reverse().join(".");
  return `${group || "io.k8s.api.core"}.${version.def.name}.${kind.def.kind}`;
}

function buildSchemas(kind: ServedKind, version: ServedVersion): Record<string, OpenApiSchema> {
  const { definitions = {}, listKind = `${kind.def.kind}List` } = kind.def;
  const name = schemaName(kind, version);
  const addDescriptions = kind.custom ? (_: string, schema: OpenApiSchema) => schema : describeSchema;
  const kindSchema = addDescriptions(name, version.def.schema);
  const properties: Record<string, OpenApiSchema> = { ...kindSchema.properties };
  for (const [field, description] of Object.entries(TYPE_META)) {
    properties[field] = { type: "string", description, ...properties[field] };
  }
  const metaRef = kind.custom ? { allOf: [{ $ref: `${REF}${META}ObjectMeta` }] } : properties["metadata"];
  if (metaRef) properties["metadata"] = { ...metaRef, description: "Standard object metadata." };
  return {
    ...Object.fromEntries(Object.entries(definitions).map(([n, schema]) => [n, addDescriptions(n, schema)])),
    ...META_SCHEMAS,
    [name]: { ...kindSchema, properties, "x-kubernetes-group-version-kind": [gvk(kind, version)] },
    [`${name}List`]: {
      type: "object",
      required: ["items"],
      properties: {
        apiVersion: { type: "string" },
        kind: { type: "string" },
        metadata: { allOf: [{ $ref: `${REF}${META}ListMeta` }] },
        items: { type: "array", items: { allOf: [{ $ref: REF + name }] } },
      },
      "x-kubernetes-group-version-kind": [{ ...gvk(kind, version), kind: listKind }],
    },
  };
}

/** Builds the paths of a kind and its subresources. kubectl uses them to find schemas and patch parameters. */
function buildPaths(kind: ServedKind, version: ServedVersion, dialect: "v2" | "v3"): JsonObject {
  const base = kind.def.group === "" ? `/api/${version.def.name}` : `/apis/${version.apiVersion}`;
  const scope = kind.def.namespaced ? `${base}/namespaces/{namespace}` : base;
  const name = schemaName(kind, version);
  const ref = { $ref: dialect === "v2" ? `#/definitions/${name}` : REF + name };
  const parameter = (id: string, type: string): JsonObject =>
    dialect === "v2"
      ? { name: id, in: "query", type, uniqueItems: true }
      : { name: id, in: "query", schema: { type, uniqueItems: true } };
  const parameters = ["dryRun", "fieldManager", "fieldValidation"].map((p) => parameter(p, "string"));
  const responses = (schema: JsonObject, code = 200): JsonObject => ({
    [code]: {
      description: code === 201 ? "Created" : "OK",
      ...(dialect === "v2" ? { schema } : { content: { "application/json": { schema } } }),
    },
  });
  // kubectl checks this list to decide whether it can send a strategic merge patch.
  const patchTypes = [
    "application/json-patch+json",
    "application/merge-patch+json",
    ...(kind.custom ? [] : ["application/strategic-merge-patch+json"]),
    "application/apply-patch+yaml",
  ];
  const patchBody: JsonObject = dialect === "v2"
    ? { consumes: patchTypes }
    : { requestBody: { content: Object.fromEntries(patchTypes.map((t) => [t, { schema: { type: "object" } }])) } };
  const operation = (action: string, extra: JsonValue[] = []): JsonObject => ({
    responses: responses(ref),
    parameters: extra,
    "x-kubernetes-action": action,
    "x-kubernetes-group-version-kind": gvk(kind, version),
  });
  const collection = `${scope}/${kind.def.plural}`;
  const post = operation("post", parameters);
  if (kind.def.review) return { [collection]: { post } };
  const item: Record<string, JsonObject> = {
    get: operation("get"),
    put: operation("put", parameters),
    patch: { ...operation("patch", [...parameters, parameter("force", "boolean")]), ...patchBody },
    delete: operation("delete", [parameter("dryRun", "string")]),
  };
  const paths: JsonObject = {
    [collection]: { get: operation("list"), post, delete: operation("deletecollection") },
    [`${collection}/{name}`]: item,
  };
  for (const subresource of listSubresources(kind, version)) {
    const action = kind.def.actions?.[subresource.name];
    // No schemas are published for action responses or for other kinds, such as Scale.
    const schema = action || subresource.kind.kind !== kind.def.kind ? { type: "object" } : ref;
    const operations: JsonObject = {};
    for (const method of subresource.methods.map((method) => method.toLowerCase())) {
      operations[method] = {
        // kubectl may inspect any PATCH operation of a kind, so they must all declare the same parameters.
        ...(method === "post" ? post : item[method]),
        responses: responses(schema, action?.code),
        "x-kubernetes-group-version-kind": subresource.kind,
      };
    }
    paths[`${collection}/{name}/${subresource.name}`] = operations;
  }
  return paths;
}

/** Converts a schema to OpenAPI v2 by rewriting references and dropping unsupported keywords such as `nullable`. */
function toV2(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(toV2);
  if (typeof schema !== "object" || schema === null) return schema;
  const source = schema as Record<string, unknown>;
  const all = source["allOf"];
  if (Array.isArray(all) && all.length === 1 && typeof all[0]?.$ref === "string") {
    const { allOf: _, default: __, ...rest } = source;
    return { ...toV2(rest) as object, ...toV2(all[0]) as object };
  }
  const out: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(source)) {
    if (["nullable", "anyOf", "oneOf", "not", "allOf"].includes(key)) continue;
    if (key === "$ref" && typeof value === "string") out[key] = value.replace(REF, "#/definitions/");
    else if (key === "properties") {
      out[key] = Object.fromEntries(Object.entries(value as object).map(([k, v]) => [k, toV2(v)]));
    } else if (key === "default" || key === "enum" || key === "x-kubernetes-validations") out[key] = value;
    else out[key] = toV2(value);
  }
  return out;
}

const TYPE_META = {
  apiVersion: "The version of this representation of the object.",
  kind: "The kind of the object.",
};

const STRING: OpenApiSchema = { type: "string" };
const STRINGS: OpenApiSchema = { type: "object", additionalProperties: STRING };

const META_SCHEMAS: Record<string, OpenApiSchema> = {
  [`${META}ListMeta`]: {
    type: "object",
    properties: {
      continue: STRING,
      remainingItemCount: { type: "integer", format: "int64" },
      resourceVersion: STRING,
      selfLink: STRING,
    },
  },
  [`${META}OwnerReference`]: {
    type: "object",
    required: ["apiVersion", "kind", "name", "uid"],
    "x-kubernetes-map-type": "atomic",
    properties: {
      apiVersion: STRING,
      kind: STRING,
      name: STRING,
      uid: STRING,
      controller: { type: "boolean" },
      blockOwnerDeletion: { type: "boolean" },
    },
  },
  [`${META}ObjectMeta`]: {
    type: "object",
    description: "ObjectMeta is the metadata common to all stored objects.",
    properties: {
      annotations: {
        ...STRINGS,
        description: "Arbitrary metadata attached by tools. Selectors cannot match annotations.",
      },
      creationTimestamp: { type: "string", format: "date-time", description: "Time at which the object was created." },
      deletionGracePeriodSeconds: { type: "integer", format: "int64" },
      deletionTimestamp: { type: "string", format: "date-time", description: "Time at which deletion was requested." },
      finalizers: {
        type: "array",
        items: STRING,
        description: "Cleanup steps that must finish before the object is removed.",
        "x-kubernetes-list-type": "set",
        "x-kubernetes-patch-strategy": "merge",
      },
      generateName: { ...STRING, description: "Prefix from which the server generates a unique name." },
      generation: { type: "integer", format: "int64", description: "Incremented when the desired state changes." },
      labels: { ...STRINGS, description: "Key-value pairs that label selectors can match." },
      managedFields: { type: "array", items: { type: "object" }, "x-kubernetes-list-type": "atomic" },
      name: { ...STRING, description: "Name of the object, unique within its namespace. Immutable." },
      namespace: { ...STRING, description: "Namespace that contains the object. Immutable." },
      ownerReferences: {
        type: "array",
        items: { allOf: [{ $ref: `${REF}${META}OwnerReference` }] },
        description: "Owners of this object. It is garbage collected when all of its owners are deleted.",
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["uid"],
        "x-kubernetes-patch-merge-key": "uid",
        "x-kubernetes-patch-strategy": "merge",
      },
      resourceVersion: { ...STRING, description: "Opaque version of the object that changes with every write." },
      selfLink: STRING,
      uid: { ...STRING, description: "Unique identifier assigned by the server. It is never reused." },
    },
  },
};
