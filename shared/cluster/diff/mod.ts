/** Compares two Renders, or a Render and the live objects, and formats the differences. @module */
export { changedFields, type FieldChange } from "./fields.ts";
export { compareObjects, formatObjectPath, type ObjectChange } from "./objects.ts";
export * from "./report.ts";
export { unifiedDiff } from "./unified_diff.ts";
