/** Runs the last action requested through /lifecycle and reports its progress. @module */
import type { HealthState } from "../../../shared/api/mod.ts";
import { isSuspendable } from "../../../shared/cluster/apply/mod.ts";
import { type Blocked, isActionRunning, isHealthyOrSuspended } from "../../../shared/release/common/mod.ts";
import { formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { appliedStatus, describeUndone, listKeptFieldsWarnings, nameRender } from "../../../shared/api/state/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import type { RolloutResult } from "../rollout/result.ts";
import { type ActionProgress, blockedActionProgress } from "./progress.ts";
import { type RestartContext, restartWorkloads } from "./restart.ts";

const ACTION_POLL_MS = 15_000;
/** States of a suspended workload that may still have pods. */
const NOT_STOPPED: ReadonlySet<HealthState | undefined> = new Set([undefined, "Progressing", "Unknown"]);

/** Continues a restart. All other actions are carried out by the rollout and only evaluated here. */
export async function reconcileAction(
  ctx: RestartContext,
  items: readonly ApplyItem[],
  rollout: RolloutResult,
  blocked: Blocked | undefined,
): Promise<ActionProgress | undefined> {
  const { status } = ctx;
  const { reason, message } = rollout.applied;
  if (status.lifecycle?.action !== "Restart" || !isActionRunning(status)) return evaluateAction(ctx, rollout, blocked);
  // A restart waits for an apply in progress, but not for one that has failed.
  return appliedStatus(reason) === "Unknown" ? waitingFor(message) : await restartWorkloads(ctx, items);
}

/**
 * Checks whether the state that a Suspend, Resume or Rollback requests has been reached.
 * @param blocked set if `rollout` is that of the fallback Render
 */
export function evaluateAction(
  { release, status }: Uses<"release" | "status">,
  { applied, verdict, entries, healthOutage, unapplied, keptFields }: RolloutResult,
  blocked: Blocked | undefined,
): ActionProgress | undefined {
  const { lifecycle, history } = status;
  if (!lifecycle || lifecycle.action === "Restart") return undefined;
  const undone = describeUndone(release, status);
  if (undone) return { failed: undone };
  if (lifecycle.action === "Rollback" && blocked) return blockedActionProgress(blocked);
  if (appliedStatus(applied.reason) === "Unknown") return waitingFor(applied.message);
  if (unapplied || (applied.reason !== "Applied" && applied.reason !== "PruneBlocked")) {
    return { failed: applied.message };
  }
  if (lifecycle.action === "Rollback") {
    if (verdict.status === "Unknown") return waitingFor(verdict.message);
    if (verdict.status !== "True") return { failed: verdict.message };
    const last = history?.at(-1);
    const exceptions = listKeptFieldsWarnings({ keptFields });
    const suffix = exceptions.length > 0 ? `, but ${formatList(exceptions)}` : "";
    return { done: `${verdict.message} at ${last && nameRender({ release, status }, last)}${suffix}` };
  }
  // Only the workloads that a suspension changes count. Other objects may have been unhealthy before.
  const isSuspend = lifecycle.action === "Suspend";
  const workloads = entries.filter(isSuspendable);
  if (healthOutage && workloads.length > 0) return waitingFor(`waiting for current health: ${healthOutage}`);
  const pending = workloads.filter((e) => isSuspend ? NOT_STOPPED.has(e.state) : !isHealthyOrSuspended(e.state));
  const degraded = pending.filter((e) => e.state === "Degraded" && !e.degradedBeforeRollout);
  if (degraded.length > 0) return { failed: `degraded: ${formatList(degraded.map(formatObjectRef))}` };
  if (pending.length > 0) return waitingFor(`waiting for ${formatList(pending.map(formatObjectRef))}`);
  // A resume includes the upgrade that has waited for it.
  if (!isSuspend && blocked?.reason === "WaitingForResume") return waitingFor(blocked.message);
  return { done: `${formatCount(workloads.length, "workload")} ${isSuspend ? "stopped" : "healthy"}` };
}

function waitingFor(pending: string): ActionProgress {
  return { pending, after: ACTION_POLL_MS };
}
