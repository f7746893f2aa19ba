/** Reads the results of a step's checks, and records them in its status. @module */
import type { CheckStatus, StepCheck } from "../../api/mod.ts";
import { findSkip } from "../../api/state/mod.ts";
import type { CheckRequest, ClusterState, Verdict } from "./types.ts";
import { listChecks, type StepContext } from "./context.ts";

/** Returns the checks that have neither passed nor been waived. */
export function readOpenChecks(
  { input, step, record: { status } }: StepContext,
  phase: StepCheck["when"],
  revision: string,
  states: readonly ClusterState[],
  soak?: CheckRequest["soak"],
): CheckStatus[] {
  if (listChecks(step, phase).length === 0) return [];
  const clusters = states.map(({ cluster }) => cluster);
  const open: CheckStatus[] = [];
  status.checks = step.checks!.flatMap((check) => {
    const { name } = check;
    const last = status.checks?.find((result) => result.name === name);
    if (check.when !== phase) return last ?? [];
    const waiver = findSkip(input.spec, status.step, revision, name);
    if (waiver) return { name, revision, state: "Waived" as const, message: `Waived by ${waiver.by}` };
    const stored = last?.revision === revision ? last : undefined;
    const result = input.readCheck({ step: status.step, check, revision, clusters, stored, ...(soak && { soak }) });
    if (result.state !== "Passed" || result.revision !== revision) open.push(result);
    return result;
  });
  return open;
}

export function waitForChecks(open: readonly CheckStatus[]): Verdict {
  return { reason: "WaitingForChecks", message: `Waiting for checks: ${open.map(describeCheck).join(", ")}` };
}

/** Returns the verdict for the first failed check, if there is one. */
export function findFailedCheck(open: readonly CheckStatus[], suspects: readonly ClusterState[]): Verdict | undefined {
  const failure = open.find(({ state }) => state === "Failed");
  if (!failure) return undefined;
  return {
    reason: "CheckFailed",
    message: `Check ${describeCheck(failure)}`,
    isStuck: true,
    isFinalFailure: true,
    suspects,
  };
}

function describeCheck({ name, state, cluster, message }: CheckStatus): string {
  return `${name} is ${state}${cluster ? ` on ${cluster}` : ""}${message ? ` (${message})` : ""}`;
}
