/** Compares two Renders, or a Render and the live objects, and formats the differences. @module */
export { changedFields } from "./fields.ts";
export { compareObjects, formatObjectPath, type ObjectChange } from "./objects.ts";
export {
  type AddedFields,
  describeCluster,
  describeRender,
  type DiffContent,
  type DiffRemarks,
  type DiffSide,
  formatChangedPaths,
  formatChanges,
  formatDiff,
  formatRemarks,
  type ObjectNote,
  type PlannedHook,
  type ReleaseDiff,
  type ReportEntry,
  toReportEntries,
} from "./report.ts";
export { unifiedDiff } from "./unified_diff.ts";
