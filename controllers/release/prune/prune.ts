/** Prunes the objects that were removed from the Render. @module */
import { durationMs, pruneToken, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { isSyncHook } from "../../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef, managedEntries, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import type { PruneResult } from "../caches/prune_cache.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { objectCounter } from "../common/metrics.ts";
import { deletionPollDelay, earliestRequeue, POLL_MS, requeueDelay } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/items.ts";
import { isPruneFrozen } from "../common/freeze.ts";
import { loadLastManifests } from "../../common/mod.ts";
import { checkFleetLimit, isFleetObject } from "./fleet_limit.ts";
import { decideHandovers, describeWaits, handOver } from "./handover.ts";
import { isConfirmed, isOverLimit } from "./limit.ts";
import {
  findContent,
  orphanEntries,
  previewRemoval,
  type RemoveContext,
  removeEntries,
  type RemoveOptions,
} from "./remove.ts";

/** Objects that are in the inventory but no longer in the Render. */
export interface StaleObjects {
  entries: readonly ManagedEntry[];
  /** The error message for each object that could not be handed over to the Release that claims it, by entry ID. */
  handoverErrors: ReadonlyMap<string, string>;
}

/** A wait for another Release is reported in an event only after it has lasted this long. */
const MIN_REPORTED_WAIT_MS = 3_000;

export type PruneContext =
  & RemoveContext
  & Uses<"events" | "status" | "now" | "rendered" | "objects" | "artifacts" | "metrics" | "pruneCache" | "inventory">;

/**
 * Deletes the stale objects, or orphans them with `spec.prune: false`. Call only once the Render is applied and healthy.
 *
 * @param handoverErrors why an object could not be handed over to the Release that claims it, by entry ID
 */
export async function prune(
  ctx: PruneContext,
  items: readonly ApplyItem[],
  stale: readonly ManagedEntry[],
  handoverErrors: ReadonlyMap<string, string>,
): Promise<PruneResult> {
  const { release, rendered } = ctx;
  ctx.pruneCache.blockerPolls = 0;
  if (items.length === 0 && !release.spec.allowEmpty && !ctx.objects.some(isSyncHook)) {
    const message =
      `${rendered.revision} has no objects; nothing is deleted (${formatCount(stale.length, "object")} would be). ` +
      "Fix the source, or set spec.allowEmpty: true to delete them and any data in them";
    return { removed: new Set(), pending: [], held: [], blocked: { reason: "EmptyRender", message } };
  }
  if (isPruneFrozen(ctx.status) || !canCheckPeers(rendered)) {
    const when = isPruneFrozen(ctx.status) ? "the freeze has ended" : "a commit can be rolled out again";
    const text = `${formatList(stale.map(formatObjectRef))}, once ${when}`;
    return { removed: new Set(), pending: [], held: [text] };
  }
  const entries = stale.filter((entry) => !handoverErrors.has(entryId(entry)));
  if (!release.spec.prune) {
    await orphanEntries(entries, ctx);
    return { removed: new Set(entries.map(entryId)), pending: [...handoverErrors.values()], held: [] };
  }
  const decisions = await decideHandovers(ctx, entries, rendered);
  // A peer may have claimed objects since this reconcile started.
  const handover = await handOver(ctx, entries.filter((entry) => "to" in (decisions.get(entryId(entry)) ?? {})));
  const waiting = entries.filter((entry) => decisions.has(entryId(entry)) && !handover.ids.has(entryId(entry)));
  const unclaimed = entries.filter((entry) => !decisions.has(entryId(entry)) && !findContent(entry, waiting));
  const waits = describeWaits(waiting, decisions, rendered.revision);
  const result = await pruneWithBackoff(ctx, items, unclaimed);
  // No event reports that the parent has created a child or dropped it, and the parent may be in another shard.
  const awaitsChild = decisions.values().some((decision) =>
    "reason" in decision && decision.reason === "ChildNotCreated"
  );
  const reportMs = reportWaits(ctx, [...waits.pending, ...waits.held]);
  return {
    ...result,
    removed: result.removed.union(handover.ids),
    pending: [...result.pending, ...handoverErrors.values(), ...handover.handoverErrors.values(), ...waits.pending],
    held: [...result.held, ...waits.held],
    requeueAfter: earliestRequeue(result.requeueAfter, reportMs, awaitsChild ? POLL_MS : undefined),
  };
}

/**
 * Whether the controller can check which stale objects other Releases claim. It cannot for a fallback Render without an
 * artifact digest. That Render's revision may have moved objects to other Releases, so nothing is pruned.
 */
export function canCheckPeers({ digest, isFallback }: PruneContext["rendered"]): boolean {
  return digest !== undefined || !isFallback;
}

/** Returns a blocked result if deleting the entries exceeds `spec.maxPrune` or `spec.hub.maxDelete` and has not been confirmed. */
export async function checkPruneLimit(
  ctx: RemoveContext & Uses<"status" | "rendered" | "inventory">,
  entries: readonly ManagedEntry[],
  options: RemoveOptions,
): Promise<PruneResult | undefined> {
  const { release, status, rendered } = ctx;
  const { maxPrune } = release.spec;
  const before = Math.max(options.manifests.count, entries.length);
  const isFleet = (entry: ManagedEntry) => isFleetObject(release, entry);
  const mayExceed = entries.some(isFleet) || isOverLimit(entries.length, before, maxPrune);
  if (!mayExceed || isConfirmed(release, status)) return undefined;
  const outcomes = await previewRemoval(ctx, entries, options);
  const deleted = entries.filter((e) => ["deletable", "wait", "failed"].includes(outcomes.get(e)!.kind));
  const names = deleted.map(formatObjectRef);
  const fleet = checkFleetLimit(ctx, "delete", deleted.filter(isFleet), managedEntries(ctx.inventory()));
  if (fleet) {
    const held = names.map((name) => `${name} (spec.hub.maxDelete)`);
    return { removed: new Set(), pending: [], held, blocked: { reason: "PruneBlocked", message: fleet.message } };
  }
  if (!isOverLimit(names.length, before, maxPrune)) return undefined;
  const message = `${rendered.revision} would delete ${names.length} of ${formatCount(before, "object")}, ` +
    `more than spec.maxPrune: ${maxPrune} allows: ${formatList(names)}. Restore them in the source, ` +
    `or run "convoy sync ${release.metadata.name} --confirm-prune" to delete them and any data in them`;
  const held = names.map((name) => `${name} (spec.maxPrune)`);
  return { removed: new Set(), pending: [], held, blocked: { reason: "PruneBlocked", message } };
}

/** Emits one event for a long wait for other Releases. Returns the delay until the event is due, in ms. */
function reportWaits({ release, pruneCache, now, events }: PruneContext, waits: readonly string[]): number | undefined {
  if (waits.length === 0) return pruneCache.handover = undefined;
  const wait = pruneCache.handover ??= { since: now, reported: false };
  const remainingMs = wait.since + MIN_REPORTED_WAIT_MS - now;
  if (remainingMs > 0) return remainingMs;
  if (!wait.reported) events.event(release, "Normal", "HandoverWaits", formatList(waits));
  wait.reported = true;
  return undefined;
}

/**
 * Prunes the entries. A result without progress is reused until its requeue delay has passed, because most reconciles
 * are unrelated to pruning.
 */
async function pruneWithBackoff(
  ctx: PruneContext,
  items: readonly ApplyItem[],
  entries: readonly ManagedEntry[],
): Promise<PruneResult> {
  const { release: { metadata, spec }, pruneCache, status, now } = ctx;
  const cached = pruneCache.pruning;
  if (entries.length === 0) return { removed: new Set(), pending: [], held: [] };
  const id = [pruneToken(status), metadata.generation, metadata.annotations?.[SYNC_REQUESTED_AT], entries.length]
    .join();
  if (cached?.id !== id) pruneCache.deletionPolls = 0;
  else if (now < cached.until) {
    return { ...cached.result, requeueAfter: cached.result.requeueAfter && cached.until - now };
  }
  const result = await pruneEntries(ctx, items, entries);
  const until = now + (result.requeueAfter ?? durationMs(spec.interval));
  pruneCache.pruning = result.removed.size === 0 ? { id, until, result } : undefined;
  return result;
}

async function pruneEntries(
  ctx: PruneContext,
  items: readonly ApplyItem[],
  entries: readonly ManagedEntry[],
): Promise<PruneResult> {
  const { release, pruneCache, events, metrics, client } = ctx;
  const options: RemoveOptions = {
    cause: "prune",
    manifests: await loadLastManifests(entries, release, client),
    desired: items,
  };
  const blocked = await checkPruneLimit(ctx, entries, options);
  if (blocked) return blocked;
  const { done, orphaned, pending, held, failed } = await removeEntries(ctx, entries, options);
  const deleted = done.filter((entry) => !orphaned.has(entry)).map(formatObjectRef);
  objectCounter(metrics).inc({ result: "pruned" }, deleted.length);
  if (deleted.length > 0) {
    events.event(
      release,
      "Normal",
      "Pruned",
      `Deleted ${formatCount(deleted.length, "object")}: ${formatList(deleted)}`,
    );
  }
  for (const [entry, reason] of orphaned) {
    events.event(release, "Normal", "KeptOnPrune", `Did not delete ${formatObjectRef(entry)}: ${reason}`);
  }
  pruneCache.deletionPolls = done.length > 0 ? 0 : pruneCache.deletionPolls + 1;
  const polls = pruneCache.deletionPolls;
  const delay = pending.length > 0 && !failed ? deletionPollDelay(polls) : requeueDelay(polls, 300_000);
  const requeueAfter = done.length < entries.length ? delay : undefined;
  return { removed: new Set(done.map(entryId)), pending, held, requeueAfter };
}
