/**
 * The inventory records health per Render, not per generation. If an apply changes an object without changing the Render (a
 * retry, a mutation, a resume), the recorded health is stale. It is ignored until the live object confirms it.
 *
 * @module
 */
import { getLive } from "../../../shared/cluster/apply/mod.ts";
import { assessOnTarget, compileHealthRules, type HealthContext } from "../../../shared/cluster/health/mod.ts";
import { runsToCompletion } from "../../../shared/render/pipeline/mod.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import {
  isActionRunning,
  isHealthyOrSuspended,
  isRolloutSucceeded,
  requeueDelay,
  toObjectKey,
} from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";

const MAX_POLL_MS = 15_000;

/** Returns the time and the custom rules for the controller's own assessments. */
export function createHealthContext(
  { release, clock, healthRules }: Uses<"release" | "clock" | "healthRules">,
): HealthContext & { now: number } {
  const rules = compileHealthRules(release.spec.healthRules ?? [], healthRules.list(), true);
  return { now: clock.now(), rules, isFollowing: release.spec.render.convert !== undefined };
}

/**
 * Reads the objects whose recorded health may predate their last apply, and stops ignoring that health once the live
 * object agrees with it. Returns the ms until the next poll, or undefined if no such object remains.
 */
export async function recheckHealth(
  ctx: Uses<"release" | "status" | "clock" | "target" | "signal" | "inventory" | "applyCache" | "healthRules">,
  items: readonly ApplyItem[],
): Promise<number | undefined> {
  const { status, target, signal, applyCache: cache } = ctx;
  const { staleHealth: stale, unprovenHealth: unproven } = cache;
  // Once the rollout and the lifecycle action have finished, no decision depends on health.
  if (isRolloutSucceeded(status) && !isActionRunning(status)) {
    stale.clear();
    unproven.clear();
  }
  if (stale.size === 0 && unproven.size === 0) return undefined;
  const assessed = managedEntries(ctx.inventory()).filter((entry) => entry.assessedRenderRef === entry.renderRef);
  const recorded = new Map(assessed.map((entry) => [entryId(entry), entry.state]));
  for (const id of cache.findUnproven(assessed)) stale.add(id);
  if (stale.size === 0) return undefined;
  const health = createHealthContext(ctx);
  const before = stale.size;
  const isConfirmed = async (item: ApplyItem): Promise<boolean> => {
    const { id, resource } = item;
    // A PersistentVolumeClaim's health depends on its StorageClass, which only the health loop reads.
    if (!resource || item.kind === "PersistentVolumeClaim") return true;
    const live = await getLive(target, resource, toObjectKey(item), signal);
    // Only the health loop knows whether a deleted Job had completed.
    if (!live && runsToCompletion(item)) return true;
    // Only the health loop knows about Pods on lost nodes, so the assessment below would miss them. If the object has
    // such Pods, trust the health loop's result, provided that it is for the object's current generation.
    const lost = assessed.find((entry) => entry.pods?.lost && entryId(entry) === id)?.pods?.lost;
    if (lost) return lost.generation === live?.metadata.generation;
    const { state, hasOutdatedPods, isPromoting } = await assessOnTarget(target, live, health);
    if (hasOutdatedPods) return assessed.some((entry) => entry.hasOutdatedPods && entryId(entry) === id);
    if (isPromoting) return assessed.some((entry) => entry.isPromoting && entryId(entry) === id);
    if (state === "Progressing") return recorded.get(id) === "Progressing";
    // A degraded or missing object needs a recorded result that says so. If there is none yet, a healthy result from
    // before the apply could still arrive.
    return (state !== "Degraded" && state !== "Missing") || recorded.has(id) && !isHealthyOrSuspended(recorded.get(id));
  };
  await forEachLimit(items.filter((item) => stale.has(item.id)), async (item) => {
    if (!await isConfirmed(item)) return;
    stale.delete(item.id);
    if (isHealthyOrSuspended(recorded.get(item.id))) unproven.delete(item.id);
    else unproven.add(item.id);
  });
  if (stale.size === 0) return undefined;
  cache.healthPolls = stale.size < before ? 0 : cache.healthPolls + 1;
  return requeueDelay(cache.healthPolls + 2, MAX_POLL_MS);
}
