/** Holds it against a rollout if the Pods that it started do not stay up. @module */
import type { InventoryEntry, ReleaseInventory, ReleaseStatus } from "../../../shared/api/mod.ts";
import { isContainerFailure } from "../../../shared/cluster/health/mod.ts";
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

/** Gives an unfinished rollout a cause if its Pods are failing, so that the one that replaces it does not hide that. */
export function noteCrash(
  history: ReleaseStatus["history"],
  inventory: ReleaseInventory | undefined,
): ReleaseStatus["history"] {
  const last = history?.at(-1);
  if (last?.result !== "Progressing") return history;
  for (const entry of managedEntries(inventory)) {
    const { pods, cause = "", stale, assessedRenderRef } = entry;
    if (stale || assessedRenderRef !== last.renderRef || pods?.unchanged) continue;
    const fault = isContainerFailure(cause) ? cause : pods?.fault;
    if (fault) return history!.with(-1, { ...last, message: `${formatObjectRef(entry)}: ${fault}` });
  }
  return history;
}

function describeFault({ pods, state, stale }: InventoryEntry): string | undefined {
  return pods?.startedBy && !stale && state === "Degraded" ? pods.fault : undefined;
}
