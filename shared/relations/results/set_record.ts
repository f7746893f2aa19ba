/** Follows a commit through the steps of a ReleaseSet, in each of which another revision can have carried it. @module */
import { type Attempt, findRevisionAttempt, getAttemptRevision, getAttemptSequence } from "../../api/history/mod.ts";
import { type Release, type ReleaseSet, SET_NEXT } from "../../api/mod.ts";
import {
  canReachStep,
  describeSetWait,
  describeStep,
  DesignedWaits,
  findRecord,
  findReleaseStep,
  findStepFailure,
  getFinalStep,
  getRolloutCondition,
  hasCurrentSteps,
  hasRolledOut,
  isAtRest,
  isReachedBySet,
  listActivePins,
  listSteps,
  MAX_PASSES,
  parseStepRevision,
  readReleaseState,
  readSetHeadline,
  SET_HOLDS,
} from "../../api/state/mod.ts";
import { findNewestAge, listLoggedAttempts } from "../attempts.ts";
import { listNamedPaths } from "../changed.ts";
import type { CommitScope } from "../scope.ts";
import { describeStepWait } from "../verdicts/set_progress.ts";
import { formatApplication } from "../view.ts";
import { type Carrier, describeCompany, describeLoss, findCarrier, findChangeAge, toSuccess } from "./carrier.ts";
import { describeHold, readCarrier, readRemoval } from "./release_result.ts";
import type { CommitResult } from "./states.ts";

const UNSTARTED: Carrier = { result: "Pending", passedOver: [] };

/** How far a commit has come in a set. */
export interface SetPassage {
  /** The carrier in each step up to the goal, or up to the first step in which the commit has not succeeded. */
  carriers: Carrier[];
  result: CommitResult;
}

/**
 * Returns the recorded result, or undefined if the set's conditions describe the commit, as the last one that has changed it.
 * @param goal by default the commit must reach the whole set
 */
export function readSetRecord(scope: CommitScope, set: ReleaseSet, goal: number | undefined): CommitResult | undefined {
  if (scope.age === undefined || set.spec.strategy.commits === "Follow") return undefined;
  const { carriers, result } = followSteps(scope, set, goal);
  if (scope.locate(set).replacedBy || ["Superseded", "RolledBack"].includes(result.state)) return result;
  // A rollback or a pause is the usual response to a bad commit, so it does not excuse a set that has tried the commit.
  const { attempt, result: last } = carriers.at(-1)!;
  const isHeld = set.spec.suspend || listActivePins(set, scope.now).some(({ step }) => step === carriers.length);
  if (last === "Failed" && (isHeld || set.spec.pins?.length)) return result;
  return isHeld && attempt && last === "Pending" ? { ...result, state: "Waiting" } : undefined;
}

const passages = new WeakMap<CommitScope, Map<string, SetPassage>>();

/** The result is cached, because each Release of the set asks for it. */
export function followSteps(scope: CommitScope, set: ReleaseSet, goal: number | undefined): SetPassage {
  return passages.getOrInsertComputed(scope, () => new Map())
    .getOrInsertComputed(`${formatApplication(set)} ${goal}`, () => readPassage(scope, set, goal));
}

function readPassage(scope: CommitScope, set: ReleaseSet, goal: number | undefined): SetPassage {
  const title = formatApplication(set);
  const carriers: Carrier[] = [];
  for (let step = 1; step <= Math.min(goal ?? Infinity, getFinalStep(set)); step++) {
    const carrier = findCarrier(scope, set, step);
    const failure = findMemberFailure(scope, set, step, carrier, goal === undefined);
    carriers.push(failure ? { ...carrier, result: "Failed" } : carrier);
    if (failure) return { carriers, result: failure };
    if (carrier.result === "Lost") return { carriers, result: describeLoss(scope, carrier.loss!, title) };
    if (carrier.result === "Pending") return { carriers, result: describePending(scope, set, step, carrier) };
    if (carrier.result !== "Succeeded") return { carriers, result: describeFailure(scope, set, step, carrier) };
  }
  // The implicit final step often has no clusters.
  const last = carriers.findLast((_, index) => listSteps(set)[index]?.ownClusters !== 0) ?? carriers.at(-1)!;
  return { carriers, result: { ...toSuccess(scope, last), ...findRemoval(scope, set, carriers) } };
}

/**
 * Looks for a cluster that deployed the commit and was then rolled back, and returns the commit's result there.
 * `carriers` lists the steps that the commit has completed. Only their clusters are checked.
 */
function findRemoval(scope: CommitScope, set: ReleaseSet, carriers: readonly Carrier[]): CommitResult | undefined {
  const removals = scope.view.listMembers(set).flatMap((member) => {
    const step = findReleaseStep(set, member) ?? getFinalStep(set);
    const passed = carriers[step - 1];
    if (!passed || set.status!.unmatched?.releases.includes(member.metadata.name)) return [];
    const place = `${describeStep(set, step)} of ${formatApplication(set)}, on cluster ${member.spec.cluster.name}`;
    const removal = readRemoval(scope, member, place);
    const own = removal && findMemberCarrier(scope, member, set, passed);
    return own?.attempt && own.result === "Succeeded" ? [removal!] : [];
  });
  return removals.find(({ state }) => state === "RolledBack") ?? removals[0];
}

/** A step can move on while the Pods of a revision crash, or pass although a cluster has failed. Only its Releases record that. */
function findMemberFailure(
  scope: CommitScope,
  set: ReleaseSet,
  step: number,
  carrier: Carrier,
  isWhole: boolean,
): CommitResult | undefined {
  if (!carrier.passedOver.some(({ results }) => results[step - 1] === "Replaced")) return undefined;
  for (const member of scope.view.listMembers(set)) {
    if (findReleaseStep(set, member) !== step && !(isWhole && step === getFinalStep(set))) continue;
    const own = findCarrier(scope, member);
    const isOfThose = own.attempt && carrier.passedOver.some((one) => isSameCommit(scope, one, own.attempt!));
    if (isOfThose && (own.result === "Failed" || own.result === "Invalid")) return readCarrier(scope, member, own);
  }
  return undefined;
}

function isSameCommit({ changes }: CommitScope, a: Attempt, b: Attempt): boolean {
  return findNewestAge(changes!.branch, a.first) === findNewestAge(changes!.branch, b.first);
}

function describeFailure(scope: CommitScope, set: ReleaseSet, step: number, carrier: Carrier): CommitResult {
  const id = getAttemptRevision(carrier.attempt!);
  const entry = set.status!.history?.findLast((one) =>
    one.step === step && one.revision === id && one.result === "Failed"
  );
  const cause = findStepFailure(set, id, step)?.message ?? entry?.message;
  const subject = `Revision ${scope.revision} failed in ${describeStep(set, step)} of ${formatApplication(set)}`;
  const { revision, failedRevision } = listSteps(set)[step - 1] ?? {};
  // Only a Release records which of the commits could not be rendered.
  const unrendered = scope.view.listMembers(set).find((member) =>
    findReleaseStep(set, member) === step &&
    listLoggedAttempts(member).some(({ results }) => results[0] === "Invalid") &&
    findCarrier(scope, member).result === "Invalid"
  );
  const company = describeCompany(scope, unrendered ?? set, unrendered ? findCarrier(scope, unrendered) : carrier);
  return {
    state: "Failed",
    message: [subject, cause].filter(Boolean).join(": ") + company,
    isFinal: id !== revision && id !== failedRevision,
  };
}

/** The set's own condition can be about a later commit in an earlier step. */
function describePending(scope: CommitScope, set: ReleaseSet, step: number, { attempt }: Carrier): CommitResult {
  const { state = "Pending", reason = "" } = listSteps(set)[step - 1] ?? {};
  const needsApproval = state === "Pending" && step > 1 && set.spec.strategy.steps?.[step - 1]?.approval === "Required";
  const isGated = SET_HOLDS.includes(reason) || needsApproval;
  const gate = needsApproval ? "WaitingForApproval" : reason;
  const description = `ReleaseSet ${set.metadata.name} waits at ${describeStep(set, step)}: ${gate}`;
  const hold = isGated ? { reason: gate, description } : describeSetHold(set);
  const cause = state === "Pending" || state === "Done" || set.spec.suspend
    ? describeSetWait(set)
    : describeStepWait(set, step);
  const isUndone = attempt && !canReachStep(set, getAttemptRevision(attempt), step) && state === "Pinned";
  const isHeld = (isGated || isAtRest(scope.findWait(set))) && !isUndone;
  const verb = isHeld ? " still waits" : ` has not passed it in ${describeStep(set, step)}`;
  return { state: isHeld ? "Held" : "RollingOut", message: `${formatApplication(set)}${verb}: ${cause}`, hold };
}

/**
 * Returns the carrier on one cluster of a set. A Release that a revision leaves as it is has the result of its step.
 * @param passed the carrier in its step
 */
export function findMemberCarrier(scope: CommitScope, member: Release, set: ReleaseSet, passed: Carrier): Carrier {
  const own = findCarrier(scope, member);
  if (passed.result !== "Succeeded") return own;
  const [first, limit] = [own.attempt, passed.attempt].map((one) =>
    one && findNewestAge(scope.changes!.branch, one.first)
  );
  if (first !== undefined && first >= limit!) return own;
  // Decide whether the set's revision left this Release unchanged. The set's status is not enough, because it has one
  // record for all Releases on a cluster, and a revision can complete its step before the set reads this Release's
  // files. So also check whether the commit changed those files.
  const age = findChangeAge(scope, set);
  const isTouched = touchesFiles(scope, member, age);
  // Detect a commit that restores the Release's files. Suppose that two commits have changed the files since the set's
  // revision: an earlier one and this one. If the set has created no new revision for them, this commit must have
  // undone the earlier change.
  const isRestored = isTouched && age < limit! && hasCurrentSteps(set) &&
    scope.changes!.branch.commits.keys().take(limit!).drop(age + 1).some((one) => touchesFiles(scope, member, one));
  const isLeft = (!isTouched && hasPassed(set, member, passed.attempt!)) ||
    (!own.attempt && findStepAge(scope, member, set) <= (isTouched && !isRestored ? age : limit!));
  return isLeft ? { ...passed, attempt: undefined } : own;
}

export function touchesFiles({ changes }: CommitScope, { spec, status }: Release, age: number): boolean {
  return spec.source.git !== undefined &&
    changes!.branch.touches(age, status?.source?.reads?.paths ?? listNamedPaths(spec));
}

/**
 * Whether the set's revision in `attempt` has completed its step on the Release's cluster. For each cluster, the set
 * keeps at most `MAX_PASSES` records of completed revisions. Once that list is full, all older revisions count as
 * completed.
 */
function hasPassed(set: ReleaseSet, member: Release, attempt: Attempt): boolean {
  const { passed = [] } = findRecord(set, member.spec.cluster.name) ?? {};
  const sequence = getAttemptSequence(attempt);
  return passed.some(({ first, last }) => first <= sequence && sequence <= last) ||
    (passed.length >= MAX_PASSES && sequence < passed.at(-1)!.first);
}

/**
 * Returns the position in the branch (0 is the newest) of the commit that the set deploys in this Release's step.
 * Returns Infinity if the Release has not rolled out that step's revision.
 */
export function findStepAge(scope: CommitScope, member: Release, set: ReleaseSet): number {
  const { revision, outdated } = listSteps(set)[(findReleaseStep(set, member) ?? getFinalStep(set)) - 1] ?? {};
  const awaited = parseStepRevision(member.metadata.annotations?.[SET_NEXT])?.revision;
  // The Release is outdated if the step's status lists it, or if its SET_NEXT annotation says that it still waits for
  // the step's revision. Both are checked, because the status lists only the first few outdated Releases. An annotation
  // that names a newer revision does not make the Release outdated.
  const isOutdated = outdated?.releases.includes(member.metadata.name) || awaited === revision;
  // The set does not update a Release whose cluster or item it no longer selects. Such a Release can therefore lack the
  // revision of a completed step.
  const hasLeft = set.status?.unmatched?.releases.includes(member.metadata.name);
  if (isOutdated || hasLeft || !isReachedBySet(member) || !hasRolledOut(readReleaseState(member))) return Infinity;
  return findNewestAge(scope.changes!.branch, findRevisionAttempt(set, revision)?.first ?? []);
}

/** Like {@link readSetRecord}, for one Release. It has succeeded once it runs the commit and no check can fail it. */
export function readMemberRecord(scope: CommitScope, member: Release, set: ReleaseSet): CommitResult | undefined {
  const step = findReleaseStep(set, member) ?? getFinalStep(set);
  const recorded = readSetRecord(scope, set, step);
  if (!recorded) return undefined;
  const { carriers } = followSteps(scope, set, step);
  const passed = carriers[step - 1];
  if (!passed && recorded.state === "Failed") return { ...recorded, state: "Stopped" };
  // Most open commits wait for a step that has not started them, and a step can have a thousand Releases.
  const own = passed?.attempt ? findMemberCarrier(scope, member, set, passed) : UNSTARTED;
  const result = own.attempt && readCarrier(scope, member, own);
  if (result?.state === "Failed") return result;
  if (recorded.state === "Failed" || recorded.state === "Superseded") return recorded;
  const hasChecks = set.spec.strategy.steps?.[step - 1]?.checks?.some(({ when }) => when === "Soak");
  if (own.result === "Succeeded" && passed && (passed.result === "Succeeded" || !hasChecks)) {
    return result ?? toSuccess(scope, own);
  }
  const message = (recorded.state !== "RolledBack" && recorded.message) ||
    `Release ${member.metadata.name} has not rolled it out`;
  return { state: "Waiting", message, hold: recorded.hold ?? describeHold(member) };
}

/** The set's own sentence can quote a commit of another repository. */
export function describeSetHold(set: ReleaseSet): CommitResult["hold"] {
  const { reason = "" } = getRolloutCondition(set) ?? {};
  if (new DesignedWaits().find(set) !== "Held" && reason !== "ClustersUnreachable") return undefined;
  const { step } = readSetHeadline(set);
  const place = step ? ` at ${describeStep(set, step.step)}` : "";
  return { reason, description: `ReleaseSet ${set.metadata.name} waits${place}: ${reason}` };
}
