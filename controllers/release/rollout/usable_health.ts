/** Selects the recorded health that a rollout may act on. @module */
import type { InventoryEntry } from "../../../shared/api/mod.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import { isHealthyOrSuspended, isRolloutSucceeded } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import { describeRepair } from "../../../shared/api/state/mod.ts";

/**
 * Returns the IDs of the entries whose recorded health must be ignored. That always includes results that may predate
 * the last apply.
 *
 * While the health loop's results are stale, it also includes those that would finish a wave or the rollout, because
 * progress needs current evidence. The other results cannot advance the rollout, so they are still used to explain a
 * failure.
 */
export function findUnusableHealth(
  { status, applyCache, healthOutage }: Uses<"status" | "applyCache" | "healthOutage">,
  entries: Iterable<InventoryEntry>,
  renderRef: string,
): ReadonlySet<string> {
  if (isRolloutSucceeded(status)) return applyCache.staleHealth;
  const current = [...entries].filter((entry) => entry.renderRef === renderRef);
  const stale = applyCache.staleHealth.union(applyCache.findUnproven(current));
  if (!healthOutage) return stale;
  const unhealthyWaves = new Set(
    current.filter((e) => e.assessedRenderRef !== renderRef || !isHealthyOrSuspended(e.state)).map((e) => e.wave),
  );
  const finishedWaves = new Set(status.waves?.filter((wave) => wave.finishedAt).map(({ wave }) => wave));
  const opensGate = ({ wave = 0 }: InventoryEntry) =>
    unhealthyWaves.size === 0 || !(unhealthyWaves.has(wave) || finishedWaves.has(wave));
  return stale.union(new Set(current.filter(opensGate).map(entryId)));
}

/** The health of a workload that was repaired by hand must not advance a rollout. After a success, that is only drift. */
export function discountRepair({ status }: Uses<"status">, entry: InventoryEntry): InventoryEntry {
  const message = !isRolloutSucceeded(status) && isHealthyOrSuspended(entry.state) && describeRepair(entry);
  return message ? { ...entry, state: "Progressing", message } : entry;
}
