/** Selects the inventory entries that have drift and health results, including those that are only observed. @module */
import type { InventoryEntry } from "../kinds/release_inventory.ts";
import type { ReleaseInventory } from "../kinds/types.ts";

type MonitoredEntry = InventoryEntry & { renderRef: string };

/** Distinguishes the results of an observation from those after the apply of the same Render. */
const OBSERVED_SUFFIX = ":observed";

/**
 * Returns the entries that the drift and health loops report on: the observed ones if there are any, and otherwise the
 * managed ones. Pass the `renderRef` of an entry to {@link toRenderName} to load its Render.
 */
export function monitoredEntries(inventory: ReleaseInventory | undefined): MonitoredEntry[] {
  const all = inventory?.inventory ?? [];
  const observed = all.filter(isObserved);
  if (observed.length === 0) return all.filter((entry): entry is MonitoredEntry => entry.renderRef !== undefined);
  return observed.map(({ unchanged: _, stale: _stale, ...entry }) => ({
    ...entry,
    renderRef: entry.observedRenderRef + OBSERVED_SUFFIX,
  }));
}

/** Whether the object is only compared with a Render that has not been applied. */
export function isObserved(entry: Pick<InventoryEntry, "observedRenderRef">): boolean {
  return entry.observedRenderRef !== undefined;
}

/** Returns the name of the Render that a monitored entry or its result refers to. */
export function toRenderName(renderRef: string): string {
  return renderRef.replace(OBSERVED_SUFFIX, "");
}
