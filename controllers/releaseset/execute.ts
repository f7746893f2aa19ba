/** Carries out a decision, and deletes what the new status no longer needs. @module */
import type { Decision } from "./decide.ts";
import type { SetDeps } from "./deps.ts";
import type { Pass } from "./load.ts";
import type { Report } from "./report.ts";
import { deleteUnusedPins } from "./sources/delete_unused_pins.ts";
import { pinInPlace } from "./sources/pin_in_place.ts";

/** Returns whether it has started an update. */
export async function execute(
  deps: SetDeps,
  { set, cache: { inputs, previews, store, writer }, signal }: Pass,
  { fleet, plan, assigned, removals }: Decision,
  { stored, retained }: Report,
): Promise<boolean> {
  inputs.sourceCache.uses.cover(stored, retained);
  const hasUpdated = await writer.execute(set, fleet, plan, removals, signal);
  await store.deleteUnused(stored);
  await previews.deleteUnused(stored);
  const pinDeps = { ...deps, sourceCache: inputs.sourceCache };
  const leftBehind = assigned.flatMap(({ members }) => members).filter(({ key }) => !writer.written.has(key));
  await pinInPlace(pinDeps, set, leftBehind, signal);
  const archived = store.archive.list(stored).flatMap(({ references }) => references);
  if (retained) await deleteUnusedPins(pinDeps, set, retained, signal, archived);
  return hasUpdated;
}
