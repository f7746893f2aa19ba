/** JSON patch, JSON merge patch and strategic merge patch, with kube-apiserver's semantics. @module */
export { jsonPatch, type JsonPatchOp, MAX_DEPTH, PatchError } from "./json_patch.ts";
export { cloneInGoOrder, htmlEscape, serializePatched, type SortedObjects } from "./serialize.ts";
export { mergePatch } from "./merge_patch.ts";
export { strategicMerge } from "./strategic_merge.ts";
