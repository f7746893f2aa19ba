/** Decides when to reset the results of entries that await deletion, which the loops do not monitor. @module */
import type { ReleaseInventory } from "../../shared/api/mod.ts";
import { entryId, type ManagedEntry, monitoredEntries } from "../../shared/status/inventory/mod.ts";
import { WRITE_DELAYS_MS } from "../../shared/status/release/mod.ts";
import type { ReleaseCache } from "./cache.ts";

/**
 * Returns the entries outside `active` whose results must become Unknown now, and the requeue delay in ms.
 * @param isWriting Whether the loop writes the inventory anyway.
 * @param now The monotonic time.
 */
export function findUnmonitored(
  inventory: ReleaseInventory | undefined,
  active: readonly ManagedEntry[],
  cache: ReleaseCache,
  isWriting: boolean,
  now: number,
): { entries: ManagedEntry[]; after: number } {
  const ids = new Set(active.map(entryId));
  const entries = monitoredEntries(inventory).filter((entry) => !ids.has(entryId(entry)));
  cache.unmonitoredSince = entries.length > 0 ? cache.unmonitoredSince ?? now : undefined;
  const after = (cache.unmonitoredSince ?? Infinity) + WRITE_DELAYS_MS.unmonitoredEntries - now;
  return isWriting || after <= 0 ? { entries, after: Infinity } : { entries: [], after };
}
