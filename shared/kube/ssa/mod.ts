/**
 * Server-Side Apply as pure functions over plain JSON. The library imports nothing from the rest of Convoy, and the
 * functions exported here do not mutate their arguments. It matches kube-apiserver 1.36, except for the cases listed
 * in `tests/ssa_replay/expected_differences.json`.
 *
 * An API server handles an apply in this order, which determines the error that a client sees first:
 * 1. Validate the query (422), the kind and apiVersion (400), and that `metadata.managedFields` is unset (400).
 * 2. Call {@link applyPatch}. Map {@link TypedError} to 400 and {@link ConflictError} to 409, each with its causes.
 * 3. Check duplicate keys in strict mode (400), the name and namespace (400), and the resourceVersion (409).
 * 4. Default, normalize and validate the result, then call {@link resetFields} and {@link finishWrite}.
 *
 * It handles a create, update or other patch in this order:
 * 1. Build, prune and default the new object. Remove empty and null metadata fields, so that no manager owns fields
 *    that are not stored. Retain the client's managedFields and validate them.
 * 2. Call {@link updateManagedFields} before mutating admission and validation.
 * 3. Call {@link resetFields} and {@link finishWrite}.
 *
 * The library never adds defaults or drops unknown fields. It reads defaults of list keys to identify list items.
 *
 * @example A second field manager can change an owned field only with `force`.
 * ```ts
 * import assert from "node:assert/strict";
 * import { applyPatch, compileSchema, ConflictError, type Obj } from "./mod.ts";
 *
 * const apiVersion = "example.com/v1";
 * const schema = compileSchema({ type: "object", "x-kubernetes-preserve-unknown-fields": true });
 * const kind = { schemas: new Map([[apiVersion, schema]]), flavor: "custom", statusSubresource: false } as const;
 *
 * function scale(live: Obj | undefined, manager: string, replicas: number, force = false): Obj {
 *   const config = { apiVersion, kind: "Database", metadata: { name: "orders" }, spec: { replicas } };
 *   return applyPatch({ kind, apiVersion, live, config, manager, force, now: "2026-01-01T00:00:00Z" }).object;
 * }
 *
 * const live = scale(undefined, "pipeline", 2);
 * assert.throws(() => scale(live, "autoscaler", 5), ConflictError);
 * assert.deepEqual(scale(live, "autoscaler", 5, true).spec, { replicas: 5 });
 * ```
 *
 * @module
 */
export type * from "./contract.ts";
export { ConflictError, TypedError } from "./errors.ts";
export { applyPatch, BEFORE_FIRST_APPLY, formatObjectIdentity } from "./apply.ts";
export { updateManagedFields } from "./update.ts";
export { finishWrite, resetFields } from "./finish.ts";
export { compileNestedSchema, compileSchema, getChildNode } from "./schema.ts";
export { managerFromUserAgent } from "./default_manager.ts";
export { typingErrors } from "./typing.ts";
export { haveSameKeys } from "./list_items.ts";
export { FieldSet } from "./field_set.ts";
export { goQuote, goText, goType, PRINTABLE } from "./go_text.ts";
export { parseFieldsV1, serializeFieldsV1 } from "./fields_v1.ts";
export { formatFieldPath, parseElement } from "./path_element.ts";
