/** Reads the freeze of a Cluster. @module */
import type { Cluster } from "../kinds/types.ts";
import { hasExpired } from "./expiry.ts";

/** The query parameter of `/sync`, `/pin`, `/mutations` and `/lifecycle` with the reason for overriding a freeze. */
export const OVERRIDE_FREEZE = "overrideFreeze";

export type Freeze = NonNullable<Cluster["spec"]["freeze"]>;

/**
 * Returns the Cluster's freeze unless it has ended. Nothing writes to the Cluster at the end time, so a caller that waits
 * must requeue itself for `expiresAt`.
 * @param now ms since the epoch
 */
export function readFreeze(cluster: Pick<Cluster, "spec" | "status"> | undefined, now: number): Freeze | undefined {
  const freeze = cluster?.spec?.freeze;
  return cluster && hasExpired(cluster, freeze, now) ? undefined : freeze;
}

/** Returns a sentence such as `Cluster prod is frozen until 2026-01-31T15:04:05Z by ann (sale)`. */
export function describeFreeze(clusterName: string, { expiresAt, by, reason }: Freeze): string {
  return `Cluster ${clusterName} is frozen until ${expiresAt}${by ? ` by ${by}` : ""} (${reason})`;
}
