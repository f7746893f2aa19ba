/** Implements `spec.maxPrune`, which limits how many objects may be pruned without confirmation. @module */
import { PRUNE_CONFIRMED, pruneToken, type Release, type ReleaseStatus } from "../../api/mod.ts";

/**
 * Whether a prune exceeds the limit.
 *
 * @param count objects that would be deleted
 * @param before objects that the Release had before, the base of a percentage
 */
export function isOverLimit(count: number, before: number, max: Release["spec"]["maxPrune"]): boolean {
  if (max === undefined || count === 0) return false;
  return typeof max === "number" ? count > max : count * 100 > Number(max.replace("%", "")) * before;
}

/**
 * Whether a user has confirmed the prune of the current rollout. The confirmation is an annotation that identifies one
 * rollout, so it survives a restart and does not carry over to a later rollout.
 */
export function isConfirmed({ metadata }: Pick<Release, "metadata">, status: ReleaseStatus): boolean {
  const token = pruneToken(status);
  return token !== undefined && metadata.annotations?.[PRUNE_CONFIRMED] === token;
}
