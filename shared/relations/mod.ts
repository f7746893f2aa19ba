/** The relations between applications that share a repository or a cluster. docs/concepts/shared-repositories.md has the rules. @module */
export {
  type Application,
  createView,
  formatApplication,
  getChildId,
  isChildId,
  isSet,
  type RelationView,
  toSnapshot,
  wasSetRemoved,
} from "./view.ts";
export { type CommitResult, type CommitRow, EFFECTS, SUCCEEDED } from "./results/states.ts";
export {
  readFamily,
  readStandIn,
  readSupplyLags,
  type RevisionQuery,
  type StandInAnswer,
  type StandInQuery,
} from "./queries.ts";
export { awaitsParent } from "./stand_in.ts";
export { addLaterCommits } from "./later_commits.ts";
export {
  checkStatus,
  describeMissingClusters,
  describeOtherRevisions,
  describeRollout,
  findRevisionFailure,
  formatSet,
  isRecovering,
  RevisionTracker,
} from "./verdicts/set_progress.ts";
export { type Progress, type Sources } from "./verdicts/observation.ts";
export {
  checkHealth,
  describeCurrentProblem,
  describeDeletions,
  describeLaterHealth,
  describeUnpruned,
  listMemberWarnings,
} from "./verdicts/warnings.ts";
export { selectReaders, type SupplyLag } from "./supply/supply_check.ts";
export { awaitPods, describeSettling } from "./results/settling.ts";
export { evaluateRolloutWait, type Expectation } from "./verdicts/evaluate.ts";
export { CommitScope } from "./scope.ts";
export {
  type BranchLookup,
  deploysCommits,
  getMemberSetKey,
  getSetKey,
  groupBranchInputs,
  hasItemsInBranch,
  judgesCommits,
  listBranchSuppliers,
} from "./branch_inputs.ts";
export { describeSetHold } from "./results/set_record.ts";
export { readSetResult } from "./results/set_result.ts";
export { findLastAge, findRolledOutRange, trimAttempts } from "./attempts.ts";
export { type ChangedObject } from "./parent_changes.ts";
export { Changes, listNamedPaths, toFixedPath, usesObject } from "./changed.ts";
export { readCommit } from "./commit.ts";
export { readRollout } from "./results/release_result.ts";
export { type Problem, readSignals, type Staleness } from "./verdicts/signals.ts";
export { loadSetPreview } from "./set_previews.ts";
export { type StandIn } from "./stand_in.ts";
export { getInstallPreviews, getInstallRender, putInstallPreviews, putInstallRender } from "./install_previews.ts";
export {
  type Claim,
  type ClaimCause,
  findClaims,
  type Neighbor,
  type NeighborContent,
  type Sign,
  SIGNS,
  toRenderedContent,
  type UnrenderedContent,
} from "./claims.ts";
export { listCommits, readCommitRange, type RevisionRange } from "./report/commit_range.ts";
export { searchCommits } from "./report/commit_search.ts";
export { readCommitReport } from "./report/commit_report.ts";
export { readCommitGaps } from "./report/gaps.ts";
export { type CommitGap, readRecordedGaps } from "./report/recorded_gaps.ts";
export { readMerge } from "./report/other_branches.ts";
