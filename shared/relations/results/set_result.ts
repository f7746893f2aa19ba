/** Reads the result of a commit in a ReleaseSet, or in one of its Releases. @module */
import { isFailedResult } from "../../api/history/mod.ts";
import {
  matchesRevision,
  parseCommit,
  type Release,
  type ReleaseSet,
  SET_NEXT,
  SET_ROLLOUT,
  type SetRevisionStatus,
} from "../../api/mod.ts";
import {
  activePin,
  describeSetWait,
  describeStep,
  DesignedWaits,
  findReleaseStep,
  findRevisions,
  findRollout,
  findUnsuccessfulStep,
  formatSetHeadline,
  getRolloutCondition,
  hasCurrentSteps,
  hasUnrecordedInputs,
  isAtRest,
  isCurrent,
  listActivePins,
  listFileInputs,
  listSteps,
  parseSetRevision,
  parseStepRevision,
  readSetHeadline,
  readSetVerdict,
  RevisionFollower,
} from "../../api/state/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { type Followed, isSameSource, listReadSources, readHead } from "../../releaseset/order/mod.ts";
import { groupBranchInputs } from "../branch_inputs.ts";
import type { CommitScope } from "../scope.ts";
import { formatVerdict, isRecovering } from "../verdicts/set_progress.ts";
import { formatApplication, type RelationView } from "../view.ts";
import { describeHold, describeMissingSuccess, readRollout } from "./release_result.ts";
import { type CommitResult, SUCCEEDED, withLaterResult } from "./states.ts";

/** Where a set stands with a commit. */
interface Position {
  /** A revision of a source that it has yet to read. */
  unread?: string | undefined;
  /** The set's revision that has the commit's inputs. */
  revision?: SetRevisionStatus | undefined;
  /** The commit that has replaced them, if the set's newest revision is another one. */
  replacedBy?: string | undefined;
}

function locateInSet(scope: CommitScope, set: ReleaseSet): Position {
  const { view, changes, age } = scope;
  const { revision: commit = "", replacedBy } = scope.locate(set);
  const shared = scope.listSources(set);
  const [newest] = set.status?.revisions ?? [];
  for (const source of listReadSources(set).filter((one) => !isPaused(view, one))) {
    const isShared = shared.some((one) => isSameSource(one, source));
    const head = isShared ? scope.head : source.kind === "GitRepository" ? readHead(view, source) : undefined;
    const hasRead = isShared && age !== undefined
      ? changes!.findReadAge(set) <= age
      : parseCommit(source.revision) === parseCommit(head);
    if (head && !hasRead) return { unread: head };
  }
  const hasOwnRevision = set.spec.strategy.commits !== "Follow" && (shared.length > 0 || age !== undefined);
  if (!replacedBy || !hasOwnRevision) {
    const lacksSource = shared.some((one) => isPaused(view, one) && !scope.isIn(one.revision));
    // A wait for the inputs of a later commit does not end a failure.
    const hasFailed = Boolean(age) && hasOwnRevision && shared.length > 0 && isCurrent(set.status, set) && newest &&
      readSetVerdict(set, newest.revision, undefined).cause === "StepFailed";
    return (hasCurrentSteps(set) || hasFailed) && !lacksSource ? { revision: newest } : {};
  }
  const [revision] = findRevisions(set, commit);
  return revision && revision === newest && hasCurrentSteps(set) ? { revision } : { revision, replacedBy };
}

function isPaused({ repositories }: RelationView, source: Followed): boolean {
  return source.kind === "GitRepository" && repositories.get(keyOf({ metadata: source }))?.spec.suspend === true;
}

export function readSetResult(scope: CommitScope, set: ReleaseSet): CommitResult {
  const title = formatApplication(set);
  const { unread, revision, replacedBy } = locateInSet(scope, set);
  if (unread && !set.spec.suspend) {
    const cause = hasUnrecordedInputs(set) ? `: ${getRolloutCondition(set)!.message}` : "";
    return { state: "Waiting", message: `${title} has not read ${unread}${cause}` };
  }
  const current = readNewest(scope, set);
  if (scope.revision === undefined) return current;
  if (revision && isPinnedEverywhere(set, revision.revision)) return SUCCEEDED;
  const isHeld = set.spec.suspend || listActivePins(set, scope.now).length > 0;
  const open = isHeld && findUnsuccessfulStep(set, scope.listSources(set).length > 0, scope.describeFor(set));
  if (open) {
    const cause = `${title} has not passed it in step ${open.step} (${open.result}): ${formatSetHeadline(set)}`;
    if (open.result === "Progressing") return { state: "Waiting", message: cause, hold: current.hold };
    const message = `Revision ${scope.revision} is not rolled out: ${cause}`;
    return { state: open.result === "Failed" ? "Failed" : "Superseded", message };
  }
  if (!replacedBy && (!revision || hasCurrentSteps(set))) return current;
  const own = readEarlier(scope, set, { revision, replacedBy }, undefined);
  if (own.state === "Waiting" && current.state === "Held") return current;
  return withLaterResult(own, current, scope.revision);
}

/** Reads the result of the set's newest revision. */
export function readNewest(scope: CommitScope, set: ReleaseSet): CommitResult {
  const title = formatApplication(set);
  const status = isCurrent(set.status, set) ? getRolloutCondition(set)?.status : undefined;
  if (isAtRest(scope.findWait(set))) {
    return { state: "Held", message: `${title} still waits: ${formatSetHeadline(set)}`, hold: describeSetHold(set) };
  }
  if (status === "False" && !isRecovering(set, scope.view.listMembers(set))) {
    return { state: "Degraded", message: `${title} failed: ${formatSetHeadline(set)}` };
  }
  if (status !== "True") {
    return { state: "RollingOut", message: `${title}: ${describeSetWait(set)}`, hold: describeSetHold(set) };
  }
  const paused = listReadSources(set).find((one) => isPaused(scope.view, one) && !scope.isIn(one.revision));
  return paused
    ? { state: "Held", message: `${title} still waits: ${paused.kind} ${paused.name} is paused` }
    : SUCCEEDED;
}

/** Whether every cluster has the revision, some through a pin, as after a hotfix. */
function isPinnedEverywhere(set: ReleaseSet, id: string): boolean {
  const steps = listSteps(set).filter(({ ownClusters }) => ownClusters !== 0);
  const isDeployed = (step: number): boolean =>
    set.status!.history?.findLast((entry) => entry.step === step)?.result === "Deployed";
  return steps.some(({ trigger }) => trigger === "Pin") &&
    steps.every(({ step, revision, state }) =>
      revision === id && (state === "Done" || (state === "Pinned" && isDeployed(step)))
    );
}

/** @param step by default the revision must reach the whole set */
function readEarlier(
  scope: CommitScope,
  set: ReleaseSet,
  { revision, replacedBy }: Position,
  step: number | undefined,
): CommitResult {
  if (!revision) {
    return {
      state: "Superseded",
      message: `Revision ${scope.revision} was superseded by ${replacedBy}; ${describeMissingSuccess(set)}`,
    };
  }
  const verdict = new RevisionFollower(revision, scope.locate(set).revision).read(set, step, scope.now);
  if (verdict.state === "Passed") return SUCCEEDED;
  const message = formatVerdict(set, verdict, step);
  if (verdict.state === "Waiting" || ["Pinned", "Paused", "Condition"].includes(verdict.cause)) {
    return { state: "Waiting", message, hold: describeSetHold(set) };
  }
  if (verdict.cause === "StepFailed") return { state: (step ?? 0) > verdict.step ? "Stopped" : "Failed", message };
  const wasHeld = verdict.cause === "Superseded" && !verdict.wasUndone && verdict.wasHeld;
  return { state: wasHeld ? "Overtaken" : "Superseded", message };
}

/** For a status that selects some Releases of a set: one has succeeded once it runs the commit and no check can fail it. */
export function readMemberResult(scope: CommitScope, member: Release, set: ReleaseSet): CommitResult {
  const position = locateInSet(scope, set);
  const { revision, replacedBy } = position;
  const step = findReleaseStep(set, member);
  const waiting: CommitResult = { state: "Waiting", message: "", hold: describeSetHold(set) ?? describeHold(member) };
  const given = parseStepRevision(member.metadata.annotations?.[SET_ROLLOUT])?.revision;
  const commit = scope.locate(set).revision!;
  const inputs = groupBranchInputs(scope.view, member, scope.repository!).flat();
  const { count = 0, releases: unmatched = [] } = set.status?.unmatched ?? {};
  const isReached = !activePin(member) && !member.spec.suspend && !unmatched.includes(member.metadata.name);
  // A set does not update a Release that a revision leaves as it is.
  const isPassed = revision !== undefined && count === unmatched.length && revision.passedSteps >= (step ?? Infinity) &&
    !member.metadata.annotations?.[SET_NEXT] && listSteps(set)[step! - 1]?.revision === revision.revision;
  const hasContent = revision
    ? isReached && (given === revision.revision || isPassed)
    : !set.status?.revisions && inputs.some(({ selected }) => matchesRevision(selected, commit));
  if (replacedBy && !hasContent) {
    const earlier = readEarlier(scope, set, position, step);
    const { history = [] } = member.status ?? {};
    // After an edit of only the set, the Release still reads the commit before it.
    const rollout = inputs.map(({ read }) => findRollout(history, read, commit)).find(Boolean) ??
      (revision && history.findLast(({ reason }) => parseSetRevision(reason) === revision.revision));
    if (isFailedResult(rollout?.result)) return { ...earlier, state: "Failed" };
    // A step can pass without a Release that is held or unreachable.
    return earlier.state === "Succeeded" && rollout?.result !== "Succeeded"
      ? { state: "Superseded", message: "" }
      : earlier;
  }
  const [source] = listFileInputs(member);
  const own = hasContent && source!.selected ? readRollout(scope, member, [source!], source!.selected) : waiting;
  const verdict = revision && readSetVerdict(set, revision.revision, step);
  if (verdict?.cause === "StepFailed" && own.state !== "Failed") {
    const isLater = (step ?? 0) > verdict.step;
    const isFinal = ["RolledBack", "CheckFailed"].includes(verdict.failure.reason ?? "");
    if (isFinal || (isLater && !hasContent)) return { state: isLater ? "Stopped" : "Failed", message: "" };
  }
  // A recreated set has Releases before it has a status.
  const hasChecks = verdict
    ? "hasChecks" in verdict && verdict.hasChecks
    : set.spec.strategy.steps?.some(({ checks }) => checks?.length);
  return own.state === "Succeeded" ? hasChecks ? waiting : own : { ...own, hold: waiting.hold };
}

/** The set's own sentence can quote a commit of another repository. */
export function describeSetHold(set: ReleaseSet): CommitResult["hold"] {
  const { reason = "" } = getRolloutCondition(set) ?? {};
  if (new DesignedWaits().find(set) !== "Held" && reason !== "ClustersUnreachable") return undefined;
  const { step } = readSetHeadline(set);
  const place = step ? ` at ${describeStep(set, step.step)}` : "";
  return { reason, description: `ReleaseSet ${set.metadata.name} waits${place}: ${reason}` };
}
