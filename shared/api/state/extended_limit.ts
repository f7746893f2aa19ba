/** Extends the rollout timeout of a converted Release whose Argo CD or Flux object had no time limit. @module */
import { DEFAULT_ROLLOUT_TIMEOUT } from "../durations.ts";
import type { Release } from "../kinds/types.ts";

/**
 * The extended timeout is one hour, so that only a hook or a rollout that hangs reaches it. With a shorter one, the
 * retry after the timeout could interrupt a slow database migration.
 */
const EXTENDED_LIMIT_MS = 3_600_000;

/**
 * Returns an extended timeout, in ms, for a hook or a rollout that still makes progress. It replaces `spec.timeout` if
 * that field has its default and the Release's Argo CD or Flux object has no timeout. Otherwise, the result is
 * undefined.
 */
export function getExtendedLimit({ spec }: Pick<Release, "spec">): number | undefined {
  return spec.convertedFrom?.noTimeout && spec.timeout === DEFAULT_ROLLOUT_TIMEOUT ? EXTENDED_LIMIT_MS : undefined;
}
