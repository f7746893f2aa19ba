/** Determines how far a commit has come in one Release, for a commit status. @module */
import {
  type GitRepository,
  type GrantLister,
  matchesRevision,
  type Notification,
  parseCommit,
  type Release,
  type ReleaseSet,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import {
  type BranchCommit,
  type BranchInput,
  hasItemsInBranch,
  type SupplyCheck,
} from "../../shared/release/supply/mod.ts";
import {
  activePin,
  findReleaseStep,
  findRevisions,
  type Input,
  listFileInputs,
  listSuppliers,
  readProgress,
  readSetVerdict,
} from "../../shared/api/state/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { type FamilyLookup, hasSetCommit, isSetDone } from "./commit_evidence.ts";
import { isFailedResult } from "../../shared/api/history/mod.ts";
import { readSignals, type Staleness } from "./signals.ts";

export interface CommitInputs extends FamilyLookup {
  /** Returns the Releases with `spec.hub` that are in the namespace, or that apply one of its Releases or ReleaseSets. */
  listParents(namespace: string): Release[];
  /** Captures the caches as they are now. A lag enqueues the Notification for another check. */
  checkSupply(
    notification: Notification,
    commit: BranchCommit,
  ): Pick<SupplyCheck, "listLags" | "lacksResult" | "mayChangeChildren">;
  listGrants: GrantLister;
  heartbeats: Staleness;
}

/**
 * - `Stopped`: the commit has failed in an earlier step of the Release's set.
 * - `RollingOut`: the commit is applied, and its rollout or that of a child has no result yet.
 * - `Unverified`: the commit was rolled out, but the Release is not known to be healthy now.
 */
export type Progress = typeof WORST_FIRST[number];

export const WORST_FIRST = [
  "Failed",
  "Stopped",
  "Waiting",
  "Degraded",
  "RollingOut",
  "Unverified",
  "Succeeded",
] as const;

export function readGroupProgress(inputs: CommitInputs, release: Release, group: BranchInput[], sha: string): Progress {
  const input = group.find(({ selected }) => parseCommit(selected) === sha) ?? group[0]!;
  const { use, followed } = input;
  const isUnchanged = hasSameFiles(use, inputs.findSet(use), followed, sha);
  const snapshot = inputs.repositories.get(sourceObjectKey(use))?.spec.ref?.commit ?? input.applied;
  const progress = readCommitProgress(inputs, release, input, isUnchanged && snapshot ? snapshot : sha);
  // A second GitRepository may already have the next commit, which must not reopen this one.
  return progress === "Waiting" && parseCommit(followed.status?.artifact?.revision) !== sha ? "Unverified" : progress;
}

/** Returns the progress of a Release that gets the commit only through its values or the items of its set. */
export function readIndirectProgress(inputs: CommitInputs, release: Release, commit: BranchCommit): Progress {
  const set = inputs.findSet(release);
  if (activePin(release) || release.spec.suspend) return "Waiting";
  if (set && !hasSetCommit(inputs, release, commit)) return "RollingOut";
  const input = listFileInputs(release)[0]!;
  const own = readCommitProgress(inputs, release, input, input.selected ?? "");
  if (!set || isSetDone(release, set)) return own;
  const { revision = "" } = set.status ?? {};
  const step = findReleaseStep(set, release);
  const verdict = readSetVerdict(set, revision, step);
  const isInRevision = listSuppliers(set).length > 0 || hasItemsInBranch(inputs, set, commit.repository);
  if (isInRevision && verdict.cause === "StepFailed") return (step ?? 0) > verdict.step ? "Stopped" : "Failed";
  return own === "Succeeded" || (isInRevision && listSuppliers(release).length === 0) ? "RollingOut" : own;
}

/** Combines the progress of a commit with the current health of the Release. */
export function readCommitProgress(inputs: CommitInputs, release: Release, input: Input, sha: string): Progress {
  const { state, cause, rollout } = readProgress(release, input, sha);
  const { Failed, Degraded } = readSignals(release, inputs.heartbeats);
  if (state === "Succeeded" && Failed.absent) return "Succeeded";
  if (state === "Succeeded" && Degraded.present) return "Degraded";
  if (state === "Succeeded") return release.status?.healthSummary?.promoting ? "RollingOut" : "Unverified";
  // A rollout that timed out during an outage has failed, although it can still finish.
  const hasFailed = state === "Failed" || (state === "Held" && isFailedResult(rollout?.result));
  const isUnrelated = cause?.reason === "SourceFailed" && !lacksFiles(inputs, release, input);
  if (hasFailed && Failed.present && !isUnrelated) return "Failed";
  const isDeployed = release.status?.source && matchesRevision(input.applied ?? input.selected, sha);
  if (!isDeployed) return "Waiting";
  return state === "RollingOut" ? state : "Unverified";
}

/** Whether SourceFailed is caused by a new commit of the input, such as by a missing path, and not by a fetch. */
function lacksFiles({ repositories }: CommitInputs, release: Release, { use, selected, applied }: Input): boolean {
  return use === release && selected !== applied &&
    listFileInputs(release).every(({ use }) =>
      findCondition(repositories.get(sourceObjectKey(use))?.status?.conditions, "Ready")?.status === "True"
    );
}

/** Returns what a set knows about the commit that the conditions of its Release do not show: a check or a rollback. */
export function readSetProgress(release: Release, set: ReleaseSet, sha: string): Progress | undefined {
  // A recreated set has Releases before it has a status.
  if (!set.status?.steps && set.spec.strategy.steps?.some(({ checks }) => checks?.length)) return "Waiting";
  const [found] = findRevisions(set, sha);
  const step = findReleaseStep(set, release);
  const verdict = found && readSetVerdict(set, found.revision, step);
  if (verdict?.cause === "StepFailed" && ["RolledBack", "CheckFailed"].includes(verdict.failure.reason ?? "")) {
    return step !== undefined && step > verdict.step ? "Stopped" : "Failed";
  }
  return verdict && "hasChecks" in verdict && verdict.hasChecks ? "Waiting" : undefined;
}

/** A set keeps a Release at an older commit while its files are unchanged. Only a finished rollout proves that. */
function hasSameFiles(
  release: Release,
  set: ReleaseSet | undefined,
  { metadata }: GitRepository,
  sha: string,
): boolean {
  return isSetDone(release, set) &&
    (set!.status!.sources ?? []).some(({ name, revision }) => name === metadata.name && parseCommit(revision) === sha);
}
