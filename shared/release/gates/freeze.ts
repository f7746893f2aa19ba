/** Holds changes back while the Cluster is frozen. See docs/reference/freezes.md. @module */
import { activeRender, type ReleaseStatus } from "../../api/mod.ts";
import { describeFreeze, haveSameRevisions } from "../../api/state/mod.ts";
import { managedEntries, recordedHooks } from "../../status/inventory/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { hasSucceeded, isActionRunning, isFrozen } from "../common/queries.ts";
import type { Uses } from "../context.ts";
import { type DesiredState, isRollbackTarget, overridesDigest, settingsDigest } from "../desired/desired_state.ts";
import type { Rendered } from "../render/renderer.ts";

type FreezeContext = Uses<"release" | "status" | "wallTime">;

/**
 * Returns `Blocked` if the Cluster is frozen and the plan makes a change that no override covers. Drift correction and
 * a rollout that was already running may continue during a freeze.
 */
export function checkFreeze(ctx: FreezeContext, desired: DesiredState): Blocked | undefined {
  if (!ctx.status.freeze || isCovered(ctx.status, desired.rendered)) return undefined;
  const change = describeChange(ctx, desired);
  return change ? block(ctx, change) : undefined;
}

/** Returns `Blocked` for a retirement or a deletion that has something to delete, even if it has already started. */
export function checkFrozenUninstall(ctx: FreezeContext & Uses<"inventory">): Blocked | undefined {
  const { status } = ctx;
  if (!isFrozen(status)) return undefined;
  const inventory = ctx.inventory();
  const isRemoved = inventory && managedEntries(inventory).length + recordedHooks(inventory).length === 0 &&
    status.renderRef === undefined;
  return isRemoved || (!inventory && !activeRender(status)) ? undefined : block(ctx, "The uninstall");
}

function isCovered(status: ReleaseStatus, rendered: Rendered): boolean {
  const { renderRef, digest } = rendered;
  if (isFrozen(status)) return false;
  const override = status.freeze!.override!;
  return renderRef === activeRender(status)?.renderRef || renderRef === override.renderRef ||
    (digest !== undefined && haveSameRevisions(override, rendered));
}

/** Names what the plan would change. Returns undefined if it only maintains or finishes what was started before. */
function describeChange(
  { release, status, wallTime }: FreezeContext,
  { plan, rendered, cluster }: DesiredState,
): string | undefined {
  const { continuesRollout, at = "" } = status.freeze!;
  const isRemediation = continuesRollout && cluster.change !== "Replaced" &&
    (plan.rollout === "Start" ? isRollbackTarget(status, rendered) : status.interruptedBy === "Remediation");
  if (plan.rollout === "Start" && !isRemediation) return `The rollout of ${rendered.revision}`;
  if (status.appliedOverrides !== overridesDigest(release, wallTime)) {
    return "A change of spec.mutations or spec.desiredState";
  }
  if (plan.scope !== "Drifted" && (status.appliedSettings ?? settingsDigest(release)) !== settingsDigest(release)) {
    return "A change of the spec";
  }
  const isUnfinished = plan.scope !== "Drifted" && !hasSucceeded(status) && !continuesRollout;
  if ((plan.rollout && !isRemediation) || isUnfinished) return `The rest of the rollout of ${rendered.revision}`;
  const { action, requestedAt = "" } = status.lifecycle ?? {};
  const isNewRestart = action === "Restart" && isActionRunning(status) && Date.parse(requestedAt) > Date.parse(at);
  return isNewRestart ? "The restart" : undefined;
}

function block({ release, status }: FreezeContext, change: string): Blocked {
  return new Blocked("Frozen", `${change} waits: ${describeFreeze(release.spec.cluster.name, status.freeze!)}`);
}
