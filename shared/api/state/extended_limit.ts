/** Extends the rollout timeout of a converted Release whose Argo CD or Flux object had no time limit. @module */
import { DEFAULT_ROLLOUT_TIMEOUT } from "../durations.ts";
import type { Release } from "../kinds/types.ts";

/**
 * The limit is long, so that only a hook or a rollout that hangs reaches it. With a shorter one, the retry after the
 * timeout could interrupt a slow database migration.
 */
const EXTENDED_LIMIT_MS = 3_600_000;

/**
 * Returns the limit in ms up to which `spec.timeout` is extended. Returns undefined if the other tool had a time limit,
 * or if a user has changed `spec.timeout` from its default.
 */
export function getExtendedLimit({ spec }: Pick<Release, "spec">): number | undefined {
  return spec.convertedFrom?.noTimeout && spec.timeout === DEFAULT_ROLLOUT_TIMEOUT ? EXTENDED_LIMIT_MS : undefined;
}
