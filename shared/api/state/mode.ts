/** Selects what the Release controller does with a Release. @module */
import type { Release } from "../kinds/types.ts";

export type Mode = "Delete" | "Retire" | "Observe" | "Manage";

/** An observe-only Release changes nothing on its cluster, so a retirement waits until the observation ends. */
export function selectMode({ metadata, spec }: Pick<Release, "metadata" | "spec">): Mode {
  if (metadata.deletionTimestamp !== undefined) return "Delete";
  if (spec.observeOnly) return "Observe";
  return spec.desiredState === "Retired" ? "Retire" : "Manage";
}

/**
 * Whether the Release was converted from an Argo CD or Flux object and has `spec.observeOnly`. This does not imply that
 * the tool still deploys the application: `readDeployer` answers that.
 */
export function isObservedApplication({ spec }: Pick<Release, "spec">): boolean {
  return spec.observeOnly === true && spec.convertedFrom !== undefined;
}
