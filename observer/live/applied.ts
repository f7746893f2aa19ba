/** Determines from a Release's status which inventory entries have been applied. @module */
import { activeRender, appliedRender, type Release, type ReleaseInventory } from "../../shared/api/mod.ts";
import { isAppliedDespiteRefusal, isCurrent, selectMode } from "../../shared/api/state/mod.ts";
import {
  entryId,
  isObserved,
  type ManagedEntry,
  monitoredEntries,
  toRenderName,
} from "../../shared/status/inventory/mod.ts";
import { type Informer, keyOf } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";

/**
 * Returns the Render of the running or latest rollout. `status.renderRef` alone would lag, because it changes only once
 * that Render is fully applied.
 */
function currentRender(release: Release): string | undefined {
  return activeRender(release.status)?.renderRef ?? release.status?.renderRef;
}

/**
 * Reports whether the entry's Render, or its wave of that Render, is fully applied. The Release controller records both
 * after the apply, so a stale cached Release can only cause a false negative. An entry of an observe-only Release
 * counts as applied, because no apply will follow.
 */
export function isApplied(release: Release, entry: ManagedEntry): boolean {
  const status = release.status;
  if (!status || !isStarted(release, entry)) return false;
  if (isObserved(entry)) return true;
  // A failed drift correction makes Applied False, but leaves appliedGeneration set. The Render then still counts as
  // applied, so that the loops continue to check its objects.
  const isComplete = status.appliedGeneration !== undefined ||
    findCondition(status.conditions, "Applied")?.status === "True";
  if (status.renderRef === entry.renderRef && isComplete) return true;
  const wave = status.waves?.find((w) => w.wave === (entry.wave ?? 0));
  return wave !== undefined && wave.objects > 0 && wave.applied >= wave.objects;
}

/** Reports whether the entry can be checked for drift. Unlike its health, that does not depend on the rest of its wave. */
export function isCheckable(release: Release, entry: ManagedEntry): boolean {
  return isApplied(release, entry) ||
    isStarted(release, entry) && isAppliedDespiteRefusal(release.status, entryId(entry), entry.wave);
}

/** Reports whether the controller has started to apply the entry's Render with the current spec. */
function isStarted(release: Release, entry: ManagedEntry): boolean {
  if (currentRender(release) !== entry.renderRef && !isObserved(entry)) return false;
  // A spec change that the controller has not observed, such as a new mutation, has not been applied.
  return release.status?.observedGeneration === undefined || isCurrent(release.status, release);
}

/**
 * Returns the entries that the health loop may assess before they are applied: the healthy or suspended ones in waves
 * in which no manifest has changed. The results of all such waves then take one write at the start of the rollout, and
 * the Release controller can pass any number of these waves in one reconcile.
 *
 * The controller counts such a result only after the wave's apply. If that apply modifies the object after all, for
 * example to undo drift, the controller reads the live object until it agrees with the inventory.
 */
export function findUnchangedWaveEntries(release: Release, entries: readonly ManagedEntry[]): Set<ManagedEntry> {
  const waves = [...Map.groupBy(entries, ({ wave = 0 }) => wave).values()];
  const unchanged = waves.length > 1 ? waves.filter((wave) => wave.every((entry) => entry.unchanged)).flat() : [];
  return new Set(
    unchanged.filter((entry) =>
      (entry.state === "Healthy" || entry.state === "Suspended") && isStarted(release, entry)
    ),
  );
}

/** Both loops poll the awaited entries. A result is valid for one version of the Release, and is freed with its inventory. */
const awaitedEntries = new WeakMap<ReleaseInventory, { version: string | undefined; ids: ReadonlySet<string> }>();

/**
 * Returns the IDs of the entries that a running rollout has yet to apply. A change of their objects is usually that
 * apply, and no result counts for their Render until the Release's status records it.
 */
export function findAwaitedEntries(release: Release, inventory: ReleaseInventory | undefined): ReadonlySet<string> {
  if (!inventory || selectMode(release) !== "Manage" || !isRollingOut(release)) return new Set();
  const version = release.metadata.resourceVersion;
  const known = awaitedEntries.get(inventory);
  if (known && known.version === version) return known.ids;
  const entries = monitoredEntries(inventory).filter(({ stale }) => !stale);
  const unchanged = findUnchangedWaveEntries(release, entries);
  const awaited = entries.filter((entry) => !wasObserved(entry) && !isApplied(release, entry) && !unchanged.has(entry));
  const ids = new Set(awaited.map(entryId));
  if (ids.size > 0) awaitedEntries.set(inventory, { version, ids });
  return ids;
}

/**
 * Returns a function that reports whether the Release controller has recorded more of its apply than `release` shows.
 * Status writes trigger no reconcile, so a loop polls this function while it waits for an apply. The function reads
 * only the informer cache, so a poll costs neither a request nor a reconcile.
 */
export function checkApplyProgress(releases: Informer<Release>, release: Release): () => boolean {
  const key = keyOf(release);
  const before = summarizeApply(release);
  let version = release.metadata.resourceVersion;
  return () => {
    const latest = releases.get(key);
    if (!latest || latest.metadata.resourceVersion === version) return false;
    version = latest.metadata.resourceVersion;
    return summarizeApply(latest) !== before;
  };
}

/** Serializes the status fields that decide whether an entry is applied, so that two versions can be compared. */
function summarizeApply(release: Release): string {
  const { observedGeneration, appliedGeneration, renderRef, waves, conditions } = release.status ?? {};
  const { status, reason } = findCondition(conditions, "Applied") ?? {};
  const applied = waves?.map(({ wave, applied, objects, unapplied }) => [wave, applied >= objects, unapplied]);
  return JSON.stringify([
    currentRender(release),
    renderRef,
    observedGeneration,
    appliedGeneration,
    status,
    reason,
    applied,
  ]);
}

/**
 * Returns the entries that do not await deletion, for example by pruning. All objects of a retired Release await
 * deletion.
 */
export function activeEntries(release: Release, entries: readonly ManagedEntry[]): ManagedEntry[] {
  if (release.spec.desiredState === "Retired") return [];
  if (describeEmptyRender(release) && entries.every(({ stale }) => stale)) return [];
  const current = currentRender(release);
  if (current === undefined || !entries.some((entry) => entry.renderRef === current)) return [...entries];
  // An entry of another Render is either left over from an earlier one, or belongs to a later one that the cached
  // status does not show yet. It is left over if it is marked stale, or if a loop has a result for it at that Render.
  return entries.filter((entry) => entry.renderRef === current || !(entry.stale || wasObserved(entry)));
}

/**
 * Returns the name of the Render that the entries belong to. That is not always the Render in the Release's status,
 * because the cached inventory can be older or newer than the cached Release.
 */
export function findMonitoredRender(release: Release, entries: readonly ManagedEntry[]): string | undefined {
  const current = currentRender(release);
  const listed = entries.filter(({ stale }) => !stale);
  // Earlier versions of Convoy did not mark stale entries, so `listed` can contain entries of several Renders.
  if (entries.length === 0 || listed.some(({ renderRef }) => renderRef === current)) return current;
  return toRenderName((listed[0] ?? entries[0]!).renderRef);
}

/** Reports whether either loop has observed the entry at its `renderRef`, which shows that the Render was applied. */
function wasObserved(entry: ManagedEntry): boolean {
  return entry.assessedRenderRef === entry.renderRef || entry.drift?.checkedRenderRef === entry.renderRef;
}

/** Returns the condition message for a Release without objects. */
export function describeEmptyRelease(verb: "assess" | "check", { spec }: Release): string {
  return `There is nothing to ${verb}: ${
    spec.desiredState === "Retired"
      ? "the Release is retired"
      : spec.observeOnly
      ? "no object has been rendered"
      : "no object has been applied yet"
  }`;
}

/** Reports whether the controller can be expected to apply pending entries, because its rollout is not blocked. */
export function isRollingOut(release: Release): boolean {
  const applied = findCondition(release.status?.conditions, "Applied");
  if (!applied || applied.reason === "RollingBack") return true;
  return applied.status === "True" || (applied.status === "Unknown" && applied.reason === "Progressing");
}

/**
 * Returns the message of `InSync` and `Healthy` if the active Render is applied and has no objects to monitor, and undefined
 * otherwise.
 */
export function describeEmptyRender(release: Release): string | undefined {
  const { status } = release;
  const applied = appliedRender(status);
  if (!applied || applied !== activeRender(status) || status?.waves?.length || selectMode(release) !== "Manage") {
    return undefined;
  }
  return applied.objects > 0
    ? "The Render has only hooks or a chart's crds/, which are not monitored"
    : "The Render has no objects";
}

/**
 * Reports whether the Release has no objects to monitor, and its status does not show an applied empty Render yet.
 * Applying such a Render causes no event for an object or entry, so the loops must poll the status.
 */
export function awaitsEmptyRender(release: Release, inventory: ReleaseInventory | undefined): boolean {
  return selectMode(release) === "Manage" && inventory !== undefined &&
    monitoredEntries(inventory).every(({ stale }) => stale) &&
    describeEmptyRender(release) === undefined;
}
