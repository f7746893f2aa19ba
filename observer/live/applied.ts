/** Determines from a Release's status which inventory entries have been applied. @module */
import { activeRender, appliedRender, type Release, type ReleaseInventory } from "../../shared/api/mod.ts";
import { isCurrent, selectMode } from "../../shared/api/state/mod.ts";
import { isObserved, type ManagedEntry, monitoredEntries, toRenderName } from "../../shared/status/inventory/mod.ts";
import { type Informer, keyOf } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";

/** Returns the Render of the current or latest rollout. `status.renderRef` changes only once that is fully applied. */
function currentRender(release: Release): string | undefined {
  return activeRender(release.status)?.renderRef ?? release.status?.renderRef;
}

/**
 * Reports whether the entry's Render, or its wave of that Render, is fully applied. The controller records both after
 * the apply, so a stale cache can only cause a false negative. An observed entry has no apply to wait for.
 */
export function isApplied(release: Release, entry: ManagedEntry): boolean {
  const status = release.status;
  if (!status || !isStarted(release, entry)) return false;
  if (isObserved(entry)) return true;
  // A correction that fails makes Applied False but keeps appliedGeneration, and must not stop the other checks.
  const isComplete = status.appliedGeneration !== undefined ||
    findCondition(status.conditions, "Applied")?.status === "True";
  if (status.renderRef === entry.renderRef && isComplete) return true;
  const wave = status.waves?.find((w) => w.wave === (entry.wave ?? 0));
  return wave !== undefined && wave.objects > 0 && wave.applied >= wave.objects;
}

/** Reports whether the controller has started to apply the entry's Render with the current spec. */
function isStarted(release: Release, entry: ManagedEntry): boolean {
  if (currentRender(release) !== entry.renderRef && !isObserved(entry)) return false;
  // A spec change that the controller has not observed, such as a new mutation, has not been applied.
  return release.status?.observedGeneration === undefined || isCurrent(release.status, release);
}

/**
 * Returns the entries that may be assessed before they are applied: the healthy ones in waves without a changed manifest. The
 * controller can then pass any number of such waves in one reconcile. If an apply modifies one of these objects after all, the
 * controller ignores its health until the live object confirms it.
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

/**
 * Returns a check of whether the controller has reported more of its apply since `release` was cached. A loop polls it while
 * an entry waits to be applied, because status writes do not trigger a reconcile.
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

/** Covers the status fields that the functions of this module read. */
function summarizeApply(release: Release): string {
  const { observedGeneration, appliedGeneration, renderRef, waves, conditions } = release.status ?? {};
  const { status, reason } = findCondition(conditions, "Applied") ?? {};
  const applied = waves?.map(({ wave, applied, objects }) => [wave, applied >= objects]);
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

/** Returns the entries that do not await deletion. A retired Release has no such entries. */
export function activeEntries(release: Release, entries: readonly ManagedEntry[]): ManagedEntry[] {
  if (release.spec.desiredState === "Retired") return [];
  if (describeEmptyRender(release) && entries.every(({ stale }) => stale)) return [];
  const current = currentRender(release);
  if (current === undefined || !entries.some((entry) => entry.renderRef === current)) return [...entries];
  // The inventory can be newer than the cached status, so also keep entries whose Render has not been observed yet.
  return entries.filter((entry) => entry.renderRef === current || !(entry.stale || wasObserved(entry)));
}

/** Returns the name of the Render that the entries belong to. The inventory can be older or newer than the status. */
export function findMonitoredRender(release: Release, entries: readonly ManagedEntry[]): string | undefined {
  const current = currentRender(release);
  const listed = entries.filter(({ stale }) => !stale);
  // Earlier versions did not mark stale entries, so the entries can belong to several Renders.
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

/** Reports whether a Render without objects to monitor is rolling out. Only the Release's status shows when it is applied. */
export function awaitsEmptyRender(release: Release, inventory: ReleaseInventory | undefined): boolean {
  return selectMode(release) === "Manage" && inventory !== undefined &&
    monitoredEntries(inventory).every(({ stale }) => stale) &&
    describeEmptyRender(release) === undefined;
}
