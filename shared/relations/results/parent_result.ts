/** Reads the result of a commit in a parent. Many teams change a parent, so only the commit's own objects count. @module */
import { type HistoryEntry, isFailedResult } from "../../api/history/mod.ts";
import { GROUP, type Release, SYNC_REQUESTED_AT } from "../../api/mod.ts";
import { readReleaseState } from "../../api/state/mod.ts";
import { carryRevisions } from "../../hub/unaffected/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { ChangedObject, Changes } from "../changed.ts";
import type { CommitScope } from "../scope.ts";
import { formatApplication, isChildId } from "../view.ts";
import { describeMissingSuccess, findExcuse, readReleaseResult } from "./release_result.ts";
import { type CommitResult, SUCCEEDED } from "./states.ts";

/** Whether the parent has applied the commit or a later one, so that its children have their specs. */
export function hasAppliedCommit(scope: CommitScope, stored: Release): boolean {
  const parent = carryRevisions(scope.view, stored);
  const { status, reason } = readReleaseState(parent).conditions.Applied.current ?? {};
  const own = scope.age === undefined ? undefined : scope.changes!.listObjects(stored, scope.age);
  const { history, waves } = parent.status ?? {};
  const { revision } = history?.at(-1) ?? {};
  const rejected = parent.status?.unapplied?.map(({ object }) => object) ?? history?.at(-1)?.rejected;
  const unapplied = waves?.reduce((sum, { objects, applied }) => sum + objects - applied, 0);
  if (own && rejected && rejected.length === unapplied && scope.isIn(revision)) {
    if (!own.some(({ object }) => rejected.includes(object))) return true;
  }
  const isComplete = own !== undefined || status === "True" || reason === "PruneBlocked";
  return isComplete && scope.listInputs(parent).every(({ applied }) => scope.isIn(applied));
}

/** @param stale the IDs of the objects that the parent has yet to prune */
export function readParentResult(
  scope: CommitScope,
  parent: Release,
  stale: ReadonlySet<string>,
  excusesHolds: boolean,
): CommitResult {
  const { changes, age } = scope;
  const own = age === undefined ? undefined : changes!.listObjects(parent, age);
  const readWhole = (): CommitResult => readReleaseResult(scope, parent, excusesHolds);
  if (!own) return readWhole();
  const title = formatApplication(parent);
  const { name, annotations } = parent.metadata;
  const { history = [], pin, remediation, handledSyncRequest } = parent.status ?? {};
  const { reason = "Progressing", message = "" } = readReleaseState(parent).conditions.Applied.current ?? {};
  const cause = `${title}: ${reason}: ${message}`;
  const isMoving = ["Applied", "Progressing"].includes(reason);
  const hold = isMoving ? undefined : { reason, description: `Release ${name} waits: ${reason}` };
  const isSyncing = (annotations?.[SYNC_REQUESTED_AT] ?? handledSyncRequest) !== handledSyncRequest;
  const unconfirmed: CommitResult = isSyncing
    ? { state: "Waiting", message: `${title}: the requested sync has not finished`, hold }
    : { state: "Blocked", message: `Release "${name}" was not applied: ${reason}: ${message}`, hold };
  const error = changes!.findOwnError(parent, age!);
  if (error) return { state: "Failed", message: `Release "${name}" was not applied: RenderFailed: ${error}` };
  const rejection = isSyncing ? undefined : findRejection(history, own);
  if (rejection) {
    const text = rejection === history.at(-1) && !isMoving && reason !== "RenderFailed"
      ? `${reason}: ${message}`
      : rejection.message;
    return { state: "Failed", message: `Release "${name}" was not applied: ${text}` };
  }
  if (!hasAppliedCommit(scope, parent)) {
    if (reason === "PruneBlocked" && own.length > 0) return unconfirmed;
    const isOwnTurn = own.length > 0 && !scope.locate(parent).replacedBy && !history.at(-1)?.rejected;
    if (isOwnTurn || pin || remediation?.rollback || (excusesHolds && findExcuse(scope, parent))) return readWhole();
    if (parent.spec.suspend) return unconfirmed;
    return { state: "Waiting", message: cause, hold };
  }
  if (own.some(({ object, removed }) => removed && stale.has(object))) {
    if (reason === "PruneBlocked") return unconfirmed;
    if (!parent.status!.unpruned) return { state: "RollingOut", message: cause, hold };
    const keepsChild = own.some(({ object }) => stale.has(object) && isChildId(object));
    if (keepsChild) return { state: "Held", message: `${title} has not pruned: ${parent.status!.unpruned}`, hold };
  }
  const index = history.findLastIndex((entry) => entry.changes?.some((change) => own.includes(change)));
  // A rollout in which another commit's object was rejected has no result for this one.
  const rollout = history[index] && (history.slice(index).find(({ rejected }) => !rejected) ?? history.at(-1));
  const supersede = (by: string | undefined): CommitResult => ({
    state: "Superseded",
    message: `Revision ${scope.revision} was superseded by ${by}; ${describeMissingSuccess(parent, { rollout })}`,
  });
  if (!rollout) {
    const overwriting = findOverwriting(changes!, parent, age!);
    return overwriting ? supersede(overwriting) : SUCCEEDED;
  }
  // A child has a result of its own, even after a later change.
  const others = new Set(own.map(({ object }) => object).filter((id) => !isChildId(id)));
  const later = history.slice(index + 1).find((entry) => entry.changes?.some(({ object }) => others.has(object)));
  if (later) return supersede(later.revision);
  const isPartial = (entry: HistoryEntry): boolean =>
    entry.rejected !== undefined || (entry === history.at(-1) && parent.status!.unapplied !== undefined);
  if (
    (isPartial(history[index]!) || isPartial(history.at(-1)!)) && others.values().every((id) => needsNoHealth(id, own))
  ) return SUCCEEDED;
  if (isPartial(rollout)) return { state: "Waiting", message: cause, hold };
  const isAlone = rollout === history.at(-1) && rollout.changes?.every((change) => own.includes(change));
  if ((others.size === 0 && !isAlone) || rollout.result === "Succeeded") return SUCCEEDED;
  if (rollout.result === "Superseded") return supersede(history[history.indexOf(rollout) + 1]?.revision);
  if (isFailedResult(rollout.result)) {
    return { state: "Failed", message: `Rollout of release "${name}" failed: ${rollout.result}: ${rollout.message}` };
  }
  const progress = findCondition(parent.status!.conditions, "RolloutSucceeded")?.message;
  return { state: "RollingOut", message: `${title}: ${progress}`, isDeployed: true };
}

/** Returns the last finished rollout of a manifest as the commit has left it, if that manifest was rejected. */
function findRejection(history: readonly HistoryEntry[], own: readonly ChangedObject[]): HistoryEntry | undefined {
  for (const change of own) {
    const since = history.slice(history.findIndex(({ changes }) => changes?.includes(change)));
    // A retry repeats the changes of the rollout before it.
    const end = since.findIndex(({ changes }) =>
      changes?.some((one) => one.object === change.object && !own.includes(one)) ?? true
    );
    const last = since.slice(0, end < 0 ? undefined : end).findLast(({ result }) =>
      result === "Succeeded" || isFailedResult(result)
    );
    if (last?.rejected?.includes(change.object)) return last;
  }
  return undefined;
}

/** Data has no health, and a child of the same commit shows whether its source works. */
function needsNoHealth(id: string, own: readonly ChangedObject[]): boolean {
  const [group, kind = ""] = id.split("|");
  if (group === "") return kind === "ConfigMap" || kind === "Secret";
  return group === GROUP && kind.endsWith("Repository") && own.some(({ object }) => isChildId(object));
}

/** Returns a later commit of the same fetch that changes one of the same files, so that the parent has never rendered those. */
function findOverwriting(changes: Changes, parent: Release, age: number): string | undefined {
  const { branch } = changes;
  const paths = branch.listChanged(age, changes.listPaths(parent));
  const later = branch.listFetch(age).findLast((one) => one < age && branch.touches(one, paths));
  return branch.commits[later ?? -1]?.revision;
}
