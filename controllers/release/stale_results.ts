/** Keeps the Release controller from acting on stale drift results. @module */
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import type { Uses } from "./context.ts";

/**
 * Returns the inventory, with all drift results set to Unknown if `spec.drift.mode` is Correct and the drift loop's
 * results are stale. Drift correction then treats the objects as unchecked, as it does after a cluster outage.
 */
export function withoutStaleDrift(
  { heartbeats }: Uses<"heartbeats">,
  release: Release,
  inventory: ReleaseInventory | undefined,
): ReleaseInventory | undefined {
  const isStale = release.spec.drift.mode === "Correct" && heartbeats?.describeStale("drift", release);
  if (!isStale || !inventory?.inventory) return inventory;
  return {
    ...inventory,
    inventory: inventory.inventory.map((e) => e.drift ? { ...e, drift: { ...e.drift, state: "Unknown" } } : e),
  };
}
