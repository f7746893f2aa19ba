/**
 * JSON patch, JSON merge patch and strategic merge patch, with kube-apiserver's semantics. The functions may modify
 * their arguments, so pass a copy of an object that is shared.
 *
 * @example Change one container of a Pod. A merge patch replaces the list, whereas the other two retain the rest.
 * ```ts
 * import assert from "node:assert/strict";
 * import { findBuiltinSchema } from "../schemas/mod.ts";
 * import { jsonPatch, mergePatch, strategicMerge } from "./mod.ts";
 *
 * const pod = () => ({ spec: { containers: [{ name: "app", image: "app:1" }, { name: "proxy", image: "proxy:1" }] } });
 * const patch = () => ({ spec: { containers: [{ name: "app", image: "app:2" }] } });
 * const updated = { spec: { containers: [{ name: "app", image: "app:2" }, { name: "proxy", image: "proxy:1" }] } };
 *
 * assert.deepEqual(mergePatch(pod(), patch()), patch());
 * assert.deepEqual(strategicMerge(pod(), patch(), findBuiltinSchema("", "v1", "Pod")), updated);
 * assert.deepEqual(jsonPatch(pod(), [{ op: "replace", path: "/spec/containers/0/image", value: "app:2" }]), updated);
 * ```
 *
 * @module
 */
export { jsonPatch, type JsonPatchOp, MAX_DEPTH, PatchError } from "./json_patch.ts";
export { cloneInGoOrder, htmlEscape, serializePatched, type SortedObjects } from "./serialize.ts";
export { mergePatch } from "./merge_patch.ts";
export { strategicMerge } from "./strategic_merge.ts";
