/** Preserves autoscaled replica counts while their autoscaler moves to another Release. @module */
import { isAutoscaler } from "../../../shared/cluster/apply/mod.ts";
import type { ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { Blocked, isRolloutSucceeded, POLL_MS } from "../../../shared/release/common/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import type { RolloutContext } from "../context.ts";
import { decideHandovers } from "../../../shared/release/changes/handover.ts";
import { describeWaits } from "../../../shared/release/changes/change_set.ts";

/**
 * Records whether another Release may take over an autoscaler that was removed from the Render. If so, the workload
 * keeps its autoscaled replica count. Otherwise it returns to the count in its manifest. Returns `Blocked` at the start
 * of a rollout while that depends on a peer that is about to read the revision.
 */
export async function checkMovingAutoscalers(
  ctx: RolloutContext,
  stale: readonly ManagedEntry[],
): Promise<Blocked | undefined> {
  const { release, status, applyCache } = ctx;
  const removed = stale.filter(isAutoscaler);
  applyCache.hasMovingAutoscaler = false;
  if (removed.length === 0 || !release.spec.prune) return undefined;
  const decisions = await decideHandovers(ctx, removed);
  applyCache.hasMovingAutoscaler = decisions.size > 0;
  const { pending } = describeWaits(decisions);
  const waits = pending.length > 0 && applyCache.results.size === 0 && !isRolloutSucceeded(status);
  return waits ? new Blocked("Progressing", formatList(pending), POLL_MS) : undefined;
}
