/** Compares two Renders, or a Render and the live objects, and formats the differences. @module */
export { changedFields } from "./fields.ts";
export { compareObjects, formatObjectPath, type ObjectChange } from "./objects.ts";
export { listKnownSecrets } from "./secrets.ts";
export {
  type AddedFields,
  type DiffRemarks,
  formatChangedPaths,
  formatRemarks,
  type ObjectNote,
  type PlannedHook,
  type ReleaseDiff,
  type ReportEntry,
  serializeReport,
  toReportEntries,
} from "./report.ts";
export { unifiedDiff } from "./unified_diff.ts";
