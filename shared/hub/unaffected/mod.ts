/**
 * Decides whether new commits leave a Release as it is. A GitRepository lists the paths that its commits changed, and a
 * Release lists the paths that it read, so every reader can decide this before the controller has recorded the commit.
 * @module
 */
export { carryRevisions, hasRecordedCommits, hasSameFiles, hasUnchangedFiles } from "./carry_revisions.ts";
export { addChanges, arePathsUnchanged, isFetched, listDirectories, summarizePaths } from "./changed_paths.ts";
export { type EarlierFile, loadCommitArtifact, MAX_BATCH, storeEarlierFiles } from "./commit_artifact.ts";
export { addEqualRevisions } from "./equal_revisions.ts";
export { type Carry, type KnownObjects, loadCarried, readCarried, withCarriedRevisions } from "./read_carried.ts";
export { type CommitLookup, getRenderedSource, NO_REGISTRIES } from "./release_inputs.ts";
export {
  Branch,
  type BranchCommit,
  containsPath,
  type FileChange,
  loadBranch,
  MAX_COMMITS,
  storeBranch,
  summarizeFiles,
} from "./branch.ts";
