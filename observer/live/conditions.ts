/** Helpers that build the `InSync` and `Healthy` conditions. @module */
import { TargetError } from "../../shared/cluster/target/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { TransportError } from "../../shared/kube/client/mod.ts";
import type { ConditionResult } from "../../shared/status/release/mod.ts";

export function unknownCondition(reason: string, message: string): ConditionResult {
  return { status: "Unknown", reason, message };
}

/**
 * Returns the condition for an error that makes the target cluster unusable, or undefined for other errors. Connection
 * errors get a constant message, so that retries do not cause status writes.
 *
 * @param reason The reason to report if the problem is not connectivity, such as a missing or suspended Cluster.
 */
export function classifyClusterError(error: unknown, reason: string): ConditionResult | undefined {
  if (error instanceof TargetError && error.reason !== "ClusterUnreachable") {
    return unknownCondition(reason, error.message);
  }
  if (error instanceof TargetError || error instanceof TransportError) {
    return unknownCondition("ClusterUnreachable", "The target cluster is unreachable");
  }
  return undefined;
}

export function formatObjectCount(n: number): string {
  return formatCount(n, "object");
}
