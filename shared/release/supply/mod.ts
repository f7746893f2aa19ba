/** Decides for waits and commit statuses which Releases get a commit, and whether its values have reached them. @module */
export {
  type BranchCommit,
  type BranchInput,
  type BranchLookup,
  deploysCommits,
  getMemberSetKey,
  getSetKey,
  groupBranchInputs,
  hasItemsInBranch,
  listBranchSuppliers,
} from "./branch_inputs.ts";
export { readSupplyLags, type SupplyQuery } from "./read_supply.ts";
export { SupplyCheck, type SupplyLag } from "./supply_check.ts";
