/** Computes the status of a Plan. It is the same for every reader, so it says nothing about individual Releases. @module */
import type { Plan, PlanStatus } from "../../shared/api/mod.ts";
import { type PlanReport, type PlanResult, readPlanResult, readPlanVerdict } from "../../shared/api/plan/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import type { Condition } from "../../shared/kube/client/mod.ts";
import { findCondition, setCondition } from "../../shared/kube/controller/mod.ts";

const MESSAGES: Record<PlanResult, string> = {
  Unchanged: "The merge changes no Release",
  Changed: "The merge changes Releases",
  Failing: "A part of the change would be rejected",
  Incomplete: "A part of the change could not be checked",
};

export function readReason({ status }: Plan): string | undefined {
  return findCondition(status?.conditions, "Succeeded")?.reason;
}

export function queuedStatus(plan: Plan, now: number): PlanStatus {
  return withCondition(plan, { status: "Unknown", reason: "Queued", message: "The plan waits for its turn" }, now);
}

export function startedStatus(plan: Plan, now: number): PlanStatus {
  const progress = readReason(plan) !== "Queued"
    ? { reason: "Replanning", message: "The plan was interrupted, and has started again" }
    : { reason: "Planning", message: "The plan is in progress" };
  return withCondition(plan, { status: "Unknown", ...progress }, now);
}

export function finishedStatus(
  plan: Plan,
  report: PlanReport,
  reportRef: string,
  now: number,
): PlanStatus {
  const { baseCommit, headCommit } = report;
  const result = readPlanResult(report);
  const status = result === "Unchanged" || result === "Changed" ? "True" : "False";
  const reason = report.notChecked.some(({ cause }) => cause === "Unavailable") ? "TransientFailure" : result;
  return {
    ...withCondition(plan, { status, reason, message: MESSAGES[result] }, now),
    result,
    verdict: readPlanVerdict(report),
    ...baseCommit && { baseCommit },
    ...headCommit && { headCommit },
    reportRef,
    completionTime: rfc3339(now),
  };
}

function withCondition(plan: Plan, fields: Pick<Condition, "status" | "reason" | "message">, now: number): PlanStatus {
  const observedGeneration = plan.metadata.generation ?? 1;
  const condition = { type: "Succeeded", ...fields, observedGeneration };
  return { observedGeneration, conditions: setCondition(plan.status?.conditions, condition, now) };
}
