/**
 * Prunes a stale object early when it holds something exclusive, such as a node port or quota, that its successor in
 * the new Render needs. Regular pruning waits until the successor is healthy, which would never happen.
 *
 * @module
 */
import { findBlockingChildren } from "./children.ts";
import { isDeletionPostponed, isReleaseSet } from "../../../../shared/api/mod.ts";
import { desiredObject, impersonation, sendApply } from "../../../../shared/cluster/apply/mod.ts";
import { ClusterReader } from "../../../../shared/cluster/deletion/mod.ts";
import { DiscoveryError, isKubeMessage, StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { entryId, type EntryKey, formatObjectRef, type ManagedEntry } from "../../../../shared/status/inventory/mod.ts";
import {
  checkPruneLimit,
  decidePrune,
  findPruneObstacle,
  type PruneLimit,
} from "../../../../shared/release/changes/prune.ts";
import { formatList } from "../../../../shared/base/format/mod.ts";
import { POLL_MS, requeueDelay } from "../../../../shared/release/common/mod.ts";
import type { Uses } from "../../context.ts";
import type { ApplyItem } from "../../../../shared/release/desired/mod.ts";
import { loadLastManifests } from "../../../../shared/hub/mod.ts";
import type { PruneContext, StaleObjects } from "../types.ts";
import { locateEntry } from "../../../../shared/release/changes/live.ts";
import { previewRemoval, type RemoveOptions } from "../../../../shared/release/changes/removal.ts";
import { postponeDeletion } from "../postponed_deletion.ts";
import { orphanChildren, removeEntries } from "../remove.ts";
import { deleteSets } from "../removed_sets.ts";
import { findQuotaBlockers } from "./quota.ts";
import { findValueHolders } from "../../../../shared/release/changes/rejections.ts";
import { findWorkloadBlockers, isWorkload } from "./workloads.ts";
import type { PruneResult } from "../../caches/prune_cache.ts";
import { type ChangeSet, explainKept } from "../../../../shared/release/changes/change_set.ts";

/** Quotas and admission webhooks notice a deletion with a delay. This many retries take about 15 seconds. */
const MAX_SETTLING_ATTEMPTS = 5;

type BlockerContext = PruneContext & Uses<"applyCache">;

/**
 * Deletes the stale objects that block one of the `awaited` objects. A rejected successor then counts as waiting instead of
 * failed. The entries stay in the inventory until the regular prune, which records that a predecessor existed.
 *
 * @returns undefined if no stale object could be a blocker
 */
export async function pruneBlockers(
  ctx: BlockerContext,
  items: readonly ApplyItem[],
  stale: StaleObjects,
  awaited: readonly EntryKey[],
): Promise<PruneResult | undefined> {
  const { pruneCache, applyCache } = ctx;
  const entries = stale.entries.filter((entry) => !stale.handoverErrors.has(entryId(entry)));
  if (entries.length === 0 || findPruneObstacle(ctx)) return undefined;
  const ids = new Set(awaited.map(entryId));
  const reader = new ClusterReader(ctx.target, ctx.signal);
  const candidates = items.filter(({ id, resource }) => resource && ids.has(id));
  const blocked = await findBlockingChildren(ctx, candidates, entries);
  const workloads = entries.filter(isWorkload);
  // No watch reports that a child has claimed an object.
  const hasRemovedChild = ctx.release.spec.hub &&
    entries.some(({ kind }) => kind === "Release" || kind === "ReleaseSet");
  let requeueAfter = hasRemovedChild ? requeueDelay(pruneCache.blockerPolls++, POLL_MS) : undefined;
  for (const item of candidates) {
    const isStarting = applyCache.isAccepted(item.id) && isWorkload(item) && workloads.length > 0;
    // No watch reports that a pod has become unschedulable.
    if (isStarting) requeueAfter ??= requeueDelay(pruneCache.blockerPolls++, POLL_MS / 3);
    try {
      const blockers = isStarting
        ? await findStartBlockers(ctx, item, workloads, reader)
        : await findApplyBlockers(ctx, item, entries, reader);
      if (blockers.length > 0) blocked.set(item, blockers);
    } catch (error) {
      // Without evidence nothing is pruned early. The rollout still reports the successor's own state.
      if (!(error instanceof StatusError || error instanceof DiscoveryError)) throw error;
    }
  }
  if (blocked.size === 0 && requeueAfter === undefined) return undefined;
  const { notes, limit } = blocked.size > 0 ? await removeBlockers(ctx, items, entries, blocked) : { notes: [] };
  const pending = notes.length > 0 ? notes : stale.entries.map(formatObjectRef);
  return {
    blocked: limit?.blocked,
    unconfirmedSets: limit?.unconfirmedSets,
    removed: new Set(),
    pending,
    held: [],
    requeueAfter,
  };
}

async function findApplyBlockers(
  ctx: BlockerContext,
  item: ApplyItem,
  stale: readonly ManagedEntry[],
  reader: ClusterReader,
): Promise<ManagedEntry[]> {
  const { release, target, signal, applyCache } = ctx;
  const result = applyCache.results.get(item.id);
  const entries = stale.filter(({ group, kind }) => group === item.group && kind === item.kind);
  if (result?.state !== "failed" || entries.length === 0) return [];
  const successor = desiredObject(item.object, release, item.resource!);
  const dryRun = (object: Unstructured): Promise<string | undefined> =>
    sendApply(target, item.resource!, object, { ...impersonation(release), signal, dryRun: true })
      .then(() => undefined, (error) => error instanceof StatusError ? error.message : Promise.reject(error));
  // Get the full error from a dry run, because the cached message may be masked or shortened. The cached one is still
  // needed if the dry run succeeds, because a dry run allocates no cluster IPs and misses conflicts over them.
  const message = await dryRun(successor) ?? result.detail;
  if (!isKubeMessage(message, "PossibleConflict")) return [];
  const live = await readLive(ctx, entries, reader);
  const candidates = [...live.keys()];
  const holders = await findValueHolders(successor, message, candidates, dryRun);
  if (holders.length > 0) return holders.map((object) => live.get(object)!);
  if (live.size < entries.length && applyCache.retry.attempts < MAX_SETTLING_ATTEMPTS) {
    applyCache.results.set(item.id, { state: "waiting", detail: `is retried after a deletion: ${result.detail}` });
    return [];
  }
  const consumers = new Map(candidates.map((object) => [object, [object]]));
  return (await findQuotaBlockers({ message, namespace: item.namespace, copies: 1, consumers }, reader))
    .map((object) => live.get(object)!);
}

async function findStartBlockers(
  ctx: BlockerContext,
  item: ApplyItem,
  workloads: readonly ManagedEntry[],
  reader: ClusterReader,
): Promise<ManagedEntry[]> {
  const live = await readLive(ctx, workloads, reader);
  const successor = live.size > 0 && await reader.get(item.resource!, item.name, item.namespace);
  const blockers = successor ? await findWorkloadBlockers(ctx, successor, [...live.keys()], reader) : [];
  return blockers.map((object) => live.get(object)!);
}

/** Maps the objects that still exist to their entries. */
async function readLive(
  { target }: BlockerContext,
  entries: readonly ManagedEntry[],
  reader: ClusterReader,
): Promise<Map<Unstructured, ManagedEntry>> {
  const live = new Map<Unstructured, ManagedEntry>();
  for (const entry of entries) {
    const location = await locateEntry(entry, target);
    const object = location && await reader.get(location.resource, entry.name, entry.namespace);
    if (object) live.set(object, entry);
  }
  return live;
}

/** Deletes all of a successor's blockers or none. Deleting only some would cause an outage without unblocking it. */
async function removeBlockers(
  ctx: BlockerContext,
  items: readonly ApplyItem[],
  stale: readonly ManagedEntry[],
  blocked: ReadonlyMap<ApplyItem, ManagedEntry[]>,
): Promise<{ notes: string[]; limit?: PruneLimit }> {
  const { release, client, events, applyCache } = ctx;
  const notes: string[] = [];
  const options: RemoveOptions = {
    cause: "prune",
    manifests: await loadLastManifests(stale, release, client),
    desired: items,
  };
  const changes = await decidePrune(ctx, stale);
  // A removed child Release cannot be deleted yet if a later wave of this rollout applies the new owner of some of its
  // objects. Annotate the child with a postponed deletion. That makes it hand over its other objects in the meantime.
  const giving = [...new Set([...blocked.values()].flat())].flatMap((entry) => {
    const change = changes.get(entry);
    const child = change?.action === "Wait" && change.givingChild;
    return child && !isDeletionPostponed(child) ? { entry, child } : [];
  });
  const counted: ChangeSet = new Map(changes);
  for (const { entry } of giving) counted.set(entry, { action: "Delete" });
  const limit = await checkPruneLimit(ctx, counted, options);
  if (limit) return { notes, limit };
  for (const { entry, child } of giving) {
    const outcome = (await previewRemoval(ctx, [entry], options)).get(entry);
    if (outcome?.kind === "deletable") await postponeDeletion(ctx.target.client, child);
  }
  // A removed ReleaseSet can block a new object, for example by using up a quota. Delete it with `deleteSets`, so that
  // its Releases are pruned too.
  const sets = [...blocked.values()].flat().some(isReleaseSet) && await deleteSets(ctx, changes, options);
  if (sets) return { notes: sets.pending };
  for (const [item, blockers] of blocked) {
    const names = formatList(blockers.map(formatObjectRef));
    const conflict = `${names} blocks ${formatObjectRef(item)}`;
    const outcomes = [...(await previewRemoval(ctx, blockers, options)).values()];
    const denials = outcomes.flatMap((outcome) =>
      "reason" in outcome && outcome.kind !== "wait" ? [outcome.reason] : []
    );
    const claim = blockers.map((entry) => changes.get(entry)!).find((change) => change.action !== "Delete");
    let note = `${conflict} and is pruned first`;
    if (claim) note = `${conflict}, but ${"message" in claim ? claim.message : explainKept(claim)}`;
    if (denials.length === 0 && !claim) {
      await orphanChildren(ctx, blockers.filter((entry) => entry.keepsObjects));
      const { failed, pending } = await removeEntries(ctx, blockers, options);
      note = [note, ...pending].join("; ");
      if (failed) denials.push(...pending);
      else if (outcomes.some(({ kind }) => kind === "deletable")) {
        events.event(release, "Normal", "Pruned", note);
        applyCache.retry.attempts = 0;
      }
    }
    if (denials.length > 0) note = `${conflict}, but is not pruned: ${formatList(denials)}`;
    notes.push(note);
    const result = applyCache.results.get(item.id);
    if (result?.state !== "failed") continue;
    if (denials.length === 0) applyCache.results.set(item.id, { state: "waiting", detail: `waits: ${note}` });
    else if (!result.detail.includes(conflict)) {
      applyCache.results.set(item.id, { ...result, detail: `${result.detail}; ${note}` });
    }
  }
  return { notes };
}
