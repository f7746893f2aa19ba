/**
 * Reads the result of a commit for a Release that mirrors an application which Argo CD or Flux deploys. The commit
 * succeeds once Convoy has converted and rendered it, without waiting for that tool. It stays pending, however, while
 * `convoy switch` has stopped the tool and Convoy has not taken over, because nothing deploys the application then.
 * @module
 */
import type { Attempt } from "../../api/history/mod.ts";
import type { Release } from "../../api/mod.ts";
import {
  describeConversionError,
  describeDeployer,
  getToolName,
  NO_DEPLOYER,
  parseAwaitedParent,
  readDeployer,
  readReleaseState,
  summarizeRelease,
  withholdsSpec,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { getSourceObject } from "../../hub/source_use/mod.ts";
import { carryRevisions } from "../../hub/unaffected/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { findLastAge, findNewestAge, listLoggedAttempts } from "../attempts.ts";
import type { CommitScope } from "../scope.ts";
import { formatApplication, getChildId } from "../view.ts";
import { describeLoss, hasChangeBetween } from "./carrier.ts";
import { type CommitResult, EFFECTS, SUCCEEDED } from "./states.ts";

export function readObservedResult(scope: CommitScope, stored: Release): CommitResult {
  const release = carryRevisions(scope.view, stored);
  const result = readRenderResult(scope, release);
  const deployer = readDeployer(release);
  if (deployer.type !== "Neither" || EFFECTS[result.state].status !== "Success" || wasDeployed(scope, release)) {
    return result;
  }
  const message = `${formatApplication(release)}: ${describeDeployer(release)}`;
  // Wait only if `convoy switch` is running, or was interrupted and must be continued or undone. Otherwise `convoy
  // switch --finish` has stopped the Argo CD or Flux object on purpose, and the wait would never end.
  if (!deployer.isSwitching && !deployer.needsAttention) return { state: "Unrelated", message };
  const tool = getToolName(release);
  const description = `Neither ${tool} nor Convoy deploys an application until its switch is completed or undone`;
  return { state: "Waiting", message, hold: { reason: NO_DEPLOYER, description } };
}

/** Whether the commit had reached the cluster before `convoy switch` stopped Argo CD or Flux for this application. */
function wasDeployed(scope: CommitScope, release: Release): boolean {
  const { toolObject, next, history } = release.status!;
  const last = history?.at(-1);
  if (scope.isIn(toolObject!.revision) || (last?.result === "Succeeded" && scope.isIn(last.revision))) return true;
  // Also treat the commit as deployed if the live objects match manifests that include it. Convoy must have rendered
  // those manifests before Argo CD or Flux was stopped, or have deployed them itself. A match with manifests that no
  // tool has deployed proves nothing. For example, if the commit only removes an object, all remaining objects match
  // although nothing has deleted that object.
  const isOld = next !== undefined && scope.isIn(next.revision) &&
    (!next.changedBy || next.time < toolObject!.since ||
      (last?.result === "Succeeded" && last.renderRef === next.renderRef));
  return isOld && summarizeRelease(readReleaseState(release)).flags.includes("Matching");
}

function readRenderResult(scope: CommitScope, release: Release): CommitResult {
  const { age, changes } = scope;
  const title = formatApplication(release);
  if (age !== undefined) {
    if (changes!.branch.commits[age]!.isDropped) return describeLoss(scope, { cause: "Dropped" }, title);
    const attempts = listLoggedAttempts(release).filter((one) => findLastAge(changes!.branch, one) <= age);
    if (attempts[0] && hasBroken(scope, release, attempts[0], attempts[1])) {
      return describeBreak(scope, release, attempts[0]);
    }
    if (attempts.some(({ results }) => results[0] === "Observed")) return SUCCEEDED;
  }
  // No other tool deploys the commit to the switched applications below it.
  const error = describeConversionError(release);
  if (error !== undefined && [...scope.view.releases.list()].some((other) => withholdsSpec(release, other))) {
    return { state: "Failed", message: `${title} cannot pass the revision on: ${error}`, cause: error };
  }
  const { reason = "Progressing", message = "its spec is not reconciled yet" } =
    readReleaseState(release).conditions.Applied.current ?? {};
  const behind = scope.listInputs(release).filter(({ kind, selected }) =>
    kind !== "Generator" && !scope.isIn(selected)
  );
  if (reason === "ObserveOnly" && behind.length === 0) return SUCCEEDED;
  const isMoving = reason === "ObserveOnly"
    ? release.spec.desiredState !== "Retired" && !release.spec.pin &&
      behind.every(({ followed }) => isWorking(followed, "Ready"))
    : (reason === "Progressing" && !getSourceObject(scope.view, release)?.spec.suspend) ||
      isWorking(scope.view.releases.get(parseAwaitedParent(message) ?? ""), "Applied");
  if (isMoving) return { state: "Waiting", message: `${title} has not rendered the revision yet` };
  return { state: "Unrelated", message: `${title} is not rendered: ${error ?? message}` };
}

function isWorking(
  object:
    | { spec: { suspend?: boolean }; status?: Pick<NonNullable<Release["status"]>, "conditions"> | undefined }
    | undefined,
  type: string,
): boolean {
  return object !== undefined && !object.spec.suspend &&
    findCondition(object.status?.conditions, type)?.status !== "False";
}

/**
 * Whether the commit has made a working application fail, or has added a failing one. The other tool may well deploy what
 * Convoy cannot convert, so further commits to that application are not at fault.
 * @param attempt the first one with the commit
 */
function hasBroken(scope: CommitScope, release: Release, attempt: Attempt, next: Attempt | undefined): boolean {
  if (attempt.results[0] !== "Invalid") return false;
  const changes = scope.changes!;
  const { branch } = changes;
  const age = scope.age!;
  // It has recovered without a commit, so the cause was on the cluster.
  if (next && !hasChangeBetween(scope, release, age, findNewestAge(branch, next.first))) return false;
  if (attempt === listLoggedAttempts(release)[0]) {
    const parent = scope.view.releases.get(getOwner(release)?.release ?? "");
    return parent !== undefined && changes.getLog(parent).find(age)?.added.includes(getChildId(release)) === true;
  }
  const first = findNewestAge(branch, attempt.first);
  const isTogether = age === first || branch.listFetch(age).includes(first);
  if (age <= first) return isTogether;
  // Only a Release that reads the branch itself records which of several commits its error names.
  return !hasChangeBetween(scope, release, age, first) || (isTogether && scope.listInputs(release).length === 0);
}

function describeBreak(scope: CommitScope, release: Release, attempt: Attempt): CommitResult {
  const isFinal = attempt !== listLoggedAttempts(release).at(-1);
  const applied = findCondition(release.status!.conditions, "Applied");
  const current = describeConversionError(release) ?? (applied?.status === "False" ? applied.message : undefined);
  const cause = (isFinal ? undefined : current) ??
    release.status!.failedRevisions?.find(({ revision }) => scope.isIn(revision) && !scope.isAfter(revision, attempt))
      ?.message;
  const others = scope.changes!.branch.listFetch(scope.age!).filter((age) => age < scope.age!);
  const company = others.some((age) => scope.changes!.concerns(release, age))
    ? ". It arrived together with other commits, so any of them can be the cause"
    : "";
  const message = `${formatApplication(release)} could not render revision ${scope.revision}`;
  return { state: "Failed", message: `${message}${cause ? `: ${cause}` : ""}${company}`, isFinal, cause };
}
