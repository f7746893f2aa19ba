export { readBranchChanges } from "./peers/branch_changes.ts";
