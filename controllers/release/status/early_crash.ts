/** Turns a rollout's success into a failure if the Pods that it started do not stay up. @module */
import type { InventoryEntry, ReleaseStatus } from "../../../shared/api/mod.ts";
import { formatObjectRef, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { StatusBuilder, type StatusInputs } from "./builder.ts";
import { setRolloutResult } from "./history.ts";
import { deriveRolloutSucceeded } from "./rollout_condition.ts";

/**
 * Returns the status with the failure, or undefined if no success has to be revoked. Later rollouts that kept the same
 * Pods fail too, so that none of them is the target of a rollback.
 */
export function recordEarlyCrash(ctx: StatusInputs & Uses<"status" | "inventory">): ReleaseStatus | undefined {
  const { history = [] } = ctx.status;
  const entry = managedEntries(ctx.inventory()).find(describeFault);
  if (!entry) return undefined;
  const [first, last] = [entry.pods!.startedBy, entry.assessedRenderRef]
    .map((name) => history.findLastIndex(({ renderRef }) => renderRef === name)) as [number, number];
  const revoked = first < 0 ? [] : history.slice(first, last + 1).filter(({ result }) => result === "Succeeded");
  if (revoked.length === 0) return undefined;
  const builder = new StatusBuilder(ctx, ctx.status);
  const { status } = builder;
  const verdict = {
    status: "False",
    reason: "Failed",
    message: `${formatObjectRef(entry)}: ${describeFault(entry)}`,
  } as const;
  status.history = history.flatMap((row) => revoked.includes(row) ? setRolloutResult([row], verdict, ctx.now)! : row);
  // The rollback target is then taken from the history again.
  if (revoked.some(({ renderRef }) => renderRef === status.lastSuccessfulRenderRef)) {
    delete status.lastSuccessfulRenderRef;
  }
  if (revoked.includes(history.at(-1)!)) deriveRolloutSucceeded(builder, verdict, false);
  return status;
}

function describeFault({ pods, state, stale }: InventoryEntry): string | undefined {
  return pods?.startedBy && !stale && state === "Degraded" ? pods.fault : undefined;
}
