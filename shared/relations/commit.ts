/** Reads the result of a commit in each application that it concerns. Waits and commit statuses display these rows. @module */
import { type Release, RELEASE_SETS } from "../api/mod.ts";
import {
  findDeployerFault,
  findReleaseStep,
  isObservedApplication,
  mayBeRepaired,
  readDeployer,
  readPlacedName,
  readSelectedProgress,
  TOOL_NAMES,
} from "../api/state/mod.ts";
import { ignoreNotFound, keyOf } from "../kube/client/mod.ts";
import { findCondition } from "../kube/controller/mod.ts";
import { parseEntryId } from "../status/inventory/mod.ts";
import { awaitsOtherDeployer, deploysCommits, judgesCommits } from "./branch_inputs.ts";
import { usesObject } from "./changed.ts";
import { bypassesSteps, describeParents, type Family, hasIgnoredHealth, listFamily, type Relative } from "./family.ts";
import { findCarrier } from "./results/carrier.ts";
import { readObservedResult } from "./results/observed_result.ts";
import { findParentFault, hasAppliedCommit, readParentResult } from "./results/parent_result.ts";
import { findExcuse, readReleaseResult } from "./results/release_result.ts";
import { readMemberResult, readNewest, readSetResult } from "./results/set_result.ts";
import { awaitPods } from "./results/settling.ts";
import { type CommitResult, type CommitRow, type CommitState, EFFECTS, SUCCEEDED } from "./results/states.ts";
import type { CommitScope } from "./scope.ts";
import { selectReaders, SupplyCheck, type SupplyLag } from "./supply/supply_check.ts";
import { findUnappliedChild } from "./unapplied_children.ts";
import {
  checkHealth,
  describeDeletions,
  describeLaterHealth,
  describeUnpruned,
  listMemberWarnings,
} from "./verdicts/warnings.ts";
import { type Application, formatApplication, isChildId, isSet } from "./view.ts";

export interface CommitQuery {
  roots: readonly Application[];
  /** Other parents that can add or change roots. */
  managers?: readonly Release[];
  /** The applications that the commit is known to concern, from the rows of an earlier call. */
  only?: readonly string[] | undefined;
  /** Adds rows for the problems of the other applications. */
  hasWarnings?: boolean;
  /**
   * Omits the possible suppliers. A supplier applies a ConfigMap or Secret from which another Release reads values. A
   * Release or ReleaseSet is a possible supplier if it has not rendered the commit yet, and so might still add that
   * object.
   */
  omitsPossibleSuppliers?: boolean;
  /**
   * Omits an application if it was created after the commit and the commit does not change it. `convoy wait` must not
   * set this option, because it needs the results of those applications.
   */
  omitsLaterApplications?: boolean;
}

const LAG_STATES: Record<SupplyLag["state"], CommitState> = {
  Waiting: "Waiting",
  Verifying: "Held",
  Held: "Held",
  Failed: "Unsupplied",
  Superseded: "Superseded",
  Behind: "Unrelated",
  Unrendered: "Held",
};

/**
 * Returns undefined if a parent in the view has changed meanwhile, which only happens in a cache.
 * @throws StatusError if the view's client may not read the inventory of a parent
 */
export async function readCommit(scope: CommitScope, query: CommitQuery): Promise<CommitRow[] | undefined> {
  const { view } = scope;
  const family = await listFamily(view, query.roots);
  const only = query.only && new Set(query.only);
  const relatives = [...only ?? family.relatives.keys()].filter((title) => family.relatives.has(title));
  const supply = new SupplyCheck(scope);
  const rows: CommitRow[] = only ? [] : await readManagers(scope, supply, query.managers ?? [], family);
  for (const [title, parent] of only ? [] : family.missing) {
    if (scope.concerns(parent)) {
      rows.push({
        application: title,
        relation: "Descendant",
        state: "Waiting",
        message: `${title} does not exist yet`,
      });
    }
  }
  for (const title of relatives) {
    const relative = family.relatives.get(title)!;
    const { relation, parent } = relative;
    const lags = await listLags(scope, supply, relative);
    // The result is read after the suppliers, so that it reflects what they have applied.
    const application = (isSet(relative.application) ? view.sets : view.releases).get(keyOf(relative.application)) ??
      relative.application;
    const isConcerned = only !== undefined || scope.concerns(application);
    const mayOmit = query.omitsLaterApplications && !only && isConcerned && scope.age !== undefined;
    if (mayOmit && scope.changes!.isOnlyStartedAt(application, scope.age!)) continue;
    const add = (result: CommitResult, as = relation): unknown =>
      rows.push({ ...result, application: title, relation: as });
    for (const { state, message } of lags) {
      if (state === "Unrendered" && query.omitsPossibleSuppliers) continue;
      add({ state: state === "Unrendered" && !isConcerned ? "Unrelated" : LAG_STATES[state], message }, "Supplier");
    }
    for (const message of query.hasWarnings ? listProblems(scope, application, isConcerned) : []) {
      add({ state: "Unrelated", message });
    }
    if (!only && !isSet(application) && application.spec.hub && !isExempt(scope, application, relation)) {
      const unapplied = await findUnappliedChild(scope, application);
      if (unapplied) rows.push({ ...unapplied, application: title, relation, isParent: true });
    }
    if (!isConcerned || isExempt(scope, application, relation)) continue;
    if (!only && isUnchangedParent(scope, application)) continue;
    let result = readResult(scope, application, relation, family);
    const awaitsSpec = parent && scope.concerns(parent) && !hasAppliedCommit(scope, parent) &&
      !findExcuse(scope, parent);
    const awaitsValues = lags.some(({ state }) => state === "Waiting" || state === "Verifying");
    // The failure can come from the previous spec or values.
    if ((awaitsSpec || awaitsValues) && EFFECTS[result.state].status === "Failure") {
      result = { ...result, state: "Waiting" };
    }
    if (result.state === "Succeeded" && await hasUncachedSpec(scope, application)) {
      result = { state: "Waiting", message: `${title} has just changed` };
    }
    if (!hasPassedStep(scope, application)) result = awaitPods(scope, application, result);
    const isParent = !isSet(application) && application.spec.hub !== undefined;
    const tool = isSet(application) ? undefined : findDeployingTool(application);
    const placedName = readPlacedName(application);
    rows.push({
      ...result,
      ...tool && { deployedBy: TOOL_NAMES[tool] },
      ...tool && readDeployer(application as Release).type === "Unknown" && { isDeployerUnknown: true },
      ...placedName && { title: placedName },
      application: title,
      relation,
      isParent,
      isReplaced: scope.locate(application).replacedBy !== undefined,
      ...!isSet(application) && application.status?.heldBy && { keepsObjects: true },
    });
  }
  if (describeParents(view) !== family.parents) return undefined;
  return [...rows, ...listRemoved(scope, family, only)];
}

/**
 * Whether the commit has passed this Release's ReleaseSet step, although the Release is still checking that its new
 * Pods stay up. A step with a short `soak` period can end before that check does. The caller then need not wait for the
 * Pods.
 */
function hasPassedStep(scope: CommitScope, application: Application): boolean {
  if (isSet(application) || scope.age === undefined || !application.status?.history?.some((row) => row.isSettling)) {
    return false;
  }
  const set = scope.view.findSet(application);
  if (!set || bypassesSteps(application, set) || !scope.concerns(set)) return false;
  const step = findReleaseStep(set, application);
  return step !== undefined && findCarrier(scope, set, step).result === "Succeeded";
}

/** A following root counts as its tool's until the finish. */
function findDeployingTool(release: Release): keyof typeof TOOL_NAMES | undefined {
  const { convertedFrom, render: { convert } } = release.spec;
  if (isObservedApplication(release)) return convertedFrom!.tool;
  return convert?.finished ? undefined : convert?.tool;
}

function readResult(
  scope: CommitScope,
  application: Application,
  relation: Relative["relation"],
  { stale }: Family,
): CommitResult {
  if (isSet(application)) return readSetResult(scope, application);
  if (awaitsOtherDeployer(application)) return readObservedResult(scope, application);
  const isBelow = relation === "Descendant";
  if (application.spec.hub) {
    const result = readParentResult(scope, application, stale.get(keyOf(application)) ?? new Set(), isBelow);
    // A parent reports the failure of a child until it has seen the repair.
    return result.state === "Failed" && mayBeRepaired(application, scope.repository) &&
        !scope.locate(application).replacedBy
      ? { ...result, state: "Degraded" }
      : result;
  }
  const set = scope.view.findSet(application);
  const results: CommitResult[] = [];
  if (set && !isBelow && scope.concerns(set)) results.push(readMemberResult(scope, application, set));
  if (!set || bypassesSteps(application, set) || results.length === 0) {
    results.push(readReleaseResult(scope, application, isBelow));
  }
  return results.find(({ state }) => state !== "Succeeded") ?? SUCCEEDED;
}

/** A parent's directory can also have files that do not reach its Render, such as those of another environment. */
function isUnchangedParent({ changes, age }: CommitScope, application: Application): boolean {
  return age !== undefined && !isSet(application) && application.spec.hub !== undefined &&
    changes!.getLog(application).isUnchanged(age) && changes!.listObjects(application, age) !== undefined;
}

/** A child whose health is ignored counts only if it reads the commit itself. */
export function isExempt(scope: CommitScope, application: Application, relation: Relative["relation"]): boolean {
  if (relation === "Root") return false;
  if (isSet(application)) return hasIgnoredHealth(application);
  return !judgesCommits(application) || (hasIgnoredHealth(application) && scope.listInputs(application).length === 0);
}

/** Sets have another cache than their parents. One that reads the branch shows by itself that it has its new spec. */
async function hasUncachedSpec(scope: CommitScope, application: Application): Promise<boolean> {
  if (!isSet(application) || scope.age === undefined || scope.listSources(application).length > 0) return false;
  const live = await ignoreNotFound(scope.view.client.get(RELEASE_SETS, application.metadata));
  return live?.metadata.generation !== application.metadata.generation;
}

async function readManagers(
  scope: CommitScope,
  supply: SupplyCheck,
  managers: readonly Release[],
  { relatives }: Family,
): Promise<CommitRow[]> {
  const rows: CommitRow[] = [];
  for (const parent of managers.filter((one) => !relatives.has(formatApplication(one)) && deploysCommits(one))) {
    if (scope.listInputs(parent).length === 0) continue;
    const row = { application: formatApplication(parent), relation: "Manager", message: "", isParent: true } as const;
    if (await findUnappliedChild(scope, parent)) rows.push({ ...row, state: "Waiting" });
    if (!scope.concerns(parent)) continue;
    const isUsed = (id: string): boolean => relatives.values().some(({ application }) => usesObject(application, id));
    const fault = findParentFault(scope, parent, isUsed);
    if (!hasAppliedCommit(scope, parent) && await supply.mayChangeChildren(parent)) {
      rows.push({ ...row, state: "Waiting" });
    } else if (fault) rows.push({ ...row, state: "Failed" });
  }
  return rows;
}

async function listLags(
  scope: CommitScope,
  supply: SupplyCheck,
  { application, relation }: Relative,
): Promise<SupplyLag[]> {
  const { view } = scope;
  if (relation !== "Root" && hasIgnoredHealth(application)) return [];
  const readers = isSet(application)
    ? selectReaders(view.listMembers(application), application)
    : selectReaders([application], view.findSet(application));
  const lags: SupplyLag[] = [];
  for (const reader of readers.filter(deploysCommits)) {
    lags.push(...await supply.listLags(reader, !scope.concerns(application)));
  }
  return lags;
}

function listProblems(scope: CommitScope, application: Application, isConcerned: boolean): string[] {
  const title = formatApplication(application);
  const unchanged = `${title} is failing, but the commit does not change it`;
  if (isSet(application)) {
    if (isConcerned) {
      return [...listMemberWarnings(scope.view.listMembers(application)), ...describeDeletions(application)];
    }
    const { state, message } = readNewest(scope, application);
    return state === "Held" ? [message] : state === "Degraded" ? [unchanged] : [];
  }
  const { spec, status } = application;
  const applied = findCondition(status?.conditions, "Applied");
  if (spec.desiredState === "Retired") {
    return applied?.reason === "Deleting" ? [`${title} still waits: ${applied.message}`] : [];
  }
  if (isConcerned) {
    const isReplaced = scope.locate(application).replacedBy !== undefined && !awaitsOtherDeployer(application);
    const problems = [...describeUnpruned(application), ...isReplaced ? describeLaterHealth(application) : []];
    return problems.map((text) => `${title}: ${text}`);
  }
  const fault = findDeployerFault(application);
  if (fault) return [`${title}: ${fault.message}`];
  const isFailing = applied?.status === "False" ||
    (!spec.hub && (readSelectedProgress(application).state === "Failed" || checkHealth(application)?.failsIfLasting));
  return [findExcuse(scope, application)?.message || (isFailing ? unchanged : [])].flat();
}

/** An application that was removed after the commit has left only the range of commits that had succeeded in it. */
function listRemoved(scope: CommitScope, { relatives }: Family, only: ReadonlySet<string> | undefined): CommitRow[] {
  const toRow = (application: string, cause: string): CommitRow => ({
    application,
    relation: "Descendant",
    state: "Superseded",
    message: `Revision ${scope.revision} was superseded by ${cause}`,
    summary: "Its application was removed",
  });
  if (only) {
    return [...only].filter((title) => !relatives.has(title)).map((title) => toRow(title, `the removal of ${title}`));
  }
  const { changes, age } = scope;
  if (age === undefined) return [];
  const { branch } = changes!;
  const rows: CommitRow[] = [];
  for (const parent of scope.view.listParents().filter((one) => relatives.has(formatApplication(one)))) {
    const log = changes!.getLog(parent);
    for (const { object, path, failedAt, succeededAt, age: removal } of log.listRemovedAfter(age)) {
      const { kind, namespace, name } = parseEntryId(object);
      const title = `${kind} ${namespace}/${name}`;
      if (!isChildId(object) || relatives.has(title) || log.isAddedAfter(object, age)) continue;
      const wasChanged = changes!.listObjects(parent, age)?.includes(object) || (path && branch.touches(age, [path]));
      if (!wasChanged || log.listRemoved(age).includes(object) || (scope.isIn(succeededAt) && !scope.isIn(failedAt))) {
        continue;
      }
      rows.push(
        toRow(title, `${branch.commits[removal]!.revision}; ${formatApplication(parent)} has removed ${title}`),
      );
    }
  }
  return rows;
}
