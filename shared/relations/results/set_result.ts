/** Reads the result of a commit in a ReleaseSet, or in one of its Releases. @module */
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
  findReleaseStep,
  findRevisions,
  formatSetHeadline,
  getRolloutCondition,
  hasCurrentSteps,
  hasUnrecordedInputs,
  isAtRest,
  isCurrent,
  listFileInputs,
  listSteps,
  parseStepRevision,
  readSetVerdict,
  RevisionFollower,
} from "../../api/state/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { type Followed, isSameSource, listReadSources, readHead } from "../../releaseset/order/mod.ts";
import { groupBranchInputs } from "../branch_inputs.ts";
import type { CommitScope } from "../scope.ts";
import { formatVerdict, isRecovering } from "../verdicts/set_progress.ts";
import { formatApplication, type RelationView } from "../view.ts";
import { findCarrier } from "./carrier.ts";
import { describeHold, readCarrier, readRollout } from "./release_result.ts";
import { describeSetHold, readMemberRecord, readSetRecord } from "./set_record.ts";
import { type CommitResult, SUCCEEDED, withLaterFailure } from "./states.ts";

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
  const current = readNewest(scope, set);
  const recorded = readSetRecord(scope, set, undefined);
  if (recorded) return withLaterFailure(recorded, current, scope.revision!);
  const { unread, revision, replacedBy } = locateInSet(scope, set);
  if (unread && !set.spec.suspend) {
    const cause = hasUnrecordedInputs(set) ? `: ${getRolloutCondition(set)!.message}` : "";
    return { state: "Waiting", message: `${title} has not read ${unread}${cause}` };
  }
  if (scope.revision === undefined) return current;
  if (revision && isPinnedEverywhere(set, revision.revision)) return SUCCEEDED;
  if (!replacedBy && (!revision || hasCurrentSteps(set))) return current;
  const own = readEarlier(scope, set, { revision, replacedBy }, undefined);
  return own.state === "Waiting" && current.state === "Held" ? current : withLaterFailure(own, current, scope.revision);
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

/**
 * Reads the result of an artifact's digest or of a commit that the branch no longer lists, or of any while the set awaits its inputs.
 * @param step by default the revision must reach the whole set
 */
function readEarlier(
  scope: CommitScope,
  set: ReleaseSet,
  { revision, replacedBy }: Position,
  step: number | undefined,
): CommitResult {
  if (!revision) {
    const cause = `${formatApplication(set)} has no record of rolling out revision ${scope.revision}`;
    return { state: "Superseded", message: `Revision ${scope.revision} was superseded by ${replacedBy}; ${cause}` };
  }
  const verdict = new RevisionFollower(revision, scope.locate(set).revision).read(set, step, scope.now);
  if (verdict.state === "Passed") return SUCCEEDED;
  const message = formatVerdict(set, verdict, step);
  if (verdict.state === "Waiting" || ["Pinned", "Paused", "Condition"].includes(verdict.cause)) {
    return { state: "Waiting", message, hold: describeSetHold(set) };
  }
  if (verdict.cause === "StepFailed") return { state: (step ?? 0) > verdict.step ? "Stopped" : "Failed", message };
  return { state: "Superseded", message };
}

/** For a status that selects some Releases of a set: one has succeeded once it runs the commit and no check can fail it. */
export function readMemberResult(scope: CommitScope, member: Release, set: ReleaseSet): CommitResult {
  const recorded = readMemberRecord(scope, member, set);
  if (recorded) return recorded;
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
  if (replacedBy && !hasContent) return readEarlier(scope, set, position, step);
  const [source] = listFileInputs(member);
  const own = hasContent && source!.selected ? readRollout(scope, member, [source!], source!.selected) : waiting;
  const verdict = revision && readSetVerdict(set, revision.revision, step);
  if (verdict?.cause === "StepFailed" && own.state !== "Failed") {
    const isLater = (step ?? 0) > verdict.step;
    const isFinal = ["RolledBack", "CheckFailed"].includes(verdict.failure.reason ?? "");
    if (isLater && (isFinal || !hasContent)) return { state: "Stopped", message: "" };
    if (isFinal) {
      const tried = scope.age === undefined ? undefined : readCarrier(scope, member, findCarrier(scope, member));
      return { state: "Failed", message: "", cause: tried?.cause };
    }
  }
  // A recreated set has Releases before it has a status.
  const hasChecks = verdict
    ? "hasChecks" in verdict && verdict.hasChecks
    : set.spec.strategy.steps?.some(({ checks }) => checks?.length);
  return own.state === "Succeeded" ? hasChecks ? waiting : own : { ...own, hold: waiting.hold };
}
