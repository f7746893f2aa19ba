/** Answers a wait for one application, if its conditions no longer describe the commit. @module */
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { describeStep, formatNamespaceFlag, listActivePins, readReleaseState } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { usesObject } from "../changed.ts";
import type { CommitScope } from "../scope.ts";
import { awaitsParent } from "../stand_in.ts";
import { type Application, formatApplication, isSet } from "../view.ts";
import { findParentFault, hasAppliedCommit } from "./parent_result.ts";
import { readReleaseResult } from "./release_result.ts";
import { followSteps, readMemberRecord } from "./set_record.ts";
import { readNewest } from "./set_result.ts";
import { type CommitResult, EFFECTS, withLaterFailure } from "./states.ts";

/** Requires a recent commit. @param step for a set, the step that the commit must pass */
export function readDirectResult(
  scope: CommitScope,
  application: Application,
  step: number | undefined,
): CommitResult | undefined {
  const { view, changes, age } = scope;
  const set = isSet(application) ? application : view.findSet(application);
  const parent = view.releases.get(getOwner(set ?? application)?.release ?? "");
  if (parent && isSeparating(scope, parent)) {
    return {
      state: "Waiting",
      message: `${
        formatApplication(parent)
      } has yet to record what the commit changes in the applications that it manages`,
    };
  }
  const followed = set && set.spec.strategy.commits !== "Follow" ? set : application;
  const isReplaced = scope.locate(followed).replacedBy !== undefined || changes!.branch.commits[age!]!.isDropped;
  const fault = parent && scope.concerns(followed) &&
    findParentFault(scope, parent, (id) => usesObject(set ?? application, id));
  // A child of a plain directory can roll out a commit that breaks another manifest.
  if (fault && !changes!.getLog(parent).findError(age!)) return fault;
  const lacksCommit = isSet(followed)
    ? changes!.findReadAge(followed) > age!
    : scope.listInputs(followed).some(({ applied }) => !scope.isIn(applied));
  const broken = parent && lacksCommit && awaitsParent(followed, parent) && findParentFault(scope, parent, () => false);
  // The parent Release cannot render the commit, and the child waits for that parent. Report the parent's error,
  // because the child's own condition can be older than the error and so may not mention it.
  if (broken) return { ...broken, state: "Degraded" };
  if (isSet(application)) {
    return isReplaced && application.spec.strategy.commits !== "Follow" ? readSet(scope, application, step) : undefined;
  }
  if (followed !== application) {
    // A step passes without the Releases that the set no longer selects, so its result says nothing about them.
    const isUnmatched = set!.status?.unmatched?.releases.includes(application.metadata.name);
    return isReplaced && !isUnmatched ? readMemberRecord(scope, application, set!) : undefined;
  }
  const comesThroughParent = !set && scope.listInputs(application).length === 0 && parent !== undefined;
  if (comesThroughParent && !isReplaced) return readThroughParent(scope, application, parent);
  return isReplaced ? readReleaseResult(scope, application, false) : undefined;
}

/**
 * Whether `parent` is still working out what each of several new commits changed. `parent` applies other Releases and
 * sets, and records for each commit which of these children it changes. Until that record exists, a child's status may
 * describe an earlier commit.
 */
function isSeparating({ changes, age }: CommitScope, parent: Release): boolean {
  const { reason } = readReleaseState(parent).conditions.Applied.current ?? {};
  return (reason === "Applied" || reason === "Progressing") && changes!.isAwaited(parent, age!) &&
    !changes!.getLog(parent).find(age!) && changes!.isGuessing(changes!.branch.commits[0]!.revision);
}

function readThroughParent(scope: CommitScope, release: Release, parent: Release): CommitResult | undefined {
  if (scope.listInputs(parent).length === 0) return undefined;
  if (!scope.concerns(parent) || hasAppliedCommit(scope, parent)) return readReleaseResult(scope, release, false);
  return findParentFault(scope, parent) ??
    { state: "Waiting", message: `${formatApplication(parent)} has not applied ${scope.revision}` };
}

function readSet(scope: CommitScope, set: ReleaseSet, goal: number | undefined): CommitResult {
  const { carriers, result } = followSteps(scope, set, goal);
  if (EFFECTS[result.state].status !== "Pending") {
    return withLaterFailure(result, readNewest(scope, set), scope.revision!);
  }
  const title = `Revision ${scope.revision} is not promoted`;
  const { name } = set.metadata;
  const pin = listActivePins(set, scope.now).find(({ step }) => step >= carriers.length && step <= (goal ?? Infinity));
  const age = carriers.findLast(({ carriedBy }) => carriedBy !== undefined)?.carriedBy;
  const carriedBy = scope.changes!.branch.commits[age ?? -1]?.revision;
  if (pin) {
    const message = `${title}, because ${describeStep(set, pin.step)} is pinned: run "convoy unpin releaseset/${name}${
      formatNamespaceFlag(set)
    }"`;
    return { state: "Blocked", message, carriedBy };
  }
  if (set.spec.suspend) return { state: "Blocked", message: `${title}: ${result.message}`, carriedBy };
  return { ...result, state: "Waiting", carriedBy };
}
