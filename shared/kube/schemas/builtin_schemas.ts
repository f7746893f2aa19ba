/** Loads the generated schemas on first use. @module */
import { compileSchema, type SchemaNode } from "../ssa/mod.ts";
import { PACKED_SCHEMAS } from "./gen/schemas.ts";
import { type BuiltinSchemas, unpack } from "./pack.ts";

/** Types that preserve unknown fields, although the OpenAPI document does not mark them. */
const FREE_FORM = ["io.k8s.apimachinery.pkg.runtime.RawExtension", "io.k8s.apimachinery.pkg.apis.meta.v1.FieldsV1"];

let loaded: BuiltinSchemas | undefined;
const compiled = new Map<string, SchemaNode>();

/** Returns the built-in kinds and their schemas by name. The result is shared and must not be modified. */
export function builtinSchemas(): BuiltinSchemas {
  if (loaded) return loaded;
  loaded = unpack(JSON.parse(PACKED_SCHEMAS));
  for (const name of FREE_FORM) {
    const schema = loaded.schemas[name];
    if (schema) schema["x-kubernetes-preserve-unknown-fields"] = true;
  }
  return loaded;
}

/** Returns the compiled schema of a built-in kind, or undefined for any other kind. */
export function findBuiltinSchema(group: string, version: string, kind: string): SchemaNode | undefined {
  const { kinds, schemas } = builtinSchemas();
  const name = kinds.find((k) => k.group === group && k.version === version && k.kind === kind)?.schema;
  if (name === undefined) return undefined;
  return compiled.getOrInsertComputed(name, () => compileSchema(schemas[name]!, schemas));
}
