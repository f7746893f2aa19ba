/**
 * Keeps a ReleaseSet from advancing on stale health. The health loop writes each Release's Healthy condition. If the
 * loop stops, the condition stays True, so it counts only while the loop sends heartbeats.
 * @module
 */
import type { ReleaseSet, ReleaseSetStatus } from "../../../shared/api/mod.ts";
import { listSteps } from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findCondition, setCondition } from "../../../shared/kube/controller/mod.ts";
import type { HeartbeatMonitor } from "../../../shared/status/heartbeat/mod.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import type { Plan } from "../../../shared/releaseset/steps/mod.ts";
import type { ObservedCluster } from "./cluster_state.ts";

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
      ? {
        status: "True",
        reason: "ObserverRecovered",
        message: "Soak time counts from the end of the observer's outage",
      } as const
      : { status: "False", reason: "ObserverDown", message: "The health loop has no recent heartbeat" } as const;
    status.conditions = setCondition(conditions, { type: HEALTH_OBSERVED, ...result, observedGeneration }, now);
  }
}

/**
 * Whether the plan must wait for the health loop's next heartbeat, because it promotes a revision or resumes updates.
 * The loop may have stopped just before a soak period ended, an approval arrived or a window opened, and its last
 * heartbeat would still look recent.
 */
export function awaitsHeartbeat(
  heartbeats: HeartbeatMonitor,
  set: ReleaseSet,
  { progress: { steps, revisions }, assignments, toUpdate }: Plan,
  observe: (revision: string) => readonly ObservedCluster[],
): boolean {
  // No pull request relies on the health of another.
  if (set.spec.items?.pullRequests) return false;
  // A restart of Convoy must not change the status.
  if (steps.some(({ reason }) => reason === "WaitingForObserver") && heartbeats.isStarting) return true;
  const before = listSteps(set);
  const promoted = revisions.filter(({ revision, passedSteps }) => {
    const known = set.status?.revisions?.find((other) => other.revision === revision)?.passedSteps ?? 0;
    return Math.min(passedSteps, steps.length - 1) > known;
  });
  const resumed = toUpdate.map((cluster) => assignments.get(cluster)!)
    .filter(({ step }) => steps[step - 1]!.trigger === "Promotion" && before[step - 1]?.state !== "Progressing");
  const trusted = [...new Set([...promoted, ...resumed].map(({ revision }) => revision))]
    .flatMap((revision) => observe(revision)).flatMap(({ members }) => members)
    .filter(({ current, health, healthOutage }) => current && health === "Succeeded" && !healthOutage);
  return !heartbeats.confirmHealth(`ReleaseSet ${keyOf(set)}`, trusted.map(({ live }) => live!));
}
