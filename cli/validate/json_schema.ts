/** Converts the schemas of Convoy's kinds to JSON Schema draft 7, which editors and kubeconform read. @module */
import type { KindDefinition } from "../../apiserver/generic/mod.ts";
import { API_VERSION, GROUP } from "../../shared/api/mod.ts";
import { builtinSchemas } from "../../shared/kube/schemas/mod.ts";
import type { OpenApiSchema } from "../../shared/kube/ssa/mod.ts";

type JsonSchema = Record<string, unknown>;

const DRAFT = "http://json-schema.org/draft-07/schema#";
const OBJECT_META = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";
const SHARED_KEYWORD = /^(description|default|pattern|(min|max)(imum|Length|Items|Properties))$/;

export function buildKindSchema(kind: KindDefinition): JsonSchema {
  return { $schema: DRAFT, ...convertKind(kind) };
}

/** Returns one schema that selects among the kinds. It accepts the objects of other API groups. */
export function buildCombinedSchema(kinds: readonly KindDefinition[]): JsonSchema {
  const hasField = (name: string, schema: JsonSchema) => ({
    type: "object",
    required: [name],
    properties: { [name]: schema },
  });
  return {
    $schema: DRAFT,
    title: "Convoy",
    if: hasField("apiVersion", { type: "string", pattern: `^${GROUP.replaceAll(".", "[.]")}(/|$)` }),
    then: {
      ...hasField("kind", { enum: kinds.map(({ kind }) => kind) }),
      allOf: kinds.map((kind) => ({ if: hasField("kind", { const: kind.kind }), then: convertKind(kind) })),
    },
  };
}

function convertKind({ kind, versions }: KindDefinition): JsonSchema {
  const { schema } = versions[0]!;
  const properties = {
    ...schema.properties,
    apiVersion: { type: "string", enum: [API_VERSION] },
    kind: { type: "string", enum: [kind] },
    metadata: builtinSchemas().schemas[OBJECT_META]!,
  };
  const required = ["apiVersion", "kind", "metadata", ...schema.required ?? []];
  return { title: kind, ...convert({ ...schema, properties, required }, false) };
}

/** @param isOptional allows null, which the API server treats as an omitted field */
function convert(schema: OpenApiSchema, isOptional: boolean): JsonSchema {
  const reference = schema.$ref ?? schema.allOf?.[0]?.$ref;
  if (reference) return convert(builtinSchemas().schemas[reference.split("/").at(-1)!]!, isOptional);
  const { type, properties, items, additionalProperties } = schema;
  const result: JsonSchema = Object.fromEntries(Object.entries(schema).filter(([key]) => SHARED_KEYWORD.test(key)));
  const types = schema["x-kubernetes-int-or-string"] ? ["integer", "string"] : type && [type];
  if (types) result.type = isOptional ? [...types, "null"] : types.length > 1 ? types : type;
  if (schema.enum) result.enum = isOptional ? [...schema.enum, null] : schema.enum;
  if (items) result.items = convert(items, false);
  if (properties) {
    const required = schema.required?.filter((name) => properties[name]?.default === undefined) ?? [];
    if (required.length > 0) result.required = required;
    result.properties = Object.fromEntries(
      Object.entries(properties).map(([name, field]) => [name, convert(field, !required.includes(name))]),
    );
  }
  if (typeof additionalProperties === "object") result.additionalProperties = convert(additionalProperties, true);
  else if (type === "object" && !schema["x-kubernetes-preserve-unknown-fields"]) result.additionalProperties = false;
  return result;
}
