/**
 * The OpenAPI schemas of the built-in Kubernetes kinds. They are compiled into Convoy, so that it can merge and validate
 * objects of these kinds without requesting a schema from a cluster.
 *
 * @example Find out how a list is merged.
 * ```ts
 * import assert from "node:assert/strict";
 * import { findBuiltinSchema } from "./mod.ts";
 *
 * const ports = findBuiltinSchema("", "v1", "Service")?.fields?.get("spec")?.fields?.get("ports");
 * assert.equal(ports?.listType, "map");
 * assert.deepEqual(ports?.keys, ["port", "protocol"]);
 *
 * assert.equal(findBuiltinSchema("example.com", "v1", "Database"), undefined);
 * ```
 *
 * @module
 */
export { builtinSchemas, findBuiltinSchema } from "./builtin_schemas.ts";
export { getEmbeddedStruct, getGoTypeName, type PackedKind } from "./pack.ts";
export { describeSchema } from "./describe.ts";
