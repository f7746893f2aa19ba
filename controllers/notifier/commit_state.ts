/** Gives each commit of a branch its own status, and follows it until that is final. @module */
import {
  getPullRequestRef,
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
import { isCurrent } from "../../shared/api/state/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { releaseName } from "../../shared/hub/mod.ts";
import { type Branch, loadBranch } from "../../shared/hub/unaffected/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import {
  addLaterCommits,
  CommitScope,
  describeSetHold,
  EFFECTS,
  formatApplication,
  groupBranchInputs,
  hasItemsInBranch,
  judgesCommits,
  listBranchSuppliers,
  listNamedPaths,
  readCommit,
  readSetResult,
  wasSetRemoved,
} from "../../shared/relations/mod.ts";
import {
  type Commit,
  type CommitSummary,
  countRoots,
  isSameFailure,
  summarizeIncomplete,
  summarizeRows,
  SUPERSEDED,
} from "./commit_summary.ts";
import { type CommitInputs, getFollowedRepository, getTargetDigest } from "./commit_target.ts";
import { SET_GRACE_MINUTES } from "./missing_sets.ts";
import { isSelected } from "./selection.ts";

export interface CommitUpdate {
  commit: Commit;
  description: string;
  /** Whether the commit is newer than all that have a status. */
  isNew?: boolean;
  /** Whether the branch has a later commit. */
  isEarlier?: boolean;
  /** Whether only the description of a failure changes. */
  isRefresh?: boolean;
}

/** What a Notification knows beyond the caches. */
export interface StatusContext {
  now: number;
  /** Returns the ReleaseSets that still have to create a Release. The map says which existing ones use the repository. */
  findIncompleteSets(repository: GitRepository, existing: Map<string, boolean>): Promise<ReleaseSet[]>;
  /** The labels of the ReleaseSets that are not found, but may return. */
  missingSets: ReadonlySet<string>;
}

/** GitHub accepts 1,000 statuses per commit and context, and the final result needs one of them. */
const MAX_REFRESHES = 100;
/** GitHub accepts 500 writes in an hour, so only this many commits of a large push or an outage get a status. */
const MAX_BACKLOG = 100;
/** These limit the size of the Notification's status. */
const MAX_EARLIER_COMMITS = 200;
const MAX_APPLICATIONS = 20;
/** Covers the time in which a crash still fails a Release's rollout. */
const WATCH_MS = 120_000;
const SUPPLY_POLL_MS = 2_000;
const HELD_SUPPLY_POLL_MS = 15_000;

/** Serves one reconcile of a Notification. */
export class CommitTracker {
  /** When to check again, in ms, because no event reports the progress of a supplier. */
  pollMs: number | undefined;
  readonly #repository: GitRepository;
  readonly #all: readonly Release[];
  readonly #roots: Release[];
  #managers: Release[] | undefined;
  #incomplete: Promise<ReleaseSet[]> | undefined;

  /** @throws NotificationFailure (SourceNotReady) */
  constructor(
    private readonly inputs: CommitInputs,
    private readonly notification: Notification,
    private readonly ctx: StatusContext,
  ) {
    const { view } = inputs;
    this.#repository = getFollowedRepository(inputs, notification);
    this.#all = view.listNeighbors(notification.metadata.namespace!).releases;
    this.#roots = this.#all.filter((one) =>
      isSelected(notification, one) && judgesCommits(one) && !getPullRequestRef(one) &&
      !isLeftBehind(one, view.findSet(one))
    );
  }

  /** Returns the next status to send, and drops the commits from `status` that need no further one. */
  async findUpdate(status: NotificationStatus): Promise<CommitUpdate | undefined> {
    if (!parseCommit(this.#repository.status?.artifact?.revision)) return undefined;
    const branch = await loadBranch(this.inputs.view.client, this.#repository);
    const target = getTargetDigest(this.notification);
    const last = status.commit?.target === target ? status.commit : undefined;
    const open = status.earlierCommits?.filter((one) => one.target === target) ?? [];
    const updates: CommitUpdate[] = [];
    const kept: Commit[] = [];
    for (const [index, known] of [...open, ...last ? [last] : []].entries()) {
      const isHead = branch.findAge(known.sha) === 0;
      if (!isHead && isFinal(known, this.ctx.now)) continue;
      const { update, commit } = index < open.length - MAX_EARLIER_COMMITS
        ? close(known)
        : await this.#follow(branch, known, known.state);
      if (update) updates.push({ ...update, isEarlier: !isHead });
      if (known === last) status.commit = commit ?? known;
      else if (commit) kept.push(commit);
    }
    if (kept.length > 0) status.earlierCommits = kept;
    else delete status.earlierCommits;
    const due = updates.find(({ isRefresh }) => !isRefresh);
    // Without a known predecessor, older commits are not this Notification's to report.
    const next = branch.commits[Math.min(branch.findAge(last?.sha) ?? 1, MAX_BACKLOG) - 1];
    if (due || !next || !this.#roots.some((one) => this.#usesRepository(one))) return due ?? updates[0];
    const { update } = await this.#follow(
      branch,
      { sha: parseCommit(next.revision)!, state: "Pending", target },
      undefined,
    );
    return update && { ...update, isNew: true, isEarlier: next !== branch.commits[0] };
  }

  /** `commit` is the record to keep until the update is sent. There is none once the status is final. */
  async #follow(
    branch: Branch,
    known: Commit,
    before: Commit["state"] | undefined,
  ): Promise<{ update?: CommitUpdate | undefined; commit?: Commit }> {
    const { inputs: { view, heartbeats }, ctx: { now } } = this;
    const scope = new CommitScope(view, await addLaterCommits(view, branch), known.sha, now, heartbeats);
    const only = scope.age === 0 ? undefined : known.applications;
    // A commit that the branch no longer lists concerns every Release that uses it.
    const roots = scope.age === undefined ? this.#roots.filter((one) => this.#usesRepository(one)) : this.#roots;
    const rows = await readCommit(scope, { roots, managers: this.#listManagers(), only, omitsLaterApplications: true });
    // The change of the parent triggers another reconcile.
    if (!rows) return { commit: known };
    // That no application reads the commit any more, for example after a mistyped source, ends no failure.
    if (before === "Failure" && rows.length === 0) return scope.age === 0 ? { commit: known } : {};
    const lags = rows.filter(({ relation }) => relation === "Supplier");
    if (lags.length > 0) {
      this.pollMs = Math.min(
        this.pollMs ?? Infinity,
        lags.some(({ state }) => state === "Waiting") ? SUPPLY_POLL_MS : HELD_SUPPLY_POLL_MS,
      );
    }
    const releases = only ? known.releases : countRoots(rows);
    const own = summarizeRows(rows, before, releases);
    const isOpen = own.state === "Pending" || (own.state === "Success" && before !== "Success");
    const missing = isOpen ? await this.#describeMissingReleases(scope, rows.length > 0, only) : undefined;
    const { state, description, hold } = missing && (missing.hold || own.state === "Success") ? missing : own;
    if (before === "Success" && scope.age !== 0 && state !== "Failure") {
      return { commit: known };
    }
    if (state === "Superseded" && before && before !== "Pending") return {};
    // The evidence of an application that has succeeded can expire while others wait.
    const unfinished = rows.filter((row) => EFFECTS[row.state].status !== "Success");
    const applications = unfinished.map(({ application }) => application);
    const isSettled = scope.age !== 0 && (!missing || missing.sets?.every((set) => applications.includes(set))) &&
      unfinished.every((row) => !row.isParent && row.relation !== "Supplier" && row.hold) &&
      !this.#listManagers().some(mayAddChildren);

    const commit = isSettled && applications.length > 0 && applications.length <= MAX_APPLICATIONS
      ? { ...known, applications, releases }
      : known;
    if (state === "Failure" && before === state) {
      if (unfinished.some((row) => row.isFinal && EFFECTS[row.state].status === "Failure")) return {};
      const refreshes = (known.refreshes ?? 0) + 1;
      if (!description || isSameFailure(description, known.failure) || refreshes > MAX_REFRESHES) return { commit };
      return {
        commit,
        update: { commit: { ...commit, failure: description, refreshes }, description, isRefresh: true },
      };
    }
    // Approvals come at a person's pace, so the status can name each set and step in turn.
    const approval = hold === "WaitingForApproval" ? description : undefined;
    if (state === before && hold === known.hold && approval === (known.approval ?? approval)) return { commit };
    const { hold: _hold, approval: _approval, failure: _failure, watchedUntil: _until, ...rest } = commit;
    const fields = {
      ...hold && { hold },
      ...approval && { approval },
      ...state === "Failure" && { failure: description },
      ...state === "Success" && rows.length > 0 && { watchedUntil: rfc3339(now + WATCH_MS) },
    };
    return { commit, update: { commit: { ...rest, state, ...fields }, description } };
  }

  /** Returns the status while a set has yet to create Releases for the commit, or is missing itself. */
  async #describeMissingReleases(
    scope: CommitScope,
    hasResults: boolean,
    only: readonly string[] | undefined,
  ): Promise<CommitSummary & { sets?: string[] } | undefined> {
    const { view, changes, age } = scope;
    const orphans = this.#roots.filter((release) => {
      if (!release.metadata.labels?.[RELEASE_SET] || view.findSet(release)) return false;
      const isUncached = release.spec.source.git && !view.repositories.get(sourceObjectKey(release));
      const paths = release.status?.source?.reads?.paths ?? listNamedPaths(release.spec);
      return (isUncached || this.#readsBranch(release)) && (age === undefined || changes!.branch.touches(age, paths)) &&
        !wasSetRemoved(view, release);
    });
    const absent = orphans.find(({ metadata }) => this.ctx.missingSets.has(metadata.labels![RELEASE_SET]!));
    if (absent) {
      const description = `Waiting up to ${SET_GRACE_MINUTES} minutes in case ReleaseSet ${
        absent.metadata.labels![RELEASE_SET]
      } is recreated`;
      return { state: "Pending", description, hold: "SetNotFound" };
    }
    if (orphans.length > 0 && !hasResults) {
      return { ...SUPERSEDED, description: "No ReleaseSet deploys this commit to the remaining Releases" };
    }
    this.#incomplete ??= this.ctx.findIncompleteSets(
      this.#repository,
      new Map(
        this.#all.flatMap((one) =>
          listMemberNames(one, view.findSet(one)).map((name) => [name, this.#readsBranch(one)])
        ),
      ),
    );
    const isFirst = age === changes!.branch.commits.length - 1;
    const sets = (await this.#incomplete).filter((set) =>
      [set, ...view.listMembers(set)].some((one) =>
        only?.includes(formatApplication(one)) ?? (isFirst || scope.concerns(one))
      )
    );
    if (sets.length === 0) return undefined;
    if (
      (age === undefined && !only) ||
      sets.some((set) =>
        scope.locate(set).replacedBy && EFFECTS[readSetResult(scope, set).state].status === "Superseded"
      )
    ) return SUPERSEDED;
    const hold = sets.map(describeSetHold).find(Boolean);
    return hold
      ? { state: "Pending", description: hold.description, hold: hold.reason, sets: sets.map(formatApplication) }
      : summarizeIncomplete(sets);
  }

  #readsBranch(release: Release): boolean {
    return groupBranchInputs(this.inputs.view, release, this.#repository).length > 0;
  }

  #usesRepository(release: Release): boolean {
    const { view } = this.inputs;
    return this.#readsBranch(release) || listBranchSuppliers(view, release, this.#repository).length > 0 ||
      hasItemsInBranch(view, view.findSet(release), this.#repository);
  }

  /** Returns the parents that are in the namespace, or that apply one of its Releases or ReleaseSets. */
  #listManagers(): Release[] {
    const { view } = this.inputs;
    const { namespace = "" } = this.notification.metadata;
    const isOwner = (key: string): boolean =>
      Object.values(view.listNeighbors(namespace)).flat().some((one) => getOwner(one)?.release === key);
    return this.#managers ??= view.listParents().filter((one) =>
      one.metadata.namespace === namespace || isOwner(keyOf(one))
    );
  }
}

/** Records a status that was sent. */
export function recordCommit(status: NotificationStatus, { commit, isNew }: CommitUpdate): void {
  const last = status.commit;
  const earlier = status.earlierCommits ?? [];
  if (last && last.sha !== commit.sha) {
    status.earlierCommits = isNew
      ? [...earlier.filter(({ sha }) => sha !== commit.sha), last]
      : earlier.map((one) => one.sha === commit.sha ? commit : one);
  }
  if (isNew || last?.sha === commit.sha) status.commit = commit;
}

/** A later wave can create an application that reads the files of an earlier commit. */
function mayAddChildren({ status }: Release): boolean {
  return !status?.history?.at(-1)?.rejected && !status?.unapplied?.some(({ reason }) => reason === "Unconfirmed") &&
    (status?.waves ?? []).some(({ applied, objects }) => applied < objects);
}

function isFinal({ state, watchedUntil = "" }: Commit, now: number): boolean {
  return state === "Superseded" || (state === "Success" && !(now < Date.parse(watchedUntil)));
}

function close(commit: Commit): { update?: CommitUpdate; commit?: Commit } {
  const description = `No longer tracked, because ${MAX_EARLIER_COMMITS} later commits are still being tracked`;
  return commit.state === "Pending"
    ? { commit, update: { commit: { ...commit, state: "Superseded" }, description } }
    : {};
}

/** An adopted Release also stands for the one that its set would have created. */
function listMemberNames({ metadata, spec }: Release, set: ReleaseSet | undefined): string[] {
  if (!set || metadata.deletionTimestamp) return [];
  return [metadata.name, releaseName(set.metadata.name, spec.cluster.name, metadata.labels?.[SET_ITEM])];
}

/**
 * Whether the Release's ReleaseSet no longer selects the Release's cluster or item. Such a Release gets no further
 * commits, regardless of whether the ReleaseSet keeps it or is going to delete it.
 */
function isLeftBehind({ metadata }: Release, set: ReleaseSet | undefined): boolean {
  const { count, releases } = set?.status?.unmatched ?? {};
  return set !== undefined && set.spec.strategy.commits !== "Follow" && isCurrent(set.status, set) &&
    releases !== undefined && count === releases.length && releases.includes(metadata.name);
}
