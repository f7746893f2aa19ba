/** Compiles schemas that mirror the built-in Go types, including ObjectMeta and the field order. @module */
import { compileNestedSchema, type SchemaNode } from "../../../shared/kube/ssa/mod.ts";
import type { KindDefinition, KindVersion } from "../contract.ts";

const nodes = new WeakMap<KindVersion, SchemaNode>();

/** Returns the root schema node of a built-in kind. The result is cached per version. */
export function getGoSchema(kind: KindDefinition, version: KindVersion): SchemaNode {
  return nodes.getOrInsertComputed(version, () => compileNestedSchema(version.schema, kind.definitions));
}
