/** Fills in the status fields that version 0.1.0 did not write. @module */
import { activeRender, pendingFetchRequest, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { activeMutations } from "../../../shared/cluster/apply/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { conditionStatus, hasSucceeded, rolloutStatus } from "../../../shared/release/common/mod.ts";
import { overridesDigest } from "../../../shared/release/desired/mod.ts";
import type { StatusBuilder } from "./builder.ts";

/** Derives the fields from the conditions, so that upgrading Convoy reapplies nothing that was already applied. */
export function migrateStatus({ release, status, wallTime }: StatusBuilder): void {
  const active = activeRender(status);
  if (!active || status.appliedOverrides !== undefined) return;
  const applied = findCondition(status.conditions, "Applied");
  const { reason = "" } = applied ?? {};
  const request = release.metadata.annotations?.[SYNC_REQUESTED_AT];
  // Version 0.1.0 recorded no handled sync requests and never requested a fetch, so only one with a fetch is new.
  if (!pendingFetchRequest(release)) status.handledSyncRequest = request;
  const names = (list: readonly { name: string }[] = []) => list.map((m) => m.name).join();
  const hasSameMutations = names(status.mutations) === names(activeMutations(release, wallTime));
  status.appliedOverrides = hasSameMutations ? overridesDigest(release, wallTime) : "unknown";
  const isUnfinished = ["Progressing", "ApplyFailed", "OwnershipConflict"].includes(reason) ||
    (applied?.status !== "True" && (conditionStatus(status, "LifecycleSucceeded") ?? "True") !== "True");
  if (status.renderRef === active.renderRef && !isUnfinished) status.appliedGeneration = applied?.observedGeneration;
  const isEmpty = status.renderRef === undefined && !status.waves?.length && hasSucceeded(status);
  if (reason === "Retired" || isEmpty) status.interruptedBy = "Retirement";
  else if (reason === "Suspended" && rolloutStatus(status) === "Unknown") {
    status.interruptedBy = "Suspend";
  }
}
