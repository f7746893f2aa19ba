/** Decides how long a rollout may take. @module */
import { durationMs, type InventoryEntry } from "../../../shared/api/mod.ts";
import { getExtendedLimit } from "../../../shared/api/state/mod.ts";
import { isContainerFailure } from "../../../shared/cluster/health/mod.ts";
import { isHealthyOrSuspended, rolloutStatus } from "../../../shared/release/common/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { Wave } from "./evaluate.ts";

/**
 * Returns the rollout's timeout in ms, which is normally `spec.timeout`.
 *
 * A Release gets more time if it was converted from an Argo CD or Flux object without a timeout, and `spec.timeout` has
 * its default. The timeout then counts from the end of the latest wave. It also starts over while all unhealthy objects
 * are progressing and no Pod fails. The total cannot exceed `EXTENDED_LIMIT_MS`.
 */
export function getRolloutTimeout(
  { release, status, now, inventory }: Uses<"release" | "status" | "now" | "inventory">,
  waves: readonly Wave[],
  startedAt: number,
): number {
  const timeout = durationMs(release.spec.timeout);
  const limit = getExtendedLimit(release);
  if (!limit) return timeout;
  const awaited = managedEntries(inventory())
    .filter(({ stale, state }) => !stale && state !== undefined && !isHealthyOrSuspended(state));
  const progressAt = awaited.length > 0 && awaited.every(isProgressing) && rolloutStatus(status) === "Unknown"
    ? now
    : Math.max(startedAt, ...waves.map(({ finishedAt }) => Date.parse(finishedAt ?? "") || 0));
  // Count the limit from the rollout's first attempt, so that a retry does not reset it.
  const limitAt = Date.parse(status.history?.at(-1)?.startedAt ?? "") + limit || 0;
  return Math.max(timeout, Math.min(progressAt + timeout, limitAt) - startedAt);
}

function isProgressing({ state, pods, cause = "" }: InventoryEntry): boolean {
  // A failing probe or a wait for a node is normal while a Pod starts, so it still counts as progress.
  return state === "Progressing" && !pods?.fault && !isContainerFailure(cause);
}
