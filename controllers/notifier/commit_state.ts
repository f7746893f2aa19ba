/** Derives the status of a commit from all the Releases that deploy it. @module */
import {
  type CommitInputs,
  type Progress,
  readGroupProgress,
  readIndirectProgress,
  readSetProgress,
  WORST_FIRST,
} from "./commit_progress.ts";
import {
  checkSourceGrant,
  getPullRequestRef,
  GIT_REPOSITORIES,
  type GitRepository,
  type Notification,
  type NotificationStatus,
  parseCommit,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  SET_ITEM,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import {
  type BranchInput,
  deploysCommits,
  groupBranchInputs,
  hasItemsInBranch,
  listBranchSuppliers,
} from "../../shared/release/supply/mod.ts";
import {
  activePin,
  describeStep,
  DesignedWaits,
  findRenderError,
  findRevisions,
  getRolloutCondition,
  readSetHeadline,
} from "../../shared/api/state/mod.ts";
import { keyOf, type Resource } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { releaseName, sha256 } from "../../shared/hub/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { awaitsChildren, hasObjects, hasSucceededWith, keepsUnmatched, listDescendants } from "./commit_evidence.ts";
import { NotificationFailure } from "./failure.ts";
import { SET_GRACE_MINUTES } from "./missing_sets.ts";
import { isSelected } from "./selection.ts";
import { isFailedResult } from "../../shared/api/history/mod.ts";
import { carryRevisions } from "../../shared/hub/unaffected/mod.ts";

export type Commit = NonNullable<NotificationStatus["commit"]>;

export interface CommitUpdate {
  commit: Commit;
  description: string;
  /** Whether only the description of a failure changes. */
  isRefresh?: boolean;
}

interface Hold {
  reason: string;
  description: string;
}

export interface CommitSummary {
  state: Commit["state"];
  description: string;
}

/** What keeps a commit pending although the counted Releases have rolled it out. */
interface Unfinished extends CommitSummary {
  hold?: Hold | undefined;
}

/** GitHub accepts 1,000 statuses per commit and context, and the final result needs one of them. */
const MAX_REFRESHES = 100;

/** Returns the ReleaseSets that still have to create a Release. The map says which existing ones use the repository. */
export type FindIncompleteSets = (repository: GitRepository, existing: Map<string, boolean>) => Promise<ReleaseSet[]>;

/**
 * Returns the next status to send, or undefined if the last one stands.
 * @param all the Releases of the namespace
 * @param missingSets the labels of the ReleaseSets that are not found, but may return
 * @param recovering the keys of the parents whose failure the commit may still end
 * @throws NotificationFailure (SourceNotReady)
 */
export async function planCommitStatus(
  inputs: CommitInputs,
  notification: Notification,
  all: readonly Release[],
  findIncompleteSets: FindIncompleteSets,
  missingSets: ReadonlySet<string> = new Set(),
  recovering: ReadonlySet<string> = new Set(),
): Promise<CommitUpdate | undefined> {
  const { status } = notification;
  const repository = getFollowedRepository(inputs, notification);
  const sha = parseCommit(repository.status?.artifact?.revision);
  if (!sha) return undefined;
  const target = getTargetDigest(notification);
  const last = status?.commit?.target === target ? status.commit : undefined;
  const reported = last?.state === "Pending" ? last.sha : sha;
  const listRead = (release: Release): BranchInput[][] => groupBranchInputs(inputs, release, repository, reported);
  const isUser = (release: Release): boolean => listRead(release).length > 0;
  const selected = all.filter((release) =>
    isSelected(notification, release) && deploysCommits(release) && !getPullRequestRef(release)
  ).map((release) => carryRevisions(inputs, release));
  const isAffected = (release: Release): boolean =>
    isUser(release) || listBranchSuppliers(inputs, release, repository).length > 0 ||
    hasItemsInBranch(inputs, inputs.findSet(release), repository);
  const releases = selected.filter((release) => isAffected(release) && !isLeftBehind(release, inputs.findSet(release)));
  const absence = describeMissingSet(inputs, selected, repository, missingSets);
  if (releases.length === 0) {
    const hasReaders = selected.some((release) => groupBranchInputs(inputs, release, repository).length > 0);
    if (last?.state !== "Pending" || absence || !hasReaders) return undefined;
    return { ...supersede(last), description: "No ReleaseSet deploys this commit to the remaining Releases" };
  }
  const children = listDescendants(inputs, releases);
  const readers = [...selected, ...children].filter((one) =>
    one.status?.references || inputs.findSet(one)?.status?.references
  );
  const counted = new Set(releases.map(keyOf));
  const parents = inputs.listParents(notification.metadata.namespace!).filter((one) =>
    !counted.has(keyOf(one)) && deploysCommits(one) && isUser(one) &&
    !hasObjects(inputs, one, { repository, sha: reported })
  );
  const supply = readers.length + parents.length > 0
    ? inputs.checkSupply(notification, { repository, sha: reported })
    : undefined;
  // These descriptions name no unselected Release, because it can belong to another team.
  const findUnfinished = async (sha: string): Promise<Unfinished | undefined> => {
    if (absence) return { state: "Pending", description: absence.description };
    const existing = all.flatMap((one) =>
      listMemberNames(one, inputs.findSet(one)).map((name) => [name, isUser(one)] as const)
    );
    const sets = await findIncompleteSets(repository, new Map(existing));
    if (sets.length > 0) return { ...summarizeIncomplete(sets), hold: describeHold(sets, [], sha) };
    if (awaitsChildren(inputs, releases, children, { repository, sha })) {
      return { state: "Pending", description: "Waiting for the children of a parent Release" };
    }
    for (const parent of parents) {
      if (await supply!.mayChangeChildren(parent)) {
        return { state: "Pending", description: "Waiting for a parent Release, which may add or change Releases" };
      }
    }
    for (const reader of readers) {
      const lags = await supply!.listLags(reader);
      if (lags.length > 0) {
        return { state: "Pending", description: "Waiting for a Release that applies the values of others" };
      }
      if (!isAffected(reader) && supply!.lacksResult(reader)) {
        const title = selected.includes(reader) ? `Release ${reader.metadata.name}` : "A child";
        const description = `${title} has no successful rollout since its values have changed`;
        return { state: "Pending", description, hold: { reason: "ValuesChanged", description } };
      }
    }
    return undefined;
  };
  if (last?.state === "Pending" && last.sha !== sha) {
    const closed = closeCommit(inputs, last, releases, repository);
    return closed.commit.state === "Success" && await findUnfinished(last.sha) ? supersede(last) : closed;
  }

  const known = last?.sha === sha ? last : undefined;
  const isOpen = known === undefined || known.state === "Pending";
  const byProgress = Map.groupBy(releases, (release): Progress => {
    if (isOpen && recovering.has(keyOf(release))) return "RollingOut";
    const set = inputs.findSet(release);
    const results = listRead(release).map((group) => readGroupProgress(inputs, release, group, sha));
    const progress = WORST_FIRST.find((progress) => results.includes(progress)) ??
      readIndirectProgress(inputs, release, { repository, sha });
    const verdict = set && readSetProgress(release, set, sha);
    if (verdict === "Waiting") return progress === "Succeeded" ? verdict : progress;
    return verdict && progress !== "Failed" ? verdict : progress;
  });
  let summary = summarizeProgress(byProgress, known?.state);
  if (isOpen && summary.state === "Failure" && supply) {
    const failed = [...byProgress.get("Failed") ?? [], ...byProgress.get("Degraded") ?? []];
    // A failure can come from the previous values. A Release of another source has had nothing else from the commit.
    const hasOldValues = async (release: Release): Promise<boolean> =>
      (await supply.listLags(release)).some(({ state }) =>
        state === "Waiting" || state === "Verifying" || !isUser(release)
      );
    if (failed.length > 0 && (await mapLimit(failed, hasOldValues)).every(Boolean)) {
      summary = summarizeProgress(new Map([["RollingOut", releases]]), undefined);
    }
  }
  const unfinished = summary.state === "Success" && known?.state !== "Success" ? await findUnfinished(sha) : undefined;
  const { state, description } = unfinished ?? summary;
  const sets = [...new Set(releases.flatMap((release) => inputs.findSet(release) ?? []))];
  const hold = state === "Pending"
    ? absence ?? unfinished?.hold ?? describeHold(sets, byProgress.get("Waiting") ?? [], sha)
    : undefined;
  if (state === "Failure" && known?.state === state) return refreshFailure(known, byProgress);
  if (state === known?.state && hold?.reason === known.hold) return undefined;
  const { hold: _hold, failure: _failure, ...previous } = known ?? {};
  return {
    commit: {
      ...previous,
      sha,
      state,
      target,
      ...hold && { hold: hold.reason },
      ...state === "Failure" && { failure: description },
    },
    description: hold?.description ?? description,
  };
}

/** A failure that stands only because health is unknown keeps its description. */
function refreshFailure(known: Commit, byProgress: ReadonlyMap<Progress, Release[]>): CommitUpdate | undefined {
  const { state, description } = summarizeProgress(byProgress, undefined);
  const { failure, refreshes = 0 } = known;
  if (state !== "Failure" || description === failure || refreshes >= MAX_REFRESHES) return undefined;
  return { commit: { ...known, failure: description, refreshes: refreshes + 1 }, description, isRefresh: true };
}

/** Without its set, a Release does not show which steps and checks the commit has yet to pass. */
function describeMissingSet(
  inputs: CommitInputs,
  releases: readonly Release[],
  repository: GitRepository,
  missingSets: ReadonlySet<string>,
): Hold | undefined {
  if (missingSets.size === 0) return undefined;
  const readers = releases.flatMap((release) => {
    const uses = groupBranchInputs(inputs, release, repository).flat().map(({ use }) => use);
    const isUncached = release.spec.source.git && !inputs.repositories.get(sourceObjectKey(release));
    return uses.length > 0 || isUncached ? [release, ...uses] : [];
  });
  const name = readers.map(({ metadata }) => metadata.labels?.[RELEASE_SET] ?? "").find((name) =>
    missingSets.has(name)
  );
  if (!name) return undefined;
  const description = `Waiting up to ${SET_GRACE_MINUTES} minutes in case ReleaseSet ${name} is recreated`;
  return { reason: "SetNotFound", description };
}

/** Says what keeps the commit from a Release until a user acts or a planned time arrives. */
function describeHold(
  sets: readonly ReleaseSet[],
  waiting: readonly Release[],
  sha: string,
): Hold | undefined {
  const waits = new DesignedWaits();
  const set = sets.find((set) => findRevisions(set, sha).length > 0 && waits.find(set) === "Held");
  if (set) {
    // The set's own sentence can quote a commit of another repository.
    const { reason } = getRolloutCondition(set)!;
    const { step } = readSetHeadline(set);
    const place = step ? ` at ${describeStep(set, step.step)}` : "";
    return { reason, description: `ReleaseSet ${set.metadata.name} waits${place}: ${reason}` };
  }
  const release = waiting.find((release) => activePin(release) || waits.find(release) === "Held");
  if (!release) return undefined;
  const reason = activePin(release) ? "Pinned" : findCondition(release.status?.conditions, "Applied")!.reason;
  return { reason, description: `Release ${release.metadata.name} waits: ${reason}` };
}

/** An adopted Release also stands for the one that its set would have created. */
function listMemberNames({ metadata, spec }: Release, set: ReleaseSet | undefined): string[] {
  if (!set || metadata.deletionTimestamp) return [];
  return [metadata.name, releaseName(set.metadata.name, spec.cluster.name, metadata.labels?.[SET_ITEM])];
}

/** Whether a set no longer selects the Release and keeps it, so that it gets no further commit. */
function isLeftBehind({ metadata }: Release, set: ReleaseSet | undefined): boolean {
  return set !== undefined && keepsUnmatched(set) && set.status!.unmatched!.releases.includes(metadata.name);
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

/** @param before the state that was last sent for the commit. If it stands, the description does not apply. */
export function summarizeProgress(
  byProgress: ReadonlyMap<Progress, Release[]>,
  before: Commit["state"] | undefined,
): CommitSummary {
  const releases = [...byProgress.values()].flat();
  const total = formatCount(releases.length, "Release");
  // An outage after a successful rollout is not the commit's result.
  const failed = byProgress.get("Failed") ?? (before === "Success" ? undefined : byProgress.get("Degraded"));
  const formatReleases = (list: Release[]): string => formatNames(list.map(({ metadata }) => metadata.name).sort());
  if (failed) {
    return { state: "Failure", description: `${failed.length} of ${total} failed: ${formatReleases(failed)}` };
  }
  const stopped = byProgress.get("Stopped");
  if (stopped) return { state: "Failure", description: `Failed in a step before ${formatReleases(stopped)}` };
  if (byProgress.get("Succeeded")?.length === releases.length) {
    return { state: "Success", description: `Rolled out to ${total}` };
  }
  // Unknown health does not show that a failure has ended.
  const isSettled = (before === "Failure" && byProgress.has("Unverified")) ||
    (before === "Success" && !byProgress.has("Waiting"));
  return { state: isSettled ? before : "Pending", description: `Rolling out to ${total}` };
}

/** Gives a pending commit that is no longer the newest its final status, from the Releases' history. */
function closeCommit(
  inputs: CommitInputs,
  commit: Commit,
  releases: readonly Release[],
  repository: GitRepository,
): CommitUpdate {
  const results = releases.map((release) => {
    const groups = groupBranchInputs(inputs, release, repository, commit.sha);
    if (groups.length === 0) return "";
    if (findRenderError(release, commit.sha)) return "Failed";
    return release.status?.history?.findLast((entry) =>
      groups.every((group) => group.some(({ read }) => parseCommit(read(entry)) === commit.sha))
    )?.result ?? "";
  });
  const failed = results.filter(isFailedResult).length;
  const total = formatCount(releases.length, "Release");
  if (failed > 0) return { commit: { ...commit, state: "Failure" }, description: `${failed} of ${total} failed` };
  return releases.every((release) => hasSucceededWith(inputs, release, { repository, sha: commit.sha }))
    ? { commit: { ...commit, state: "Success" }, description: `Rolled out to ${total}` }
    : supersede(commit);
}

function supersede(commit: Commit): CommitUpdate {
  return { commit: { ...commit, state: "Superseded" }, description: "Superseded by a newer commit" };
}
