/** Derives the status of a commit from all the Releases that deploy it. @module */
import {
  checkSourceGrant,
  getPullRequestRef,
  getRestoreState,
  GIT_REPOSITORIES,
  type GitRepository,
  type GrantLister,
  listSourceUses,
  type Notification,
  type NotificationStatus,
  parseCommit,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  type SourceInput,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import { activePin, findReleaseStep, findRevisions, isCurrent, readSetVerdict } from "../../shared/api/state/mod.ts";
import { type Informer, keyOf, type Resource } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { type BranchInput, listBranchInputs } from "./branch_inputs.ts";
import { NotificationFailure } from "./failure.ts";
import { isSelected } from "./selection.ts";
import { isFailedResult, readSignals, type Staleness } from "./signals.ts";

export type Commit = NonNullable<NotificationStatus["commit"]>;

export interface CommitUpdate {
  commit: Commit;
  description: string;
}

export interface CommitSummary {
  state: Commit["state"];
  description: string;
}

export interface CommitInputs {
  repositories: Pick<Informer<GitRepository>, "get">;
  /** Returns the ReleaseSet that a Release belongs to. */
  findSet(release: Release): ReleaseSet | undefined;
  /** Returns the Releases with `spec.hub` that are in the namespace, or that apply one of its Releases or ReleaseSets. */
  listParents(namespace: string): Release[];
  listGrants: GrantLister;
  heartbeats: Staleness;
}

/** `Unverified` means that the commit was rolled out, but the Release is not known to be healthy now. */
export type Progress = typeof WORST_FIRST[number];

const WORST_FIRST = ["Failed", "Waiting", "Degraded", "Unverified", "Succeeded"] as const;

/** Returns the ReleaseSets that still have to create a Release. The map says which existing ones use the repository. */
export type FindIncompleteSets = (repository: GitRepository, existing: Map<string, boolean>) => Promise<ReleaseSet[]>;

/**
 * Returns the next status to send, or undefined if the last one stands.
 * @param all the Releases of the namespace
 * @throws NotificationFailure (SourceNotReady)
 */
export async function planCommitStatus(
  inputs: CommitInputs,
  notification: Notification,
  all: readonly Release[],
  findIncompleteSets: FindIncompleteSets,
): Promise<CommitUpdate | undefined> {
  const { status } = notification;
  const repository = getFollowedRepository(inputs, notification);
  const sha = parseCommit(repository.status?.artifact?.revision);
  const listRead = (release: Release): BranchInput[] =>
    listBranchInputs(inputs.repositories, release, inputs.findSet(release), repository);
  const isUser = (release: Release): boolean => listRead(release).length > 0;
  const releases = all.filter((release) =>
    isSelected(notification, release) && deploysCommits(release) && !getPullRequestRef(release) && isUser(release) &&
    !isLeftBehind(release, inputs.findSet(release))
  );
  if (!sha || releases.length === 0) return undefined;
  const target = getTargetDigest(notification);
  const last = status?.commit?.target === target ? status.commit : undefined;
  const findUnfinished = async (commit: string): Promise<CommitSummary | undefined> => {
    const parents = inputs.listParents(notification.metadata.namespace!)
      .filter((parent) => deploysCommits(parent) && isUser(parent) && !releases.includes(parent));
    if (!parents.every((parent) => hasApplied(parent, listRead(parent), commit))) {
      return { state: "Pending", description: "Waiting for a parent Release, which may add or change Releases" };
    }
    const existing = all.filter(({ metadata }) => !metadata.deletionTimestamp);
    const sets = await findIncompleteSets(repository, new Map(existing.map((one) => [one.metadata.name, isUser(one)])));
    return sets.length > 0 ? summarizeIncomplete(sets) : undefined;
  };
  if (last?.state === "Pending" && last.sha !== sha) {
    const closed = closeCommit(last, releases, listRead);
    return closed.commit.state === "Success" && await findUnfinished(last.sha) ? supersede(last) : closed;
  }

  const byProgress = Map.groupBy(releases, (release): Progress => {
    const set = inputs.findSet(release);
    const progress = readBranchProgress(inputs, release, listRead(release), sha);
    const verdict = set && readSetProgress(release, set, sha);
    return verdict === "Failed" || (verdict && progress === "Succeeded") ? verdict : progress;
  });
  const known = last?.sha === sha ? last : undefined;
  let summary = summarizeProgress(byProgress, known?.state);
  if (summary.state === "Success" && known?.state !== "Success") {
    const unfinished = await findUnfinished(sha);
    if (unfinished && known) return undefined;
    summary = unfinished ?? summary;
  }
  const { state, description } = summary;
  return state === known?.state ? undefined : { commit: { ...known, sha, state, target }, description };
}

function hasApplied(release: Release, read: readonly SourceInput[], sha: string): boolean {
  const applied = findCondition(release.status?.conditions, "Applied");
  return applied?.status === "True" && isCurrent(applied, release) && !getRestoreState(release) &&
    read.every(({ field }) => parseCommit(release.status!.source?.[field]) === sha);
}

/** Whether a set no longer selects the Release and keeps it, so that it gets no further commit. */
function isLeftBehind({ metadata }: Release, set: ReleaseSet | undefined): boolean {
  return set !== undefined && keepsUnmatched(set) && set.status!.unmatched!.releases.includes(metadata.name);
}

function keepsUnmatched(set: ReleaseSet): boolean {
  const { spec: { onUnmatch, strategy }, status } = set;
  return onUnmatch === "Keep" && strategy.commits !== "Follow" && isCurrent(status, set) &&
    status?.unmatched !== undefined && status.unmatched.count === status.unmatched.releases.length;
}

export function summarizeIncomplete(sets: readonly ReleaseSet[]): CommitSummary {
  const names = formatNames([...new Set(sets.map(({ metadata }) => metadata.name))].sort());
  return { state: "Pending", description: `Waiting for the Releases of ReleaseSet ${names}` };
}

function getFollowedRef({ metadata, spec }: Notification): { resource: Resource; namespace: string; name: string } {
  const { name, namespace = metadata.namespace! } = spec.commitStatus!.source;
  return { resource: GIT_REPOSITORIES, namespace, name };
}

/** @throws NotificationFailure (SourceNotReady) */
export function getFollowedRepository(inputs: CommitInputs, notification: Notification): GitRepository {
  const ref = getFollowedRef(notification);
  const key = keyOf({ metadata: ref });
  const followed = inputs.repositories.get(key);
  const problem = checkSourceGrant(inputs.listGrants, notification.metadata.namespace!, ref) ??
    (followed ? undefined : `GitRepository ${key} not found: create it or correct spec.commitStatus.source`);
  if (problem) throw new NotificationFailure("SourceNotReady", problem);
  return followed!;
}

/** Identifies where statuses go. It is stored in the status, so its inputs must stay stable. */
export function getTargetDigest(notification: Notification): string {
  const { repository, apiURL, context } = notification.spec.commitStatus!;
  const key = keyOf({ metadata: getFollowedRef(notification) });
  return sha256([notification.spec.type, key, repository, apiURL, context].join("\n")).slice(0, 16);
}

export function deploysCommits({ metadata, spec }: Release): boolean {
  return spec.desiredState !== "Retired" && !metadata.deletionTimestamp && !spec.observeOnly;
}

/** @param before the state that was last sent for the commit. If it stands, the description does not apply. */
export function summarizeProgress(
  byProgress: ReadonlyMap<Progress, Release[]>,
  before: Commit["state"] | undefined,
): CommitSummary {
  const releases = [...byProgress.values()].flat();
  const total = formatCount(releases.length, "Release");
  // An outage after a successful rollout is not the commit's result.
  const failed = byProgress.get("Failed") ?? (before === "Success" ? undefined : byProgress.get("Degraded"));
  if (failed) {
    const names = formatNames(failed.map(({ metadata }) => metadata.name).sort());
    return { state: "Failure", description: `${failed.length} of ${total} failed: ${names}` };
  }
  if (byProgress.get("Succeeded")?.length === releases.length) {
    return { state: "Success", description: `Rolled out to ${total}` };
  }
  const isSettled = before === "Failure" || (before === "Success" && !byProgress.has("Waiting"));
  return { state: isSettled ? before : "Pending", description: `Rolling out to ${total}` };
}

/** The commit must arrive through each GitRepository. */
function readBranchProgress(
  inputs: CommitInputs,
  release: Release,
  read: readonly BranchInput[],
  sha: string,
): Progress {
  const results = [...Map.groupBy(read, ({ followed }) => followed)].map(([followed, own]) => {
    const progress = readProgress(
      inputs,
      release,
      own,
      sha,
      hasSameFiles(release, inputs.findSet(release), followed, sha),
    );
    // A second GitRepository may already have the next commit, which must not reopen this one.
    return progress === "Waiting" && parseCommit(followed.status?.artifact?.revision) !== sha ? "Unverified" : progress;
  });
  return WORST_FIRST.find((progress) => results.includes(progress))!;
}

/**
 * @param read the inputs from one repository. A set updates them together, but only those whose files have changed
 * @param isUnchanged whether the commit has the same files for the Release as the one that it has deployed
 */
export function readProgress(
  inputs: CommitInputs,
  release: Release,
  read: readonly SourceInput[],
  sha: string,
  isUnchanged = false,
): Progress {
  const { Failed, Degraded } = readSignals(release, inputs.heartbeats);
  const { status } = release;
  const applied = findCondition(status?.conditions, "Applied");
  const isDeployed = isUnchanged || read.some(({ field }) => parseCommit(status?.source?.[field]) === sha);
  const isAttempted = isDeployed || read.some(({ attempted }) => parseCommit(attempted) === sha);
  // SourceFailed is caused by the commit, such as by a missing path, only if the fetch itself has succeeded.
  const isFetched = read.some(({ use }) => use === release) &&
    listSourceUses(release).every((use) =>
      findCondition(inputs.repositories.get(sourceObjectKey(use))?.status?.conditions, "Ready")?.status === "True"
    );
  // RolloutSucceeded can still describe an earlier commit.
  const hasFailed = applied?.status === "False"
    ? isAttempted && (applied.reason !== "SourceFailed" || isFetched && !isDeployed)
    : isDeployed || read.some(({ field }) => parseCommit(status?.history?.at(-1)?.[field]) === sha);
  if (Failed.present && hasFailed) return "Failed";
  if (!isDeployed) return "Waiting";
  if (Failed.absent) return "Succeeded";
  return Degraded.present && findCondition(status?.conditions, "RolloutSucceeded")?.status === "True"
    ? "Degraded"
    : "Unverified";
}

/** Returns what a set knows about the commit that the conditions of its Release do not show: a check or a rollback. */
function readSetProgress(release: Release, set: ReleaseSet, sha: string): "Failed" | "Waiting" | undefined {
  const [found] = findRevisions(set, sha);
  const verdict = found && readSetVerdict(set, found.revision, findReleaseStep(set, release));
  if (verdict?.cause === "StepFailed" && ["RolledBack", "CheckFailed"].includes(verdict.failure.reason ?? "")) {
    return "Failed";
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
  const { sources, clusters, conditions } = set?.status ?? {};
  return clusters !== undefined && clusters.updated === clusters.total &&
    (!set!.status!.unmatched || keepsUnmatched(set!)) &&
    isCurrent(set!.status, set!) && !activePin(release) && !release.spec.suspend &&
    findCondition(conditions, "RolloutSucceeded")?.status === "True" &&
    (sources ?? []).some(({ name, revision }) => name === metadata.name && parseCommit(revision) === sha);
}

/** Gives a pending commit that is no longer the newest its final status, from the Releases' history. */
function closeCommit(
  commit: Commit,
  releases: readonly Release[],
  listRead: (release: Release) => SourceInput[],
): CommitUpdate {
  const results = releases.map((release) => {
    const read = listRead(release);
    return release.status?.history?.findLast((entry) =>
      read.every(({ field }) => parseCommit(entry[field]) === commit.sha)
    )?.result ?? "";
  });
  const failed = results.filter(isFailedResult).length;
  const total = formatCount(releases.length, "Release");
  if (failed > 0) return { commit: { ...commit, state: "Failure" }, description: `${failed} of ${total} failed` };
  const isStandalone = releases.every(({ metadata }) => metadata.labels?.[RELEASE_SET] === undefined);
  return isStandalone && results.every((result) => result === "Succeeded")
    ? { commit: { ...commit, state: "Success" }, description: `Rolled out to ${total}` }
    : supersede(commit);
}

function supersede(commit: Commit): CommitUpdate {
  return { commit: { ...commit, state: "Superseded" }, description: "Superseded by a newer commit" };
}
