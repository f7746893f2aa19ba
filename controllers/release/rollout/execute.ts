/** Executes the steps that {@link ./plan.ts nextStep} returns until there is something to wait for. @module */
import { GROUP, type InventoryEntry, type ReleaseInventory } from "../../../shared/api/mod.ts";
import { entryId, entryKey, formatObjectRef, hookId } from "../../../shared/status/inventory/mod.ts";
import { isRejected } from "../apply/apply.ts";
import { recheckHealth } from "../apply/recheck_health.ts";
import { type SendContext, sendObjects } from "../apply/send.ts";
import { earliestRequeue, isHealthyOrSuspended, isRolloutSucceeded } from "../../../shared/release/common/mod.ts";
import type { Withheld } from "../../../shared/release/gates/withheld.ts";
import type { RolloutContext, Uses } from "../context.ts";
import { type ApplyItem, findNamespaces, findPrerequisites } from "../../../shared/release/desired/mod.ts";
import { type HookContext, hookKey } from "../hooks/context.ts";
import type { HookState } from "../hooks/plan.ts";
import { checkHooks, type RolloutHooks } from "../hooks/rollout.ts";
import { startHooks } from "../hooks/start.ts";
import { pruneBlockers } from "../prune/blockers/prune_blockers.ts";
import { awaitPendingHandovers, dropEntries } from "../prune/handover.ts";
import { prune } from "../prune/prune.ts";
import type { StaleObjects } from "../prune/types.ts";
import { pruneSetsEarly } from "../prune/removed_sets.ts";
import { findPruneBystanders } from "./bystanders.ts";
import { nextStep, type ObjectState, type RolloutState, type Step } from "./plan.ts";
import { discountRepair, findUnusableHealth } from "./usable_health.ts";
import type { PruneResult } from "../caches/prune_cache.ts";
import { omitBuiltInRule } from "../../../shared/api/state/mod.ts";

/** A rollout yields after this many objects or this time, so that it reports progress and a newer commit can supersede it. */
const MAX_OBJECTS_PER_RECONCILE = 250;
/** With a backlog, the queue adds workers until a reconcile takes 5 seconds. Those reconciles should not have to yield. */
const MAX_APPLY_MS = 8_000;

export interface Execution {
  /** The step at which the execution stopped. */
  next: Step;
  hooks: RolloutHooks;
  /** The result of pruning, or undefined if pruning was not due. */
  pruned: PruneResult | undefined;
  /**
   * The inventory from which the steps were planned. The rollout is evaluated from the same one, so that both agree. A
   * later health change triggers another reconcile.
   */
  inventory: ReleaseInventory | undefined;
  requeueAfter: number | undefined;
}

/** Runs hooks, applies waves and prunes, in the planned order. */
export async function executePlan(
  ctx: RolloutContext & HookContext,
  items: readonly ApplyItem[],
  stale: StaleObjects,
  { objects: withheld, unconfirmed }: Withheld,
): Promise<Execution> {
  const { status, applyCache: { results } } = ctx;
  const isDone = isRolloutSucceeded(status);
  const inventory = ctx.inventory();
  // With another inventory, the check could confirm a result that the steps and the verdict do not see.
  const recheck = (): Promise<number | undefined> => recheckHealth({ ...ctx, inventory: () => inventory }, items);
  let healthPoll = await recheck();
  let pruned: PruneResult | undefined;
  let budget = isDone ? Infinity : MAX_OBJECTS_PER_RECONCILE;
  // The wait for a render engine does not count. A backlog would otherwise split every apply in two.
  const deadline = isDone ? Infinity : ctx.clock.monotonic() + MAX_APPLY_MS;
  const entries = entriesById(inventory);
  // The applications of a following root do not wait for each other, as under the other tool.
  const isFollowing = ctx.release.spec.render.convert !== undefined;
  const pruning = {
    prunesDespiteRefusals: isFollowing,
    isBystander: findPruneBystanders(ctx, stale.entries),
  };
  for (;;) {
    const state = describeObjects(ctx, items, entries);
    const hooks = await checkHooks(ctx, state.objects.every((o) => o.sent === "accepted" && o.isHealthy));
    const staleCount = pruned ? 0 : stale.entries.length;
    const next = nextStep({ ...state, ...pruning, hooks: hooks.all, stale: staleCount, isDone });
    if (next.do === "apply" && budget > 0) {
      const wave = items.filter((item) => item.wave === next.wave);
      const unsent = wave.filter((item) => !results.has(item.id));
      const deferred = new Set(unsent.slice(budget));
      const batch = wave.filter((item) => !deferred.has(item));
      budget -= unsent.length;
      await sendObjects(ctx, findPrerequisites(batch, items).filter((item) => item.wave > next.wave), entries);
      await sendObjects(ctx, batch, entries, deadline);
      if (ctx.clock.monotonic() >= deadline) budget = 0;
      await awaitPendingHandovers(ctx, items);
      healthPoll = await recheck();
    } else if (next.do === "hooks") {
      await startHooksInNamespaces(ctx, items, next.start);
    } else if (next.do === "prune" && unconfirmed && !isFollowing) {
      pruned = { removed: new Set(), pending: [], held: stale.entries.map(formatObjectRef), blocked: unconfirmed };
    } else if (next.do === "prune") {
      pruned = await prune(ctx, items, stale.entries, stale.handoverErrors);
      await dropEntries(ctx, pruned.removed);
    } else {
      if (next.do === "wait" && next.for !== "hooks") {
        if (next.for === "health" && !unconfirmed && next.objects.some((o) => o.group === GROUP)) {
          pruned ??= await pruneSetsEarly(ctx, items, stale);
        }
        // A renamed child needs its predecessor to be deleted, also while another manifest holds the wave.
        const children = state.objects.filter((o) => o.group === GROUP && o.sent === "accepted" && !o.isHealthy);
        const awaited = [...next.objects, ...next.for === "objects" ? children : []];
        pruned ??= await pruneBlockers(ctx, items, stale, awaited.filter((o) => !withheld.has(entryId(o))));
      }
      const requeueAfter = next.do === "apply"
        ? 1
        : earliestRequeue(healthPoll, hooks.requeueAfter, pruned?.requeueAfter);
      return { next, hooks, pruned, inventory, requeueAfter };
    }
  }
}

/** Starts hooks, after applying their Namespaces if the Render has them. */
export async function startHooksInNamespaces(
  ctx: SendContext & HookContext,
  items: readonly ApplyItem[],
  hooks: readonly HookState[],
): Promise<void> {
  const ids = new Set(hooks.map(hookId));
  const namespaces = ctx.hooks.filter((hook) => ids.has(hookId(hook))).map((hook) => hookKey(ctx, hook).namespace);
  await sendObjects(ctx, findNamespaces(new Set(namespaces), items), entriesById(ctx.inventory()));
  await startHooks(ctx, hooks);
}

function entriesById(inventory: ReleaseInventory | undefined): Map<string, InventoryEntry> {
  return new Map((inventory?.inventory ?? []).map((entry) => [entryId(entry), entry]));
}

function describeObjects(
  ctx: Uses<"release" | "status" | "applyCache" | "rendered" | "healthOutage">,
  items: readonly ApplyItem[],
  entries: ReadonlyMap<string, InventoryEntry>,
): Omit<RolloutState, "hooks" | "stale" | "isDone"> {
  const { release: { spec }, status, applyCache, rendered } = ctx;
  const unusable = findUnusableHealth(ctx, entries.values(), rendered.renderRef);
  const objects = items.map((item): ObjectState => {
    const result = applyCache.results.get(item.id);
    const entry = entries.get(item.id);
    const isAssessed = entry?.assessedRenderRef === rendered.renderRef && !unusable.has(item.id);
    return {
      ...entryKey(item),
      wave: item.wave,
      sent: !result ? "unsent" : result.state === "accepted" ? "accepted" : isRejected(result) ? "rejected" : "waiting",
      isHealthy: isAssessed && isHealthyOrSuspended(discountRepair(ctx, entry).state),
      ...isAssessed &&
        {
          hasOutdatedPods: entry.hasOutdatedPods,
          isPromoting: entry.isPromoting,
          cause: entry.isPromoting ? omitBuiltInRule(entry.message ?? "") : entry.cause,
        },
    };
  });
  return {
    objects,
    finishedWaves: new Set(status.waves?.filter((w) => w.finishedAt).map((w) => w.wave)),
    strictWaves: new Set(spec.waves?.filter((w) => w.onFailure === "Stop").map((w) => w.wave)),
    earlyPostHooks: spec.postHooks === "AfterApply",
  };
}
