/**
 * Records in a ReleaseSet step's history why the rollout of a revision is stalled, for example because its Pods are
 * failing. When a later step rolls back, it uses these records to choose a healthy revision as its target.
 * @module
 */
import type { SetHistoryEntry } from "../../api/mod.ts";
import { hasClusterRolledOut, participates, type StepResult } from "./context.ts";

/**
 * How long a step may roll out before it counts as `Overdue`. A hook or a custom resource that hangs reports no error,
 * so only elapsed time reveals it. This is separate from the rollout's timeout, because a user may give up and push a
 * new revision long before that timeout expires.
 */
const OVERDUE_MS = 120_000;

/**
 * Sets `stall` in the step's current history entry. Call it after the step's state is decided. Once a newer revision
 * has started in the step, the older entry is no longer updated and keeps its last `stall`.
 */
export function recordStall(result: StepResult): void {
  const { entry } = result.context.record;
  if (entry) entry.stall = entry.result === "Progressing" ? findStall(result, entry) : undefined;
}

function findStall({ context, clusters }: StepResult, entry: SetHistoryEntry): SetHistoryEntry["stall"] {
  const isRollingOut = context.record.status.state === "Progressing";
  const active = clusters.own.filter((state) => participates(context, state));
  const hasSucceeded = !isRollingOut && active.length > 0 &&
    active.every((state) => hasClusterRolledOut(state) && state.health === "Succeeded");
  if (hasSucceeded) return undefined;
  const updated = active.filter(({ current }) => current);
  if (entry.stall === "Failed") return "Failed";
  if (updated.some(({ stall }) => stall === "Retrying")) return "Retrying";
  if (updated.some(({ hasFailingPods }) => hasFailingPods)) return "FailingPods";
  return isRollingOut && context.input.now - Date.parse(entry.startedAt) >= OVERDUE_MS ? "Overdue" : undefined;
}
