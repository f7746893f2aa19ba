/** Detects that the progress in a Release's status is out of date, where no event would. @module */
import type { ReleaseInventory } from "../../../shared/api/mod.ts";
import { hasSucceeded, isActionRunning } from "../common/queries.ts";
import type { Uses } from "../context.ts";

/**
 * Returns a check of whether a delayed status write is due, or an unfinished rollout or action has a new health message to
 * report. Unlike a requeue delay, a check puts the Release ahead of those whose rollout has not started.
 *
 * @param seen the cached inventory at the start of the reconcile
 * @param dueAt the time of the delayed write in ms, if there is one
 */
export function checkProgress(
  { releases, inventories, writer, clock }: Uses<"releases" | "inventories" | "writer" | "clock">,
  key: string,
  seen: ReleaseInventory | undefined,
  dueAt: number | undefined,
): (() => boolean) | undefined {
  // The delayed write will contain the newest messages.
  if (dueAt !== undefined && dueAt > clock.now()) return () => clock.now() >= dueAt;
  const cached = releases.get(key), status = cached && writer.writeCache.newest(cached).status;
  if (!status || hasSucceeded(status) && !isActionRunning(status)) return undefined;
  return checkMessages(inventories, key, seen?.metadata.resourceVersion, summarizeMessages(seen));
}

function checkMessages(
  inventories: Uses<"inventories">["inventories"],
  key: string,
  version: string | undefined,
  before: string,
): () => boolean {
  return () => {
    const inventory = inventories.get(key);
    if (inventory?.metadata.resourceVersion === version) return false;
    version = inventory?.metadata.resourceVersion;
    return summarizeMessages(inventory) !== before;
  };
}

/** Joins the messages and causes that conditions quote: those of hooks and of unhealthy objects. */
function summarizeMessages(inventory: ReleaseInventory | undefined): string {
  return [...inventory?.inventory ?? [], ...inventory?.hooks ?? []]
    .flatMap(({ state, message, cause }) => state && state !== "Healthy" ? [message, cause] : []).join("\n");
}
