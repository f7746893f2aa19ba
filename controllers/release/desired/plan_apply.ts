/** Decides how much of a Render has to be applied. @module */
import { activeRender, getRestoreState } from "../../../shared/api/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import {
  hasSucceeded,
  isActionRunning,
  isHealthUnreachable,
  isSyncRequested,
  rolloutStatus,
} from "../../../shared/release/common/queries.ts";
import type { Uses } from "../context.ts";
import type { ClusterChange, ConnectedCluster } from "../../../shared/release/common/access.ts";
import { type ApplyPlan, overridesDigest, settingsDigest } from "../../../shared/release/desired/desired_state.ts";

/** Plans the apply of `renderRef`. The result depends only on stored state, not on caches. */
export function planApply(
  ctx: Uses<"release" | "status" | "wallTime" | "syncRequest">,
  renderRef: string,
  cluster: ClusterChange,
): ApplyPlan {
  const { release, status, wallTime } = ctx;
  const active = activeRender(status)?.renderRef;
  if (cluster === "Replaced" || active === undefined) return { scope: "All", rollout: "Start" };
  if (active !== renderRef) {
    const isBaseline = !getRestoreState(release) &&
      planApply(ctx, active, cluster).scope === "Drifted";
    return { scope: "All", rollout: "Start", ...(isBaseline ? { baseline: active } : {}) };
  }
  const result = rolloutStatus(status);
  const isRunning = release.spec.desiredState === "Running";
  const newAction = status.lifecycle?.id === release.status?.lifecycle?.id ? undefined : status.lifecycle?.action;
  const overridesChanged = status.appliedOverrides !== overridesDigest(release, wallTime);
  const sync = isSyncRequested(ctx) || cluster === "Restored";
  const isResumeRequested = isActionRunning(status) && status.lifecycle?.action === "Resume" &&
    (sync || overridesChanged);
  if (
    status.interruptedBy === "Retirement" || status.observedSince || (isResumeRequested && result !== "Unknown") ||
    // The last rollout ran while suspended, with no replicas, so it has not shown that the workloads can run.
    (isRunning && status.history?.at(-1)?.result === "Suspended")
  ) return { scope: "All", rollout: "Resume" };
  // A sync retries a failed rollout. The Restart and Suspend actions also request a sync, but they must not retry,
  // because that would run failed hooks again.
  const retries = sync && result === "False" && newAction !== "Restart" && newAction !== "Suspend";
  // An automatic retry waits until the health loop can reach the cluster. Without health results it would time out.
  const isRemediated = status.interruptedBy === "Remediation" && !isHealthUnreachable(status);
  if (retries || isRemediated || status.interruptedBy === "Suspend") return { scope: "All", rollout: "Retry" };
  if (overridesChanged && isRunning && result === "True") return { scope: "All", rollout: "Reevaluate" };
  if (sync || overridesChanged) return { scope: "All" };
  const isApplied = status.renderRef === renderRef && status.appliedGeneration !== undefined &&
    (status.appliedGeneration === release.metadata.generation || status.appliedSettings === settingsDigest(release));
  return { scope: isApplied ? "Drifted" : "Remaining" };
}

export type SettledContext = Uses<
  "release" | "status" | "now" | "wallTime" | "syncRequest" | "inventory" | "applyCache" | "driftCache"
>;

/**
 * Returns the name of the Render for these inputs if it is settled: fully applied, with no pruning, hooks or drift
 * correction pending. A settled Render does not have to be loaded.
 */
export function findSettledRender(ctx: SettledContext, inputs: string, cluster: ConnectedCluster): string | undefined {
  const { release, status, applyCache: { settled, results }, driftCache } = ctx;
  if (settled?.inputs !== inputs || isActionRunning(status)) return undefined;
  if (cluster.identity && cluster.identity !== status.clusterIdentity) return undefined;
  const { renderRef } = settled;
  const entries = managedEntries(ctx.inventory());
  const isSettled = planApply(ctx, renderRef, cluster.change).scope === "Drifted" &&
    ctx.applyCache.findUnproven(entries).size === 0 &&
    entries.length === results.size && entries.every((entry) => entry.renderRef === renderRef) &&
    (hasSucceeded(status) || entries.every((entry) => entry.state !== "Missing")) &&
    status.appliedGeneration === release.metadata.generation &&
    driftCache.due(ctx, entries).length === 0 && !driftCache.arePrerequisitesDue(ctx);
  return isSettled ? renderRef : undefined;
}
