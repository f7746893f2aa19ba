/** Determines the value of `unchanged` in inventory entries. @module */
import { equalJson } from "../../base/json/mod.ts";
import { entryId, entryKey, isManifestAssessed, type ManagedEntry } from "../../status/inventory/mod.ts";
import { hasTtl } from "./finished_jobs.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { createManifestFinder, loadLastManifests } from "../../hub/mod.ts";

/**
 * Returns the IDs of the objects whose manifest has not changed since their health was last assessed. Their inventory
 * entries are marked `unchanged`, which has two effects. A Job that its TTL has removed does not run again. The health
 * loop assesses the objects before they are applied, so that unchanged waves pass in one reconcile.
 *
 * The health recorded for the previous Render is not simply reused, because the health loop may have stopped since.
 */
export async function findUnchangedManifests(
  { release, status, client, rendered }: Uses<"release" | "status" | "client" | "rendered">,
  items: readonly ApplyItem[],
  entries: readonly ManagedEntry[],
): Promise<Set<string>> {
  const hasWaves = items.some(({ wave }) => wave !== items[0]!.wave);
  // If the mutations or the apply settings have changed, an object can change although its manifest is the same.
  const isAppliedAlike = (["appliedOverrides", "appliedSettings"] as const).every((field) =>
    status[field] === release.status?.[field]
  );
  const ids = new Set((hasWaves && isAppliedAlike ? items : items.filter(hasTtl)).map((item) => item.id));
  const marked = entries.filter((entry) => entry.renderRef === rendered.renderRef && entry.unchanged);
  const carried = entries.filter((entry) =>
    entry.renderRef !== rendered.renderRef && isManifestAssessed(entry) && ids.has(entryId(entry))
  );
  if (carried.length === 0) return new Set(marked.map(entryId));
  const previous = await loadLastManifests(carried, release, client);
  const find = createManifestFinder(rendered.objects, release);
  const same = carried.filter((entry) => equalJson(previous.find(entry), find(entryKey(entry))));
  return new Set([...marked, ...same].map(entryId));
}
