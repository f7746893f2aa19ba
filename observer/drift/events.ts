/** Describes drift and emits one event when it is first found. @module */
import type { Release } from "../../shared/api/mod.ts";
import type { EventRecorder } from "../../shared/kube/controller/mod.ts";
import { entryId, isObserved, type ManagedEntry } from "../../shared/status/inventory/mod.ts";
import { formatObjectCount } from "../live/mod.ts";
import { formatList } from "../../shared/base/format/mod.ts";
import type { DriftCache, DriftResult, StoredDrift } from "./cache.ts";
import { formatEntry } from "../../shared/api/state/mod.ts";

/** The most objects that get their own event in one reconcile. One more event summarizes the rest. */
const MAX_EVENTS = 5;

/** Names a drifted or missing object, and the field managers that changed it. */
export function describeDrift(entry: ManagedEntry, { state, changedBy = [] }: StoredDrift): string {
  const authors = changedBy.map(({ manager, time }) => time ? `${manager} at ${time}` : manager).join(", ");
  // The object of an observe-only Release may differ only because the source is ahead of the cluster, so its field
  // managers have not necessarily changed it.
  const verb = isObserved(entry) ? "managed" : "changed";
  return formatEntry(entry) + (state === "Missing" ? " (missing)" : authors && ` (${verb} by ${authors})`);
}

/**
 * Emits an event for each object whose drift is new, compared with the last report or the stored result. Call it after
 * the findings were stored.
 */
export function emitDriftEvents(
  events: EventRecorder,
  release: Release,
  checked: readonly { entry: ManagedEntry; finding: DriftResult | undefined }[],
  { reported }: DriftCache,
): void {
  const messages: string[] = [];
  for (const { entry, finding } of checked) {
    if (!finding || finding.state === "Unknown") continue;
    const id = entryId(entry);
    const drift: StoredDrift = finding;
    if (drift.state === "InSync") {
      reported.delete(id);
      continue;
    }
    if (isNewDrift(drift, reported.get(id) ?? entry.drift)) {
      const paths = drift.fields ? `: ${formatList(drift.fields)}` : "";
      messages.push(`${describeDrift(entry, drift)} differs from the render${paths}`);
    }
    reported.set(id, drift);
  }
  const omitted = messages.splice(MAX_EVENTS).length;
  if (omitted > 0) messages.push(`${formatObjectCount(omitted)} also drifted; see the ReleaseInventory`);
  for (const message of messages) events.event(release, "Warning", "Drifted", message);
}

function isNewDrift({ state, fields = [], changedBy = [] }: StoredDrift, old: StoredDrift | undefined): boolean {
  return state !== old?.state || fields.some((path) => !old.fields?.includes(path)) ||
    changedBy.some(({ manager }) => !old.changedBy?.some((author) => author.manager === manager));
}
