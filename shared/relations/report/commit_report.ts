/** Answers where a commit is: the rows of `readCommit`, with the clusters of each application and its next action. @module */
import { followsSameRef, getPullRequestRef, type Release, type ReleaseSet, rollbackRender } from "../../api/mod.ts";
import {
  activePin,
  canReachStep,
  type CommitAnswer,
  type CommitApplication,
  type CommitClusters,
  type CommitInfo,
  type CommitReport,
  describeCommit,
  describeDeployer,
  explainHolds,
  formatShortHeadline,
  formatStepFlags,
  getRolloutCondition,
  getSwitchCommands,
  hasUnrecordedInputs,
  isObservedApplication,
  lacksDeployer,
  listSetRevisions,
  listSteps,
  MANIFEST_REJECTED,
  NO_DEPLOYER,
  type Placement,
  planRollback,
  readPlacedName,
  readReleaseState,
  readSetHeadline,
  shortenCause,
  suggestSetCommands,
  summarizeFailure,
  summarizeRelease,
  TOOL_NAMES,
} from "../../api/state/mod.ts";
import { formatNames, shortenCommits } from "../../base/format/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { digestFollowedRef } from "../../hub/source_use/mod.ts";
import type { Branch } from "../../hub/unaffected/mod.ts";
import { keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { parseEntryId } from "../../status/inventory/mod.ts";
import { findLastAge, findNewestAge, listLoggedAttempts } from "../attempts.ts";
import { judgesCommits } from "../branch_inputs.ts";
import { readCommit } from "../commit.ts";
import { bypassesSteps, listFamily } from "../family.ts";
import { addLaterCommits } from "../later_commits.ts";
import { findBranch, type RevisionQuery } from "../queries.ts";
import { hasAppliedCommit } from "../results/parent_result.ts";
import { type CommitRow, EFFECTS } from "../results/states.ts";
import { CommitScope } from "../scope.ts";
import { StoredHub } from "../stored_view.ts";
import { type Application, findApplication, formatApplication, isChildId, isSet, type RelationView } from "../view.ts";
import { isGranted, toCommitInfo } from "./commit_range.ts";
import { listKnownBranches, listOtherBranches } from "./other_branches.ts";
import { listPlacements } from "./placement.ts";
import { listValueReaders } from "./tool_values.ts";

const MAX_APPLICATIONS = 100;
const ORDER: readonly CommitApplication["state"][] = [
  "Failed",
  "RollbackFailed",
  "RollingBack",
  "RolledBack",
  "Unknown",
  "Waiting",
  "RollingOut",
  "Superseded",
  "Reverted",
  "Deployed",
  "Removed",
  "Observed",
  "Unchanged",
];
const RESULT_ORDER = ["Failure", "Pending", "Superseded", "Success"];

export interface ReportQuery extends RevisionQuery {
  revision: string;
  /** The namespace to read if the client may not list all. */
  namespace: string;
  /** Selects the namespaces to report. */
  mayRead(namespace: string): Promise<unknown>;
}

/** Returns a report only if the commit is recent, in a branch that a reported application follows. */
export async function readCommitReport(client: KubeClient, query: ReportQuery): Promise<CommitAnswer> {
  const hub = new StoredHub(client, query.namespace, query.signal);
  await hub.loadAll();
  const view = hub.toView();
  const all = listRoots(view);
  const roots: Application[] = [];
  for (const [namespace, own] of Map.groupBy(all, ({ metadata }) => metadata.namespace!)) {
    if (await query.mayRead(namespace)) roots.push(...own);
  }
  const branches = new Map<string, Branch>();
  const ownBranches = new Map<Application, Branch>();
  const granted = new Map<string, Branch>();
  for (const root of roots) {
    await query.clock.awaitTimeSlice?.();
    const branch = await findBranch(view, root, query.revision);
    if (branch?.findAge(query.revision) === undefined) continue;
    const key = keyOf(branch.repository);
    if (!granted.has(key) && !await isGranted(client, root.metadata.namespace!, branch)) continue;
    ownBranches.set(root, granted.getOrInsert(key, branch));
    branches.getOrInsert(digestFollowedRef(branch.repository), branch);
  }
  const found = new Map<string, CommitApplication>();
  let commit: Pick<CommitReport, keyof CommitInfo | "repository" | "revertedBy"> | undefined;
  for (const first of branches.values()) {
    const age = first.findAge(query.revision)!;
    const revert = first.findRevert(age, 0);
    const { namespace = "", name } = first.repository.metadata;
    commit = {
      ...toCommitInfo(first, age),
      repository: { namespace, name },
      ...revert !== undefined && { revertedBy: toCommitInfo(first, revert) },
    };
    // Each application is judged by the GitRepository that it reads, if that has the commit.
    const groups = Map.groupBy(roots, (root) => {
      const own = ownBranches.get(view.findSet(root) ?? root);
      return own && followsSameRef(own.repository, first.repository) ? own : first;
    });
    const scopes = new Map<CommitScope, Application[]>();
    for (const [branch, own] of groups) {
      scopes.set(new CommitScope(view, await addLaterCommits(view, branch), commit.sha, query.clock.now()), own);
    }
    for (const one of await listApplications(scopes)) {
      const title = readPlacedName(findApplication(view, one));
      found.getOrInsert([one.kind, one.namespace, one.name].join(), { ...one, ...title && { title } });
    }
  }
  const applications = [...found.values()].sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state)).slice(
    0,
    MAX_APPLICATIONS,
  );
  if (!commit) return { report: null, branches: await listKnownBranches(view, roots, query.clock) };
  const otherBranches = await listOtherBranches(view, roots, [...branches.values()], query);
  const isPartial = hub.isPartial || roots.length < all.length;
  return { report: { ...commit, applications, omitted: found.size - applications.length, isPartial, otherBranches } };
}

function listRoots(view: RelationView): Application[] {
  const releases = [...view.releases.list()].filter((one) => {
    const set = view.findSet(one);
    return judgesCommits(one) && !getPullRequestRef(one) && (!set || bypassesSteps(one, set));
  });
  return [...[...view.sets.list()].filter(({ spec }) => !spec.items?.pullRequests), ...releases];
}

export async function listApplications(scopes: ReadonlyMap<CommitScope, Application[]>): Promise<CommitApplication[]> {
  const rows: (CommitRow & { scope: CommitScope; owner: Application })[] = [];
  const removed: CommitApplication[] = [];
  const readers: CommitApplication[] = [];
  for (const [scope, roots] of scopes) {
    const owners = new Map(roots.map((one) => [formatApplication(one), scope.view.findSet(one) ?? one]));
    const query = { roots, omitsPossibleSuppliers: true, omitsLaterApplications: true };
    for (const row of (await readCommit(scope, query))!) {
      const owner = owners.get(row.application);
      if (owner && (row.state !== "Unrelated" || row.isDeployed || row.deployedBy)) rows.push({ ...row, scope, owner });
    }
    const releases = roots.flatMap((root) => isSet(root) ? [] : root);
    const { stale } = await listFamily(scope.view, roots);
    removed.push(...releases.flatMap((root) => listRemoved(scope, root, stale.get(keyOf(root)))));
    readers.push(...await listValueReaders(scope, releases, explainRelease));
  }
  const hasOthers = removed.length > 0 || rows.some(({ isParent }) => !isParent);
  // A parent that has applied the commit only repeats the results of its children.
  const shown = rows.filter(({ isParent, hold, state, scope, owner }) =>
    !isParent || !hasOthers || hold || state === "Failed" || !hasAppliedCommit(scope, owner as Release)
  );
  const groups = [...Map.groupBy(shown, ({ owner }) => owner)];
  // The order matters, because only the first entry for an application is used. A Release that the commit changes
  // directly can also be in `readers`, if it reads a changed ConfigMap or Secret. The direct result must win.
  return [...removed, ...groups.map(([owner, own]) => describeApplication(own[0]!.scope, owner, own)), ...readers];
}

/**
 * Lists the Releases and ReleaseSets that the commit removes from the manifests of the Release `parent`. It leaves out
 * those that have moved to another parent or were added again.
 * @param stale the IDs of the objects that the parent has yet to prune
 */
function listRemoved(scope: CommitScope, parent: Release, stale: ReadonlySet<string> | undefined): CommitApplication[] {
  const { convert } = parent.spec.render;
  const tool = convert && !convert.finished ? TOOL_NAMES[convert.tool] : undefined;
  const ids = parent.spec.hub ? scope.changes!.getLog(parent).listRemoved(scope.age!).filter(isChildId) : [];
  return ids.flatMap((id): CommitApplication | [] => {
    const { kind, namespace = "", name } = parseEntryId(id);
    const row = { kind: kind as CommitApplication["kind"], namespace, name, clusters: [] };
    const child = findApplication(scope.view, row);
    if (tool && (child ? !isSet(child) && isObservedApplication(child) : !convert!.switched?.length)) {
      return {
        ...row,
        state: "Observed",
        message: `The commit removes it. Whether its objects are deleted is up to ${tool}`,
      };
    }
    if (!child) {
      const rest = tool ? `. Unless it was switched to Convoy, whether its objects are deleted is up to ${tool}` : "";
      return { ...row, state: "Removed", message: `The commit removes it, and Convoy has deleted the ${kind}${rest}` };
    }
    const hasMoved = getOwner(child)?.release !== keyOf(parent) || scope.view.findSet(child);
    if (hasMoved || (!stale?.has(id) && hasAppliedCommit(scope, parent))) return [];
    const cause = isSet(child) ? undefined : explainRelease(child);
    const message = ["The commit removes it, but it is not uninstalled yet", cause?.message].filter(Boolean).join(". ");
    return { ...row, ...cause, state: "Waiting", message };
  });
}

/** Describes a commit whose Render a later one has replaced. The current comparison says nothing about it. */
function explainReplaced(
  { changes, age }: CommitScope,
  release: Release,
): Pick<CommitApplication, "state" | "message"> | undefined {
  const { branch } = changes!;
  const observed = listLoggedAttempts(release).filter(({ results }) => results[0] === "Observed");
  if (observed.some(({ results, first }) => results[1] === "Rejected" && findNewestAge(branch, first) === age)) {
    return {
      state: "Failed",
      message: "The cluster rejected a manifest of this commit. A later commit has corrected the manifest",
    };
  }
  if (observed.filter((one) => findLastAge(branch, one) <= age!).length < 2) return undefined;
  const tool = TOOL_NAMES[release.spec.convertedFrom!.tool];
  return {
    state: "Observed",
    message: `Deploying the commit was left to ${tool}. A later commit has changed the application again`,
  };
}

/** The commit's result covers only the render, but the report also says that the other tool cannot deploy it. */
function explainRejection(
  scope: CommitScope,
  release: Release,
): Pick<CommitApplication, "state" | "message"> | undefined {
  const { cause } = summarizeRelease(readReleaseState(release));
  if (cause?.reason !== MANIFEST_REJECTED) return undefined;
  const { summary, origin } = summarizeFailure(release, cause);
  const isCause = scope.changes!.branch.findAge(release.status?.rejection?.changedBy?.revision) === scope.age;
  return { state: isCause ? "Failed" : "Observed", message: origin ? `${summary}. ${origin}` : summary };
}

function describeApplication(
  scope: CommitScope,
  application: Application,
  rows: readonly CommitRow[],
): CommitApplication {
  const rank = ({ state }: CommitRow): number => RESULT_ORDER.indexOf(EFFECTS[state].status);
  const row = rows.toSorted((a, b) => rank(a) - rank(b))[0]!;
  const results = new Map(rows.filter(({ relation }) => relation !== "Supplier").map((one) => [one.application, one]));
  const getResult = (one: Application): CommitRow | undefined => isSet(one) ? row : results.get(formatApplication(one));
  // Report `Waiting` instead of `Unchanged` if the commit changes a ConfigMap or Secret that the Release reads, and
  // that change is not applied yet. The Release will roll out once the change is applied.
  const lacksValues = !isSet(application) && row.relation === "Supplier" && EFFECTS[row.state].status === "Pending";
  const clusters = listPlacements(scope, application, getResult).map((place): CommitClusters =>
    lacksValues && place.state === "Unchanged" ? { ...place, state: "Waiting" } : place
  );
  const state = selectState(row, clusters.filter(({ isExempt }) => !isExempt));
  const { namespace = "", name } = application.metadata;
  const kind = isSet(application) ? "ReleaseSet" : "Release";
  const common = { kind, namespace, name, state, clusters, undo: findUndo(application, clusters, scope.now) } as const;
  if (isSet(application) && state === "Waiting" && clusters.every(({ isExempt }) => isExempt)) {
    const { reason, message = "" } = getRolloutCondition(application) ?? {};
    if (reason === "ObserveOnly") return { ...common, state: "Observed", message: shortenCause(message) };
  }
  if ((state === "Deployed" || state === "RollingBack") && clusters.some(({ awaitsRollback }) => awaitsRollback)) {
    return { ...common, ...explainWaitingRollback(scope, application, clusters) };
  }
  if (state === "Deployed" || state === "Unchanged") return { ...common, message: "" };
  if (state === "Observed") {
    const current = explainRejection(scope, application as Release);
    const replaced = row.state === "Unrelated" ? undefined : explainReplaced(scope, application as Release);
    const cause = current?.state === "Failed" ? current : replaced ?? current;
    // The message has the problem, or it is that of a later commit.
    if (cause) return { ...common, ...cause, clusters: clusters.map(({ problem: _, ...place }) => place) };
    const observation = explainHolds(readReleaseState(application as Release)).find(({ hold }) => hold === "Observed");
    const message = shortenCause(row.message) || observation?.message;
    const subject = row.isParent ? "the applications that are not switched" : "it";
    return {
      ...common,
      undo: undefined,
      message: message ?? `It is converted, and ${row.deployedBy} deploys ${subject}`,
    };
  }
  // The application's own state is that of a later commit by now.
  if (row.state === "Superseded" || row.isFinal || (row.isParent && row.state === "Failed")) {
    return { ...common, message: shortenCause(row.message) };
  }
  if (state === "Unknown") return { ...common, message: shortenCause(row.message) };
  if (state === "Reverted") {
    const revert = clusters.find(({ state }) => state === "Reverted")!.laterCommit;
    return { ...common, message: revert ? `It was replaced by ${describeCommit(revert)}` : "" };
  }
  if (row.hold?.reason === NO_DEPLOYER) {
    const release = application as Release;
    const next = lacksDeployer(release)
      ? { command: getSwitchCommands(release).continue, purpose: "continue the switch" }
      : undefined;
    return {
      ...common,
      message: describeDeployer(release),
      next,
      clusters: clusters.map(({ problem: _, ...place }) => place),
    };
  }
  const details = { command: `convoy status ${kind.toLowerCase()}/${name}`, purpose: "show the details" };
  const cause = row.relation === "Supplier" || (row.deployedBy && !row.isParent)
    ? undefined
    : isSet(application)
    ? explainMember(scope, application, clusters) ?? explainSet(scope, application)
    : explainRelease(application);
  const message = cause?.message ?? shortenCause(row.message);
  return { ...common, ...cause, message, next: cause?.next ?? details };
}

/** The result decides, as for a wait. The clusters only say more about a pending or a successful commit. */
function selectState(
  { state, deployedBy }: CommitRow,
  clusters: readonly CommitClusters[],
): CommitApplication["state"] {
  const { status } = EFFECTS[state];
  const has = (...states: Placement[]): boolean => clusters.some((one) => states.includes(one.state));
  if (status === "Failure") return "Failed";
  if (status === "Superseded") return has("Reverted") ? "Reverted" : "Superseded";
  if (deployedBy) return status === "Pending" ? "Waiting" : "Observed";
  if (has("Failed") && (status === "Pending" || state === "RolledBack")) return "Failed";
  // Report `RollingBack` instead of `RolledBack` if some clusters have rolled back while another has yet to start.
  const waits = clusters.some(({ awaitsRollback }) => awaitsRollback);
  if (waits && has("RolledBack") && !has("RollbackFailed")) return "RollingBack";
  const change = (["RollbackFailed", "RollingBack", "RolledBack", "Unknown", "RollingOut"] as const).find((one) =>
    has(one)
  );
  if (change) return change;
  if (waits && has("Deployed")) return "Deployed";
  if (has("Waiting", "Stopped") || status === "Pending") return "Waiting";
  if (has("Reverted") && !has("Deployed")) return "Reverted";
  return has("Deployed") || clusters.length === 0 ? "Deployed" : "Unchanged";
}

type Cause = Pick<CommitApplication, "message" | "step" | "next">;

/** Names the first cluster whose rollback has not started, and says what the rollback is waiting for. */
function explainWaitingRollback(
  scope: CommitScope,
  application: Application,
  clusters: readonly CommitClusters[],
): Cause {
  const { names: [cluster] } = clusters.find(({ awaitsRollback }) => awaitsRollback)!;
  const release = isSet(application)
    ? scope.view.listMembers(application).find(({ spec }) => spec.cluster.name === cluster)!
    : application;
  const state = readReleaseState(release);
  const applied = state.conditions.Applied.current;
  const hold = explainHolds(state).find(({ hold }) => hold === "Paused" || hold === "Frozen");
  const isSetPaused = isSet(application) && application.spec.suspend && !release.spec.pin;
  const { message, next } = isSetPaused
    ? { message: "The ReleaseSet is paused", next: suggestSetCommands(application, scope.now, 0)[0] }
    : { message: hold?.message ?? (applied?.status === "True" ? "" : applied?.message), next: hold?.end };
  return { message: `The rollback of ${cluster} has not started${message ? `: ${shortenCause(message)}` : ""}`, next };
}

/**
 * Returns an explanation from one of the ReleaseSet's Releases. The set's status does not explain these three cases:
 * - A user has rolled back this single Release.
 * - The Release's rollback has failed.
 * - The Release has failed after the set's rollout succeeded.
 */
function explainMember(scope: CommitScope, set: ReleaseSet, clusters: readonly CommitClusters[]): Cause | undefined {
  const hasSucceeded = findCondition(set.status?.conditions, "RolloutSucceeded")?.status === "True";
  for (const { state, names } of clusters) {
    const hasFailed = state === "RollbackFailed" || (state === "Failed" && hasSucceeded);
    if (!hasFailed && state !== "RollingBack" && state !== "RolledBack") continue;
    const member = scope.view.listMembers(set).find((one) =>
      names.includes(one.spec.cluster.name) && (hasFailed || activePin(one, scope.now))
    );
    const cause = member && explainRelease(member);
    if (cause) return { ...cause, message: `Release ${member.metadata.name}: ${cause.message}` };
  }
  return undefined;
}

/** Describes the step that the commit has reached, while the set's own headline can be about an earlier commit. */
function explainSet(scope: CommitScope, set: ReleaseSet): Cause | undefined {
  const own = listSetRevisions(set).filter(({ revision }) =>
    scope.changes!.findRevisionAge(set, revision) <= scope.age!
  );
  if (own.length === 0 && !set.spec.suspend && !hasUnrecordedInputs(set)) return undefined;
  const open = own.filter(({ revision, passedSteps }) => canReachStep(set, revision, passedSteps + 1));
  const reached = Math.max(0, ...open.map(({ passedSteps }) => passedSteps)) + 1;
  const step = readSetHeadline(set, reached).step?.step;
  return { message: formatShortHeadline(set, reached), step, next: suggestSetCommands(set, scope.now, step ?? 0)[0] };
}

function explainRelease(release: Release): Cause | undefined {
  const state = readReleaseState(release);
  const { overall, cause } = summarizeRelease(state);
  // The middle of a request for confirmation has the command that gives it.
  if (cause?.reason === "PruneBlocked") return { message: shortenCommits(cause.message) };
  const hold = overall === "Failing"
    ? undefined
    : explainHolds(state).find(({ hold, end }) => end && hold !== "Mutated");
  return (hold ?? cause) && { message: shortenCause((hold ?? cause)!.message), next: hold?.end };
}

function findUndo(
  application: Application,
  clusters: readonly CommitClusters[],
  now: number,
): CommitApplication["undo"] {
  const last = clusters.findLast(({ state }) => state === "Deployed");
  if (!last || last.laterCommit || last.awaitsRollback) return undefined;
  const { name } = application.metadata;
  const purpose = `return ${formatNames(last.names, 3, last.count)} to the previous version`;
  if (!isSet(application)) return rollbackRender(application.status) && { command: `convoy rollback ${name}`, purpose };
  const { step } = last;
  // After a later revision has failed in the step, a rollback would only undo that one.
  if (
    !step || listSteps(application)[step - 1]?.failedRevision ||
    typeof planRollback(application, step, now) === "string"
  ) return undefined;
  return { command: `convoy rollback releaseset/${name}${formatStepFlags(application, step)}`, purpose, step };
}
