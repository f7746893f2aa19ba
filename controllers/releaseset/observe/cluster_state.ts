/** Combines the Releases of one cluster, which a rollout updates and evaluates together. @module */
import type { ClusterState } from "../../../shared/releaseset/steps/mod.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";

/** A cluster of the set, with its Releases. */
export interface ObservedCluster extends ClusterState {
  members: readonly ObservedMember[];
}

const HEALTH_ORDER = ["Failed", "Progressing", "Succeeded"] as const;

/** Groups members by cluster. Held and blocked Releases are ignored, unless the cluster has no others. */
export function groupByCluster(all: readonly ObservedMember[]): ObservedCluster[] {
  return [...Map.groupBy(all, ({ cluster }) => cluster).values()].map((members) => {
    const active = members.filter((m) => !m.excluded);
    if (members.length === 1 || active.length === 0) {
      const hasCause = (excluded: ObservedMember["excluded"]) => members.find((m) => m.excluded === excluded);
      return { ...hasCause("Blocked") ?? hasCause("Held") ?? members[0]!, members };
    }
    const { cluster, steps, unreachableSince, isFrozen } = active[0]!;
    const existing = active.filter((m) => m.health !== "None");
    const unfinished = existing.filter((m) => m.health !== "Succeeded");
    const latest = (times: (number | undefined)[]) =>
      times.length > 0 && !times.includes(undefined) ? Math.max(...times as number[]) : undefined;
    const updated = members.filter((m) => m.lastUpdate);
    return {
      cluster,
      steps,
      unreachableSince,
      isFrozen,
      members,
      current: active.every((m) => m.current),
      health: HEALTH_ORDER.find((health) => existing.some((m) => m.health === health)) ?? "None",
      isFailureFinal: existing.some((m) => m.isFailureFinal),
      rolledOutAt: latest(existing.map((m) => m.rolledOutAt)),
      steadySince: latest(existing.map((m) => m.steadySince)),
      stall: (existing.find((m) => m.stall === "Retrying") ?? existing.find((m) => m.stall))?.stall,
      stallCause: existing.find((m) => m.stallCause)?.stallCause,
      steadyCause: existing.toSorted((a, b) => (b.steadySince ?? 0) - (a.steadySince ?? 0))[0]?.steadyCause,
      settlesAt: latest(existing.flatMap((m) => m.settlesAt ?? [])),
      podsUnknown: existing.find((m) => m.podsUnknown)?.podsUnknown,
      isDown: existing.some((m) => m.isDown),
      hasFailingPods: existing.some((m) => m.hasFailingPods),
      tolerated: existing.find((m) => m.tolerated)?.tolerated,
      controllerWait: existing.find((m) => m.controllerWait)?.controllerWait,
      difference: (existing.find((m) => m.difference?.isInPods) ?? existing.find((m) => m.difference))?.difference,
      isUnconfirmed: existing.some((m) => m.isUnconfirmed),
      healthOutage: active.find((m) => m.healthOutage)?.healthOutage,
      driftOutage: active.find((m) => m.driftOutage)?.driftOutage,
      awaitsSync: unfinished.length > 0 && unfinished.every((m) => m.awaitsSync),
      ...unfinished.some((m) => m.overwrites) && { overwrites: true },
      lastUpdate: updated.sort((a, b) => a.age - b.age)[0]?.lastUpdate,
    };
  });
}
