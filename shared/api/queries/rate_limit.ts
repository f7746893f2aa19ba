import type { ClusterSpec } from "../kinds/cluster.ts";

/**
 * The default for `qps` or `burst` if a Cluster sets only one of the two. Convoy 0.1.0 stored these defaults in the
 * Cluster's spec. The API server therefore preserves these values if an applied manifest omits the fields.
 */
export const RATE_LIMIT_FALLBACKS = { qps: 50, burst: 100 } as const;

/** Returns a Cluster's fixed rate limit, or undefined if it has none. */
export function getRateLimit(
  { qps, burst }: Pick<ClusterSpec, "qps" | "burst"> = {},
): { qps: number; burst: number } | undefined {
  if (qps === undefined && burst === undefined) return undefined;
  return { qps: qps ?? RATE_LIMIT_FALLBACKS.qps, burst: burst ?? RATE_LIMIT_FALLBACKS.burst };
}
