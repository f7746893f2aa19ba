/** Reads the result of a commit in a parent. Many teams change a parent, so only the commit's own objects count. @module */
import { parseEntryId } from "../../status/inventory/mod.ts";
import { GROUP, type Release, SYNC_REQUESTED_AT } from "../../api/mod.ts";
import { readReleaseState } from "../../api/state/mod.ts";
import { carryRevisions } from "../../hub/unaffected/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { CommitScope } from "../scope.ts";
import { describeUnpruned as listUnpruned } from "../verdicts/warnings.ts";
import { formatApplication, isChildId } from "../view.ts";
import { findCarrier } from "./carrier.ts";
import { findExcuse, readCarrier, readReleaseResult } from "./release_result.ts";
import { type CommitResult, SUCCEEDED } from "./states.ts";

/** @param stale the IDs of the objects that the parent has yet to prune */
export function readParentResult(
  scope: CommitScope,
  parent: Release,
  stale: ReadonlySet<string>,
  excusesHolds: boolean,
): CommitResult {
  const fault = findParentFault(scope, parent);
  if (fault) return fault;
  const own = scope.age === undefined ? undefined : scope.changes!.listObjects(parent, scope.age);
  if (!own) return readReleaseResult(scope, parent, excusesHolds);
  const carrier = findCarrier(scope, parent);
  const recorded = readCarrier(scope, parent, carrier);
  if (carrier.result === "Lost") return recorded!;
  if (!hasAppliedCommit(scope, parent)) return describeUnapplied(scope, parent, own, excusesHolds);
  const unpruned = describeUnpruned(scope, parent, stale);
  if (unpruned) return unpruned;
  // A child has a result of its own.
  if (own.every((id) => isChildId(id) || needsNoHealth(id, own))) return SUCCEEDED;
  if (recorded) return recorded;
  // A rollout in which another commit's object was refused has no result for this one.
  if (parent.status!.unapplied) return describeWait(parent);
  const progress = findCondition(parent.status!.conditions, "RolloutSucceeded")?.message;
  return { state: "RollingOut", message: `${formatApplication(parent)}: ${progress}`, isDeployed: true };
}

/**
 * Returns the failure of a commit that the parent could not render, or whose manifest it could not apply.
 * @param isRelevant selects the manifests that count
 */
export function findParentFault(
  { changes, age }: CommitScope,
  parent: Release,
  isRelevant: (id: string) => boolean = () => true,
): CommitResult | undefined {
  if (age === undefined || !changes!.concerns(parent, age)) return undefined;
  const log = changes!.getLog(parent);
  const error = log.findError(age);
  // A sync tries the manifest again.
  const refusal = isSyncing(parent) ? undefined : log.findRefusal(age);
  const cause = error ? `RenderFailed: ${error}` : refusal?.objects.some(isRelevant) && refusal.message;
  if (typeof cause !== "string") return undefined;
  const company = log.find(age)?.isTogether
    ? ". It arrived together with other commits, so any of them can be the cause"
    : "";
  return { state: "Failed", message: `Release "${parent.metadata.name}" was not applied: ${cause}${company}`, cause };
}

/** Whether the parent has applied the commit or a later one, and has recorded its changes, so that its children have their specs. */
export function hasAppliedCommit(scope: CommitScope, stored: Release): boolean {
  const { view, changes, age } = scope;
  if (age !== undefined && changes!.isAwaited(stored, age)) return false;
  const parent = carryRevisions(view, stored);
  const { status, reason } = readReleaseState(parent).conditions.Applied.current ?? {};
  const own = age === undefined ? undefined : changes!.listObjects(stored, age);
  const { history, waves, unapplied } = parent.status ?? {};
  const count = waves?.reduce((sum, { objects, applied }) => sum + objects - applied, 0);
  if (own && unapplied && unapplied.length === count && scope.isIn(history?.at(-1)?.revision)) {
    if (!unapplied.some(({ object }) => own.includes(object))) return true;
  }
  const isComplete = own !== undefined || status === "True" || reason === "PruneBlocked" ||
    scope.locate(stored).replacedBy !== undefined;
  return isComplete && scope.listInputs(parent).every(({ applied }) => scope.isIn(applied));
}

function describeUnapplied(
  scope: CommitScope,
  parent: Release,
  own: readonly string[],
  excusesHolds: boolean,
): CommitResult {
  const { pin, remediation, unapplied } = parent.status ?? {};
  const { reason } = readReleaseState(parent).conditions.Applied.current ?? {};
  const isUnconfirmed = unapplied
    ? unapplied.some((one) => one.reason === "Unconfirmed" && own.includes(one.object)) ||
      (reason === "PruneBlocked" && scope.changes!.getLog(parent).listRemoved(scope.age!).length > 0)
    : reason === "PruneBlocked" && own.length > 0;
  if (isUnconfirmed) return describeBlock(parent);
  const isOwnTurn = own.length > 0 && !scope.locate(parent).replacedBy && !unapplied;
  if (isOwnTurn || pin || remediation?.rollback || (excusesHolds && findExcuse(scope, parent))) {
    return readReleaseResult(scope, parent, excusesHolds);
  }
  return parent.spec.suspend ? describeBlock(parent) : describeWait(parent);
}

/** Returns undefined unless an object that the commit has removed still holds it. */
function describeUnpruned(scope: CommitScope, parent: Release, stale: ReadonlySet<string>): CommitResult | undefined {
  const kept = scope.changes!.getLog(parent).listRemoved(scope.age!).filter((id) => stale.has(id));
  if (kept.length === 0) return undefined;
  if (readReleaseState(parent).conditions.Applied.current?.reason === "PruneBlocked") return describeBlock(parent);
  const [unpruned] = listUnpruned(parent);
  if (!unpruned || (parent.status!.isPruning && kept.some(isChildId))) {
    return { ...describeWait(parent), state: "RollingOut" };
  }
  // Use the same text as `describeUnpruned` in verdicts/warnings.ts, so that `convoy wait` prints it only once.
  const message = `${formatApplication(parent)}: ${unpruned}`;
  return kept.some(isChildId) ? { ...describeWait(parent), state: "Held", message } : undefined;
}

export function describeWait(parent: Release): CommitResult {
  const { reason = "Progressing", message = "" } = readReleaseState(parent).conditions.Applied.current ?? {};
  const isMoving = ["Applied", "Progressing"].includes(reason);
  const end = reason === "PruneBlocked" ? ", until a user confirms the deletion" : "";
  const description = `Release ${parent.metadata.name} waits: ${reason}${end}`;
  const hold = isMoving ? undefined : { reason, description };
  return { state: "Waiting", message: `${formatApplication(parent)}: ${reason}: ${message}`, hold };
}

/** Describes a wait that only a user can end. */
export function describeBlock(parent: Release): CommitResult {
  const wait = describeWait(parent);
  if (isSyncing(parent)) {
    return { ...wait, message: `${formatApplication(parent)}: the requested sync has not finished` };
  }
  const { reason, message } = readReleaseState(parent).conditions.Applied.current ?? {};
  return {
    ...wait,
    state: "Blocked",
    message: `Release "${parent.metadata.name}" was not applied: ${reason}: ${message}`,
  };
}

function isSyncing({ metadata, status }: Release): boolean {
  return (metadata.annotations?.[SYNC_REQUESTED_AT] ?? status?.handledSyncRequest) !== status?.handledSyncRequest;
}

/** Data has no health, and a child of the same commit shows whether its source works. */
function needsNoHealth(id: string, own: readonly string[]): boolean {
  const { group, kind } = parseEntryId(id);
  if (group === "") return kind === "ConfigMap" || kind === "Secret";
  return group === GROUP && kind.endsWith("Repository") && own.some(isChildId);
}
