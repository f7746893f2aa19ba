/** Decides how long a Release waits where the tool that it replaces has no time limit. @module */
import { DEFAULT_ROLLOUT_TIMEOUT } from "../durations.ts";
import type { Release } from "../kinds/types.ts";

/** A retry would interrupt a slow migration, so only a hook or a rollout that hangs should reach this limit. */
const EXTENDED_LIMIT_MS = 3_600_000;

/** Returns the limit in ms up to which `spec.timeout` is extended, if it is. A timeout that a user has changed is not. */
export function getExtendedLimit({ spec }: Pick<Release, "spec">): number | undefined {
  return spec.convertedFrom?.noTimeout && spec.timeout === DEFAULT_ROLLOUT_TIMEOUT ? EXTENDED_LIMIT_MS : undefined;
}
