/** Emits the events for a change of a set's status. @module */
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { describeRevision, describeStep, listSteps } from "../../shared/api/state/mod.ts";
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
  emitPinExpiries(events, before, after);
  for (const { step, approvedBy, approvedAt } of listSteps(after)) {
    const known = earlier[step - 1];
    if (approvedBy !== undefined && (known?.approvedBy !== approvedBy || known.approvedAt !== approvedAt)) {
      events.event(after, "Normal", "Approved", `Step ${step} was approved by ${approvedBy}`);
    }
  }
}

function emitPinExpiries(events: EventRecorder, before: ReleaseSet, after: ReleaseSet): void {
  for (const { step, by, expiresAt } of after.spec.pins ?? []) {
    const pinned = listSteps(before)[step - 1];
    const current = listSteps(after)[step - 1];
    if (!expiresAt || pinned?.trigger !== "Pin" || !current || current.trigger === "Pin") continue;
    if (!after.status?.expired?.includes(expiresAt)) continue;
    const { revision } = current;
    const isDowngrade = current.trigger === "Unpin" && revision !== pinned.revision;
    const verb = isDowngrade ? "returns to" : revision === pinned.revision ? "stays at" : "continues with";
    const outcome = revision ? `${verb} revision ${describeRevision(after, revision)}` : "waits for a revision";
    const message = `The pin of ${describeStep(after, step)}${by ? ` by ${by}` : ""} expired at ${expiresAt}`;
    events.event(after, isDowngrade ? "Warning" : "Normal", "PinEnded", `${message}. The step ${outcome}`);
  }
}
