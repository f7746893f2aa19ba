/** Combines the Releases of one cluster, which a rollout updates and evaluates together. @module */
import type { ObservedMember } from "./members.ts";
import type { ClusterState } from "../plan/plan.ts";

/** A cluster of the set, with its Releases. */
export interface ObservedCluster extends ClusterState {
  members: readonly ObservedMember[];
}

/** Groups members by cluster. Held and blocked Releases are ignored, unless the cluster has no others. */
export function groupByCluster(all: readonly ObservedMember[]): ObservedCluster[] {
  return [...Map.groupBy(all, ({ cluster }) => cluster).values()].map((members) => {
    const active = members.filter((m) => !m.excluded);
    const blocked = members.find((m) => m.excluded === "Blocked");
    if (members.length === 1 || active.length === 0) return { ...blocked ?? members[0]!, members };
    const { cluster, steps, unreachableSince } = active[0]!;
    const existing = active.filter((m) => m.health !== "None");
    const unfinished = existing.filter((m) => m.health !== "Succeeded");
    const isRolledOut = existing.length > 0 && existing.every((m) => m.rolledOutAt !== undefined);
    return {
      cluster,
      steps,
      unreachableSince,
      members,
      current: active.every((m) => m.current),
      health: HEALTH_ORDER.find((health) => existing.some((m) => m.health === health)) ?? "None",
      rolledOutAt: isRolledOut ? Math.max(...existing.map((m) => m.rolledOutAt!)) : undefined,
      isUnconfirmed: existing.some((m) => m.isUnconfirmed),
      healthOutage: active.find((m) => m.healthOutage)?.healthOutage,
      awaitsSync: unfinished.length > 0 && unfinished.every((m) => m.awaitsSync),
      isPartlyBlocked: blocked !== undefined,
    };
  });
}

const HEALTH_ORDER = ["Failed", "Progressing", "Succeeded"] as const;
