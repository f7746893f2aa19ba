/** Selects the step and the revision of an approval, a skip or a waiver, for the server and for its clients. @module */
import type { StepCheck } from "../../kinds/release_set_check.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import {
  isRetainedRevision,
  listSetRevisions,
  MAX_READY_REVISIONS,
  MAX_WAITING_REVISIONS,
} from "./archived_revisions.ts";
import { findSkip, listActivePins, listSteps, type StepRevision } from "./promotion.ts";
import {
  canReachStep,
  describeRevision,
  describeStep,
  findStep,
  formatStepFlags,
  getFinalStep,
  getRevision,
  hasSameContent,
  isDiscardedFromStep,
  isNewerRevision,
} from "./set_actions.ts";

type SetState = Pick<ReleaseSet, "spec" | "status">;
type Selected = { step: number; revision: string | undefined } | string;

export interface ApprovalRequest {
  step?: number | string | undefined;
  /** The ID of a revision. */
  revision?: string | undefined;
  skip?: boolean | undefined;
  /** The name of a check. */
  waive?: string | undefined;
}

/**
 * Completes a request with its defaults. A string continues "The ReleaseSet NAME" and explains why it is rejected.
 * @param now in ms since the epoch
 */
export function selectApproval(set: SetState, request: ApprovalRequest, now: number): StepRevision | string {
  const selected = request.skip || request.waive !== undefined
    ? selectSkip(set, request, now)
    : selectStep(set, request);
  if (typeof selected === "string") return selected;
  const { step } = selected;
  const named = request.revision ?? selected.revision ?? set.status?.revision;
  if (named === undefined) return "has no revision yet";
  const isApproval = !request.skip && request.waive === undefined;
  const revision = isApproval && !canReachStep(set, named, step) && findEqualSuccessor(set, named, step) || named;
  const failed = isApproval ? findFailedStep(set, revision, step) : undefined;
  if (failed) {
    return `cannot promote revision "${revision}", which has failed in ${describeStep(set, failed)}; ` +
      "convoy status shows the cause. Approve a revision that fixes the failure, or approve this revision after that step recovers";
  }
  if (request.skip && (getRevision(set, revision)?.passedSteps ?? 0) >= step && !findSkip(set.spec, step, revision)) {
    return `does not need to skip ${describeStep(set, step)}: revision "${revision}" has already passed it`;
  }
  if (isDiscardedFromStep(listSteps(set)[step - 1], getRevision(set, revision))) {
    return `has discarded revision "${revision}" from ${describeStep(set, step)} at the end of a rollback. ` +
      "Approve a later revision, or end the rollback with this revision by passing it to convoy unpin --revision";
  }
  if (canReachStep(set, revision, step)) return { step, revision };
  const next = listSteps(set)[step - 1]?.nextRevision ?? set.status?.revision ?? "";
  const limit = isRetainedRevision(set, revision) ? "" : describeWaitingLimit(set);
  return `is rolling out revision "${next}", not "${revision}"; review it before approving${limit}`;
}

/** Continues an error about a revision that is not retained, if too many newer ones may be the cause. */
export function describeWaitingLimit(set: SetState): string {
  for (const { step, revision: own } of listSteps(set)) {
    if (set.spec.strategy.steps?.[step - 1]?.approval !== "Required") continue;
    const waiting = listSetRevisions(set).filter(({ revision, passedSteps }) =>
      passedSteps >= step - 1 && revision !== own && canReachStep(set, revision, step)
    );
    if (waiting.length < MAX_READY_REVISIONS) continue;
    return `. The set retains up to ${MAX_WAITING_REVISIONS} revisions that wait for an approval, and the oldest that can ` +
      `be approved for ${describeStep(set, step)} is ${describeRevision(set, waiting.at(-1)!.revision)}`;
  }
  return "";
}

/** Returns the newer revision that is nearest to the step, among those with which the approval would let the same through. */
function findEqualSuccessor(set: SetState, id: string, step: number): string | undefined {
  return set.status?.revisions?.filter(({ revision, passedSteps }) =>
    isNewerRevision(set, revision, id) && canReachStep(set, revision, step) &&
    listCoveredSteps(set, step, passedSteps).every((number) => hasSameContent(set, number, id, revision))
  ).sort((a, b) => b.passedSteps - a.passedSteps)[0]?.revision;
}

/** Lists the step, and the earlier ones whose approval a revision still needs after it has passed `passedSteps`. */
export function listCoveredSteps({ spec }: SetState, step: number, passedSteps: number): number[] {
  const earlier = spec.strategy.steps?.slice(0, step - 1) ?? [];
  return [...earlier.flatMap(({ approval }, i) => i >= passedSteps && approval === "Required" ? i + 1 : []), step];
}

/** Counts the different contents that have become ready for the step since it started its revision. */
export function countWaitingContents(set: SetState, step: number): number {
  const own = listSteps(set)[step - 1]?.revision;
  const waiting = listSetRevisions(set).filter(({ revision, passedSteps }) =>
    passedSteps >= step - 1 && isNewerRevision(set, revision, own) && !hasSameContent(set, step, revision, own)
  ).filter((one) => !isDiscardedFromStep(listSteps(set)[step - 1], one));
  return new Set(waiting.map(({ revision, stepDigests }) => stepDigests?.[step] ?? revision)).size;
}

/** Returns the warnings for an approver about the failures that have not stopped the earlier steps. */
export function listToleratedFailures(set: SetState, step: number): string[] {
  return listSteps(set).slice(0, step - 1).flatMap((earlier) =>
    earlier.tolerated ? `${describeStep(set, earlier.step)} has a failure that is ${earlier.tolerated}` : []
  );
}

/** Returns the command that approves what the step waits for. By default, that is the first step that waits. */
export function formatApproveCommand(set: ReleaseSet, step?: number): string {
  const status = listSteps(set).find((one) => step ? one.step === step : one.state === "WaitingForApproval");
  return `convoy approve ${set.metadata.name}${status ? formatStepFlags(set, status.step, status.nextRevision) : ""}`;
}

/** Returns the step before `step` in which the revision has failed. */
function findFailedStep(set: SetState, id: string, step: number): number | undefined {
  return listSteps(set).slice(getRevision(set, id)?.passedSteps ?? step, step - 1).find((
    { revision, state, trigger, failedRevision, retrying },
  ) => failedRevision === id ? !retrying : revision === id && state === "Failed" && trigger === "Promotion")?.step;
}

function selectStep(set: SetState, request: ApprovalRequest): Selected {
  const steps = listSteps(set);
  const waiting = steps.filter(({ state }) => state === "WaitingForApproval");
  const last = set.spec.approvals?.step;
  const isRepeat = last !== undefined && last.revision === (request.revision ?? set.status?.revision);
  if (request.step === undefined && waiting.length === 0 && isRepeat) return last;
  const reviewed = waiting.filter(({ nextRevision }) => nextRevision === request.revision);
  const step = request.step === undefined
    ? selectOnly(set, reviewed.length > 0 ? reviewed : waiting, "waiting for approval")
    : findStep(set, request.step);
  if (typeof step === "string") return step;
  if (step === getFinalStep(set) && !steps[step - 1]?.withheld) {
    return `has only ${step - 1} steps, so step ${step} does not exist`;
  }
  const earlier = waiting.findLast((status) => status.step < step);
  return { step, revision: steps[step - 1]?.nextRevision ?? earlier?.nextRevision };
}

function selectSkip(set: SetState, request: ApprovalRequest, now: number): Selected {
  const { waive } = request;
  const findCheck = (step: number): StepCheck | undefined =>
    set.spec.strategy.steps?.[step - 1]?.checks?.find(({ name }) => name === waive);
  const steps = listSteps(set);
  const candidates = steps.filter(({ step }) => waive === undefined || findCheck(step));
  const active = candidates.filter(({ state }) => !["Pending", "Done", "Pinned"].includes(state));
  const step = request.step !== undefined
    ? findStep(set, request.step)
    : waive === undefined
    ? selectOnly(set, active, "in progress")
    : selectOnly(set, active.length > 0 ? active : candidates, `with the check "${waive}"`);
  if (typeof step === "string") return step;
  if (waive !== undefined && !findCheck(step)) return `has no check "${waive}" in ${describeStep(set, step)}`;
  if (listActivePins(set, now).some((pin) => pin.step === step)) {
    return `has a pin on ${describeStep(set, step)}, and a pinned step cannot promote a revision: remove the pin first`;
  }
  const { state = "Pending", revision, nextRevision, failedRevision, passed, trigger } = steps[step - 1] ?? {};
  const current = state === "RolledBack" ? failedRevision : state === "Pending" ? undefined : revision;
  const isSoaking = findCheck(step)?.when === "Soak" && !passed && trigger === "Promotion";
  return { step, revision: (isSoaking ? current : undefined) ?? nextRevision ?? current };
}

function selectOnly(set: SetState, steps: readonly { step: number }[], qualifier: string): number | string {
  if (steps.length === 0) return `has no step ${qualifier}`;
  if (steps.length === 1) return steps[0]!.step;
  return `has several steps ${qualifier}: ${
    steps.map(({ step }) => describeStep(set, step)).join(", ")
  }; name one of them`;
}
