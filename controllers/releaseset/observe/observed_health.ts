/** Keeps a ReleaseSet from advancing on health that no running health loop stands behind. @module */
import type { ReleaseSet, ReleaseSetStatus } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findCondition, setCondition } from "../../../shared/kube/controller/mod.ts";
import type { HeartbeatMonitor } from "../../../shared/status/heartbeat/mod.ts";
import type { ObservedMember } from "./members.ts";
import type { Plan } from "../plan/plan.ts";

/** The condition that records an outage of the health loop, until the rollout has finished. */
const HEALTH_OBSERVED = "HealthObserved";

/** Returns when the last outage during this rollout ended, in ms, or 0. Soak time counts from then. */
export function getObservedSince({ status }: ReleaseSet, now: number): number {
  const condition = findCondition(status?.conditions, HEALTH_OBSERVED);
  return !condition ? 0 : condition.status === "True" ? Date.parse(condition.lastTransitionTime) : now;
}

/** Adds, updates or removes the condition `HealthObserved`. */
export function recordOutage(
  heartbeats: HeartbeatMonitor,
  status: ReleaseSetStatus,
  plan: Plan,
  members: readonly ObservedMember[],
  now: number,
): void {
  const { conditions = [], observedGeneration = 0 } = status;
  // Only updated Releases soak, so the outage of a shard that has none of them does not restart the soak time.
  const updated = members.flatMap((m) => m.current && m.live || []);
  const isUp = updated.length > 0
    ? updated.every((release) => heartbeats.isUp("health", release))
    : heartbeats.isUp("health");
  if (plan.status === "True") status.conditions = conditions.filter(({ type }) => type !== HEALTH_OBSERVED);
  else if (isUp ? findCondition(conditions, HEALTH_OBSERVED) : !heartbeats.isStarting) {
    const result = isUp
      ? { status: "True", reason: "ObserverRecovered", message: "Soak time counts from the end of the outage" } as const
      : { status: "False", reason: "ObserverDown", message: "The health loop has no recent heartbeat" } as const;
    status.conditions = setCondition(conditions, { type: HEALTH_OBSERVED, ...result, observedGeneration }, now);
  }
}

/**
 * Whether the plan must be postponed until the next heartbeat. The end of a soak period, an approval or a window can come
 * just after the health loop has died.
 */
export function awaitsHeartbeat(
  heartbeats: HeartbeatMonitor,
  set: ReleaseSet,
  plan: Plan,
  members: readonly ObservedMember[],
): boolean {
  // A restart of Convoy must not change the status.
  if (plan.reason === "WaitingForObserver") return heartbeats.isStarting;
  const { conditions, steps } = set.status ?? {};
  const finishesStep = plan.steps.some(({ state }, i) => state === "Done" && steps?.[i]?.state !== "Done");
  const resumes = plan.toUpdate.length > 0 && findCondition(conditions, "RolloutSucceeded")?.reason !== "Progressing";
  if (!finishesStep && !resumes) return false;
  const trusted = members.filter((m) => m.current && m.health === "Succeeded" && !m.healthOutage);
  return !heartbeats.confirmHealth(`ReleaseSet ${keyOf(set)}`, trusted.map((m) => m.live!));
}
