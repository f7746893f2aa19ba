/** Events and metrics for status changes. @module */
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import type { Metrics } from "../../../shared/base/runtime/mod.ts";
import { type EventRecorder, findCondition } from "../../../shared/kube/controller/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import { rolloutCounter } from "../common/metrics.ts";
import { type AppliedReason, isRollbackReason, nameRender } from "../../../shared/api/state/mod.ts";
import type { EventReason } from "../common/reasons.ts";

interface PendingEvent {
  type: "Normal" | "Warning";
  reason: AppliedReason | EventReason;
  message: string;
}

export function emitStatusEvents(
  { events, metrics }: { events: EventRecorder; metrics: Metrics },
  release: Release,
  status: ReleaseStatus,
): void {
  for (const { type, reason, message } of statusEvents(release, status)) events.event(release, type, reason, message);
  const rollout = findChangedCondition("RolloutSucceeded", release.status, status);
  if (rollout && rollout.status !== "Unknown" && rollout.reason !== "RollingBack") {
    rolloutCounter(metrics).inc({ result: rollout.reason });
  }
}

/**
 * Returns the events for a status change. They report only results. The API server emits the events for requests,
 * because it knows which user made them.
 */
export function statusEvents(release: Release, after: ReleaseStatus): PendingEvent[] {
  const { status: before = {}, spec } = release;
  const pending: PendingEvent[] = [];
  const applied = findChangedCondition("Applied", before, after);
  if (applied) {
    const { status, reason, message } = applied;
    pending.push({ type: status === "False" ? "Warning" : "Normal", reason: reason as AppliedReason, message });
  }
  const addResultEvent = (type: "RolloutSucceeded" | "LifecycleSucceeded", failure: EventReason, isNew = false) => {
    const condition = findChangedCondition(type, before, after) ??
      (isNew ? findCondition(after.conditions, type) : undefined);
    // A rollback needs no event here, because the event for Applied already reports it.
    if (!condition || condition.status === "Unknown" || isRollbackReason(condition.reason)) return;
    const { message } = condition;
    pending.push(
      condition.status === "True"
        ? { type: "Normal", reason: type, message }
        : { type: "Warning", reason: failure, message },
    );
  };
  addResultEvent("RolloutSucceeded", "RolloutFailed");
  addResultEvent("LifecycleSucceeded", "LifecycleFailed", before.lifecycle?.id !== after.lifecycle?.id);
  const { retries = 0 } = after.remediation ?? {};
  if (retries > (before.remediation?.retries ?? 0)) {
    const revision = nameRender({ release, status: after }, after.remediation!);
    pending.push({ type: "Normal", reason: "RolloutRetried", message: `Starting retry ${retries} of ${revision}` });
  }
  if (before.pin && !after.pin && spec.pin) {
    const { revision, renderRef, expiresAt } = spec.pin;
    const message = `The pin to ${revision ?? renderRef} expired at ${expiresAt}`;
    pending.push({ type: "Normal", reason: "PinEnded", message });
  }
  const names = new Set(spec.mutations?.map((m) => m.name));
  const expired = (before.mutations ?? []).filter((m) =>
    names.has(m.name) && !after.mutations?.some((a) => a.name === m.name)
  );
  if (expired.length > 0) {
    const texts = expired.map((m) => `${m.name} at ${m.expiresAt}`);
    pending.push({ type: "Normal", reason: "MutationEnded", message: `Mutations expired: ${formatList(texts)}` });
  }
  return pending;
}

function findChangedCondition(type: string, before: ReleaseStatus | undefined, after: ReleaseStatus) {
  const a = findCondition(before?.conditions, type);
  const b = findCondition(after.conditions, type);
  // WaitingForSync hides the earlier rollout's success. Its reappearance for the same Render is not a new result.
  if (a?.reason === "WaitingForSync" && b?.reason === "Succeeded" && before?.renderRef === after.renderRef) return;
  return b && (a?.status !== b.status || a.reason !== b.reason) ? b : undefined;
}
