/** Emits the events for a change of a set's status. @module */
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { listSteps } from "../../shared/api/state/mod.ts";
import { type EventRecorder, findCondition } from "../../shared/kube/controller/mod.ts";

export function emitEvents(events: EventRecorder, before: ReleaseSet, after: ReleaseSet): void {
  const isSameRevision = before.status?.revision === after.status?.revision;
  for (const type of ["RolloutSucceeded", "DeletionBlocked", "EmptySteps"]) {
    const [a, b] = [before, after].map(({ status }) => findCondition(status?.conditions, type));
    // Every rollout that has an empty step gets its own warning.
    const repeats = type === "EmptySteps" && (a?.message !== b?.message || !isSameRevision);
    if (!b || (a?.status === b.status && a.reason === b.reason && !repeats)) continue;
    const isWarning = b.status === "False" || type !== "RolloutSucceeded" || b.reason === "WaitingForClusters";
    events.event(after, isWarning ? "Warning" : "Normal", type === "DeletionBlocked" ? type : b.reason, b.message);
  }
  const earlier = listSteps(before);
  for (const { step, approvedBy, approvedAt } of listSteps(after)) {
    const known = earlier[step - 1];
    if (approvedBy !== undefined && (known?.approvedBy !== approvedBy || known.approvedAt !== approvedAt)) {
      events.event(after, "Normal", "Approved", `Step ${step} was approved by ${approvedBy}`);
    }
  }
}
