/** The actions that let a revision past a gate: approve a step, skip it, or waive a check. @module */
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import { listApprovedSteps } from "../../../../../shared/api/preview/mod.ts";
import {
  canReachStep,
  describeStep,
  findApproval,
  findSkip,
  hasSameContent,
  isNewerRevision,
  listShownSteps,
  listSteps,
  selectApproval,
  selectUnspent,
} from "../../../../../shared/api/state/mod.ts";
import { formatCount } from "../common/format.ts";
import { Review } from "./review.tsx";
import { getAccess, type SetAction } from "./set_action.ts";
import { formatClusterNames, formatStepName } from "./steps.ts";
import { describeVersion } from "./wording.ts";

export function listGateActions(set: ReleaseSet, now: number): SetAction[] {
  return listSteps(set).flatMap((status) => [
    ...listApprovable(set, status).map((revision) => approve(set, status, revision)),
    ...skip(set, status, now),
    ...(status.checks ?? []).filter(({ state }) => state !== "Passed" && state !== "Waived")
      .flatMap(({ name }) => waive(set, status, name, now)),
  ]);
}

/** With `onChange: Queue`, the revision in an open dialog can still be approved after a newer one has arrived. */
function listApprovable(set: ReleaseSet, { step, state, revision: current, nextRevision }: StepStatus): string[] {
  if (state !== "WaitingForApproval") return [];
  return (set.status?.revisions ?? []).filter(({ revision, passedSteps }) =>
    revision === nextRevision ||
    (passedSteps >= step - 1 && isNewerRevision(set, revision, current) &&
      (canReachStep(set, revision, step) || hasSameContent(set, step, revision, nextRevision)))
  ).map(({ revision }) => revision).filter((revision) => !findApproval(selectUnspent(set), step, revision));
}

function approve(set: ReleaseSet, status: StepStatus, revision: string): SetAction {
  const { step, ownClusters = 0, clusterNames = [] } = status;
  const covered = listApprovedSteps(set, step);
  const later = listShownSteps(set).filter((other) => other.step > step && covered.includes(other.step))
    .map((other) => formatStepName(set, other));
  const basis = [status.revision, ownClusters, clusterNames, later, set.status?.stepLayout];
  return {
    id: `approve/${step}/${revision}`,
    location: revision === status.nextRevision ? `step/${step}` : "none",
    label: "Approve",
    title: `Review and approve ${describeStep(set, step)}`,
    style: "primary",
    access: getAccess(set, "create", "approve"),
    basis,
    hasReason: true,
    preview: () => ({
      summary: `Approves ${describeStep(set, step)}, which has ${formatCount(ownClusters, "cluster")}` +
        `${ownClusters > 0 ? `: ${formatClusterNames(clusterNames, ownClusters)}` : ""}. ` +
        (later.length > 0 ? `These steps follow without another approval: ${later.join(", ")}. ` : "") +
        "The approval applies only to this version:",
      review: (onLoaded) => <Review key={JSON.stringify(basis)} step={step} revision={revision} onLoaded={onLoaded} />,
    }),
    body: ({ reason }) => ({ step, revision, reason }),
  };
}

function skip(set: ReleaseSet, { step, state }: StepStatus, now: number): SetAction[] {
  if (["Pending", "Done", "WaitingForApproval"].includes(state)) return [];
  const target = selectApproval(set, { step, skip: true }, now);
  if (typeof target === "string" || findSkip(selectUnspent(set), step, target.revision)) return [];
  return [{
    id: `skip/${step}`,
    location: `step/${step}`,
    label: "Skip",
    title: `Skip ${describeStep(set, step)}`,
    access: getAccess(set, "create", "approve"),
    basis: target,
    hasReason: "required",
    preview: () => ({
      summary: `Lets ${describeVersion(set, target.revision)} continue to the later steps. ` +
        "Their approvals still apply, and the history records the skip.",
      warning: "The version continues although this step has not shown that it works.",
    }),
    body: ({ reason }) => ({ ...target, skip: true, reason }),
  }];
}

function waive(set: ReleaseSet, { step }: StepStatus, check: string, now: number): SetAction[] {
  const target = selectApproval(set, { step, waive: check }, now);
  if (typeof target === "string" || findSkip(selectUnspent(set), step, target.revision, check)) return [];
  return [{
    id: `waive/${step}/${check}`,
    location: `check/${step}/${check}`,
    label: "Waive",
    title: `Waive the check ${check} of ${describeStep(set, step)}`,
    access: getAccess(set, "create", "approve"),
    basis: target,
    hasReason: "required",
    preview: () => ({
      summary: `The check no longer holds back ${describeVersion(set, target.revision)}. ` +
        "The soak period and the other checks still apply, and the history records the waiver.",
    }),
    body: ({ reason }) => ({ ...target, waive: check, reason }),
  }];
}
