import type { ClusterSpec } from "../kinds/cluster.ts";

/**
 * The value that `qps` or `burst` takes if a Cluster sets only the other one. Convoy 0.1.0 wrote the same values to
 * Clusters as defaults, and admission compares with them to recognize such Clusters.
 */
export const RATE_LIMIT_FALLBACKS = { qps: 50, burst: 100 } as const;

/** Returns a Cluster's fixed rate limit, or undefined if it has none. */
export function getRateLimit(
  { qps, burst }: Pick<ClusterSpec, "qps" | "burst"> = {},
): { qps: number; burst: number } | undefined {
  if (qps === undefined && burst === undefined) return undefined;
  return { qps: qps ?? RATE_LIMIT_FALLBACKS.qps, burst: burst ?? RATE_LIMIT_FALLBACKS.burst };
}
