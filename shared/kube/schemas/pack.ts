/**
 * Abbreviates keywords and schema names to keep the generated file of built-in schemas small. The generator calls
 * `pack`, and the loader reverses it with `unpack`.
 * @module
 */
import type { OpenApiSchema } from "../ssa/mod.ts";
import type { Resource } from "../client/mod.ts";

/** The discovery information of a built-in kind. */
export interface PackedKind extends Resource {
  singular: string;
  shortNames?: string[];
  categories?: string[];
  status: boolean;
  scale: boolean;
  /** The OpenAPI component name of the kind's schema. */
  schema: string;
}

/** The built-in kinds of a Kubernetes version, and their schemas keyed by OpenAPI component name. */
export interface BuiltinSchemas {
  version: string;
  kinds: PackedKind[];
  schemas: Record<string, OpenApiSchema>;
}

const REF = "#/components/schemas/";
/**
 * Go type names (`G`) and embedded struct names (`E`) for error messages. They are stored outside the schemas, because
 * the schemas are served to clients.
 */
const goNames = { G: new WeakMap<OpenApiSchema, string>(), E: new WeakMap<OpenApiSchema, string>() };
const GO_NAMES = Object.entries(goNames);

/** Records the name of a schema's non-struct Go type. Only the generator calls this. */
export function setGoTypeName(schema: OpenApiSchema, name: string): void {
  goNames.G.set(schema, name);
}

/** Returns the Go type name that error messages use for a schema, such as `v1.Protocol`. */
export function getGoTypeName(schema: OpenApiSchema): string | undefined {
  return goNames.G.get(schema);
}

/** Records the embedded Go struct that declares a property. Only the generator calls this. */
export function setEmbeddedStruct(property: OpenApiSchema, struct: string): void {
  goNames.E.set(property, struct);
}

/** Returns the embedded struct that declares a property, such as `VolumeSource`. Go includes it in error paths. */
export function getEmbeddedStruct(property: OpenApiSchema): string | undefined {
  return goNames.E.get(property);
}

const SHORT: readonly (readonly [string, string])[] = [
  ["type", "t"],
  ["format", "f"],
  ["properties", "p"],
  ["required", "r"],
  ["items", "i"],
  ["additionalProperties", "a"],
  ["default", "d"],
  ["enum", "e"],
  ["x-kubernetes-list-type", "l"],
  ["x-kubernetes-list-map-keys", "k"],
  ["x-kubernetes-map-type", "m"],
  ["x-kubernetes-patch-strategy", "s"],
  ["x-kubernetes-patch-merge-key", "g"],
];
const TO_SHORT = new Map(SHORT);
const TO_LONG = new Map(SHORT.map(([long, short]) => [short, long]));

/** Component name prefixes and their abbreviations, longest first. */
const PREFIXES: readonly (readonly [string, string])[] = [
  ["io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.", "x:"],
  ["io.k8s.kube-aggregator.pkg.apis.apiregistration.", "g:"],
  ["io.k8s.apimachinery.pkg.apis.meta.", "m:"],
  ["io.k8s.apimachinery.pkg.", "p:"],
  ["io.k8s.api.", "a:"],
];

function abbreviateName(name: string): string {
  for (const [long, short] of PREFIXES) if (name.startsWith(long)) return short + name.slice(long.length);
  return name;
}

function expandName(name: string): string {
  for (const [long, short] of PREFIXES) if (name.startsWith(short)) return long + name.slice(short.length);
  return name;
}

/**
 * Abbreviates a schema recursively, leaving default values and property names unchanged. An `allOf` with a single
 * reference becomes `{"R": name}`, and a bare reference becomes a string.
 */
function packSchema(schema: OpenApiSchema): unknown {
  const keys = Object.keys(schema);
  const names = GO_NAMES.flatMap(([key, map]) => map.has(schema) ? [[key, map.get(schema)]] : []);
  if (keys.length === 1 && schema.$ref && names.length === 0) return abbreviateName(schema.$ref.slice(REF.length));
  const out: Record<string, unknown> = Object.fromEntries(names);
  for (const key of keys) {
    const value = schema[key];
    if (key === "$ref") out["$ref"] = abbreviateName((value as string).slice(REF.length));
    else if (key === "allOf" && isOneRef(value)) out["R"] = abbreviateName(value[0].$ref.slice(REF.length));
    else out[TO_SHORT.get(key) ?? key] = mapKeyword(key, value, packSchema);
  }
  return out;
}

function unpackSchema(packed: unknown): OpenApiSchema {
  if (typeof packed === "string") return { $ref: REF + expandName(packed) };
  const out: OpenApiSchema = {};
  for (const [key, value] of Object.entries(packed as Record<string, unknown>)) {
    if (key === "$ref") out.$ref = REF + expandName(value as string);
    else if (key === "R") out.allOf = [{ $ref: REF + expandName(value as string) }];
    else if (key === "G" || key === "E") goNames[key].set(out, value as string);
    else {
      const long = TO_LONG.get(key) ?? key;
      out[long] = mapKeyword(long, value, unpackSchema);
    }
  }
  return out;
}

function isOneRef(value: unknown): value is [{ $ref: string }] {
  return Array.isArray(value) && value.length === 1 && Object.keys(value[0]).length === 1 &&
    typeof value[0].$ref === "string";
}

function mapKeyword(keyword: string, value: unknown, transform: (schema: OpenApiSchema) => unknown): unknown {
  switch (keyword) {
    case "properties":
      return Object.fromEntries(
        Object.entries(value as Record<string, OpenApiSchema>).map(([name, schema]) => [name, transform(schema)]),
      );
    case "items":
      return transform(value as OpenApiSchema);
    case "additionalProperties":
      return typeof value === "boolean" ? value : transform(value as OpenApiSchema);
    case "allOf":
    case "anyOf":
    case "oneOf":
      return (value as OpenApiSchema[]).map(transform);
    default:
      return value;
  }
}

export function pack(builtins: BuiltinSchemas): unknown {
  return {
    version: builtins.version,
    kinds: builtins.kinds.map((k) => ({ ...k, schema: abbreviateName(k.schema) })),
    schemas: Object.fromEntries(
      Object.entries(builtins.schemas).sort(([a], [b]) => a < b ? -1 : 1).map(([name, s]) => [
        abbreviateName(name),
        packSchema(s),
      ]),
    ),
  };
}

export function unpack(packed: unknown): BuiltinSchemas {
  const data = packed as { version: string; kinds: PackedKind[]; schemas: Record<string, unknown> };
  return {
    version: data.version,
    kinds: data.kinds.map((k) => ({ ...k, schema: expandName(k.schema) })),
    schemas: Object.fromEntries(Object.entries(data.schemas).map(([name, s]) => [expandName(name), unpackSchema(s)])),
  };
}
