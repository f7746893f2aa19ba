/** Selects the objects that a reconcile sends: those without a cached result. @module */
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { runsToCompletion } from "../../../shared/render/pipeline/mod.ts";
import {
  entryId,
  isManifestAssessed,
  managedEntries,
  type ManagedEntry,
} from "../../../shared/status/inventory/mod.ts";
import { isAppliedDespiteRefusal } from "../../../shared/api/state/mod.ts";
import { recentCorrections } from "../../../shared/status/release/mod.ts";
import { type ApplyCache, awaitsDependency } from "../caches/apply_cache.ts";
import { correctsDrift, restoresDeleted } from "../caches/drift_cache.ts";
import { requeueDelay } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem, DesiredState } from "../../../shared/release/desired/mod.ts";

type SelectContext = Uses<
  "release" | "status" | "now" | "target" | "inventory" | "peers" | "applyCache" | "driftCache" | "hookCache"
>;

/**
 * Selects the objects to send by removing their cached apply results, because only objects without a result are sent.
 * After a restart, it first rebuilds the results from the status and the inventory. Returns whether failed objects are
 * retried in this reconcile.
 */
export function selectObjects(ctx: SelectContext, { plan, items, rendered: { renderRef } }: DesiredState): boolean {
  const { release, status, now, applyCache: cache } = ctx;
  const entries = managedEntries(ctx.inventory()).filter((entry) => entry.renderRef === renderRef);
  if (!cache.isFor(release, renderRef, plan)) {
    cache.reset(release, renderRef);
    ctx.hookCache.delays.clear();
    ctx.driftCache.reset();
    if (plan.scope === "Drifted" && !ctx.inventory()) {
      // The status shows that the Render is applied, even though its inventory was deleted.
      for (const { id } of items) cache.results.set(id, { state: "accepted", change: "unchanged" });
    } else if (plan.scope === "Drifted") restoreResults(cache, entries, items);
    else if (status.applyingGeneration === release.metadata.generation) {
      const applied = new Set(status.waves?.filter((wave) => wave.applied === wave.objects).map(({ wave }) => wave));
      restoreResults(
        cache,
        entries,
        items.filter(({ id, wave }) => applied.has(wave) || isAppliedDespiteRefusal(status, id, wave)),
      );
    }
  }
  cache.retain(new Set(items.map((item) => item.id)));
  cache.settled = undefined;
  cache.epoch = ctx.target.epoch;
  const correctable = new Set(listCorrectable(ctx, { plan, items }).map(({ id }) => id));
  if (correctable.size > 0) selectDrifted(ctx, entries.filter((entry) => correctable.has(entryId(entry))));
  const isRetryDue = ctx.peers.waits.takeRetry(keyOf(release)) || now >= cache.retry.dueAt;
  if (isRetryDue) cache.dropFailures();
  if (restoresDeleted(ctx)) selectDeleted(ctx, entries);
  return isRetryDue;
}

/** Returns the objects whose drift is corrected: all after a complete apply, and the applied ones beside a refused one. */
export function listCorrectable(
  { release, status }: Uses<"release" | "status">,
  { plan: { scope }, items }: Pick<DesiredState, "plan" | "items">,
): readonly ApplyItem[] {
  if (!correctsDrift(release)) return [];
  if (scope === "Drifted") return items;
  const isContinued = scope === "Remaining" && status.applyingGeneration === release.metadata.generation;
  return isContinued ? items.filter(({ id, wave }) => isAppliedDespiteRefusal(status, id, wave)) : [];
}

/** Rebuilds the results of objects that an earlier process applied. */
function restoreResults(cache: ApplyCache, entries: readonly ManagedEntry[], items: readonly ApplyItem[]): void {
  const ids = new Set(items.map((item) => item.id));
  for (const entry of entries) {
    const id = entryId(entry);
    if (!ids.has(id)) continue;
    cache.results.set(id, { state: "accepted", change: "unchanged" });
    // The earlier process may have changed the object after the health loop assessed it.
    if (isManifestAssessed(entry)) cache.staleHealth.add(id);
  }
}

function selectDrifted(ctx: SelectContext, entries: readonly ManagedEntry[]): void {
  const { applyCache: cache } = ctx;
  // Select only accepted objects, because rejected ones have their own backoff. A new correction resets that backoff,
  // because it may restore something that the rejected objects need.
  const due = ctx.driftCache.due(ctx, entries).map(entryId).filter((id) => cache.isAccepted(id));
  for (const id of due) cache.results.delete(id);
  for (const [id, result] of cache.results) if (awaitsDependency(result)) cache.results.delete(id);
  if (due.length > 0) cache.retry = { attempts: 0, dueAt: 0 };
}

/**
 * Selects objects that were deleted during the rollout, which could not finish without them. Jobs and Pods are not created
 * again, because they may already have done their work.
 */
function selectDeleted({ status, now, applyCache: cache }: SelectContext, entries: readonly ManagedEntry[]): void {
  const { attempts, dueAt } = cache.restore;
  if (now < dueAt) return;
  const corrections = recentCorrections(status, now);
  const isBackingOff = (id: string): boolean => Date.parse(corrections.get(id)?.notBefore ?? "") > now;
  const deleted = entries.filter((e) =>
    e.state === "Missing" && e.assessedRenderRef === e.renderRef && !runsToCompletion(e)
  )
    .map(entryId).filter((id) => cache.isAccepted(id) && !cache.staleHealth.has(id) && !isBackingOff(id));
  if (deleted.length === 0) return;
  for (const id of deleted) cache.results.delete(id);
  cache.restore = { attempts: attempts + 1, dueAt: now + requeueDelay(attempts + 4, 300_000) };
}
