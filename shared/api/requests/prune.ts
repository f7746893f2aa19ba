/** Confirmation of a prune that exceeds `spec.maxPrune`. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";

/** Release annotation that holds the confirmed {@link pruneToken}. The API server sets it on /sync. */
export const PRUNE_CONFIRMED = "convoy.kumodo.io/prune-confirmed";

/**
 * Identifies a rollout by its Render and the time that Render became active, so that a confirmation does not carry over
 * to a later rollout of the same Render.
 */
export function pruneToken({ renders }: Pick<ReleaseStatus, "renders">): string | undefined {
  const row = renders?.at(-1);
  return row && `${row.renderRef} ${row.time}`;
}
