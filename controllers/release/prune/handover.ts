/**
 * Transfers objects between Releases by changing their owner label.
 *
 * Only the old owner hands an object over, and it does so independently of its own apply and of cluster waves.
 * `waits_test.ts` shows that Releases therefore cannot wait for each other in a cycle.
 *
 * @module
 */
import { reasonHas } from "../../../shared/api/state/mod.ts";
import type { Revision } from "../../../shared/release/changes/unrendered.ts";
import { canTakeOver } from "../../../shared/release/peers/sharing.ts";
import { formatOwner, getLive, impersonation, releaseObject } from "../../../shared/cluster/apply/mod.ts";
import { DiscoveryError, keyOf, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { loadRedactor } from "../../../shared/render/pipeline/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import {
  entryId,
  entryKey,
  formatObjectRef,
  managedEntries,
  type ManagedEntry,
  membershipWriter,
  toMembershipEntry,
} from "../../../shared/status/inventory/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { getTarget, isDeletedOrRetired, type TargetDeps } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import type { Peer } from "../../../shared/release/peers/peers.ts";
import { isSameRevision, type SourceOverlap } from "../../../shared/hub/source_use/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../../shared/hub/mod.ts";
import { findNewOwners } from "../../../shared/release/changes/handover.ts";
import { isRemovedWithSet } from "../../../shared/release/changes/removed_sets.ts";
import { locateEntry } from "../../../shared/release/changes/live.ts";

export type HandoverContext = Uses<"release" | "client" | "peers" | "target" | "events" | "signal">;

interface HandoverResult {
  /** Entry IDs that now belong to a peer. */
  ids: Set<string>;
  /** The error message for each object that could not be handed over, by entry ID. */
  handoverErrors: Map<string, string>;
}

/**
 * Hands over the objects that are in a peer's active Render. This must not wait for the Release's own apply, or two Releases
 * that exchange objects would deadlock.
 *
 * @param includesNext whether objects in a peer's `status.next` are handed over too, because an uninstall cannot wait
 * @throws TargetError, TransportError when the target cannot be reached
 */
export async function handOver(
  ctx: HandoverContext,
  stale: readonly ManagedEntry[],
  includesNext = false,
): Promise<HandoverResult> {
  const result: HandoverResult = { ids: new Set(), handoverErrors: new Map() };
  if (stale.length === 0) return result;
  const { release, peers, target, events, signal } = ctx;
  const claims = await findNewOwners(ctx, stale, includesNext);
  const handedOver = new Map<string, string[]>();
  await forEachLimit(stale.filter((entry) => claims.has(entryId(entry))), async (entry) => {
    const id = entryId(entry);
    const name = claims.get(id)!;
    const to = await peers.readRelease(name);
    if (!to) {
      return void result.handoverErrors.set(
        id,
        `${formatObjectRef(entry)} was moving to Release ${name}, which is gone`,
      );
    }
    try {
      const location = await locateEntry(entry, target);
      const options = { ...impersonation(release), signal, to };
      const wasOwned = location && await releaseObject(target, location.resource, location.key, release, options);
      result.ids.add(id);
      if (wasOwned) handedOver.set(name, [...(handedOver.get(name) ?? []), formatObjectRef(entry)]);
    } catch (error) {
      if (!(error instanceof StatusError) && !(error instanceof DiscoveryError)) throw error;
      const redact = await loadRedactor(ctx.client, release, entry.renderRef);
      result.handoverErrors.set(
        id,
        `${formatObjectRef(entry)} cannot be handed over to Release ${name}: ${redact(error.message)}`,
      );
    }
  });
  for (const [name, texts] of handedOver) {
    const message = `Handed over ${formatCount(texts.length, "object")} to Release ${name}: ${formatList(texts)}`;
    events.event(release, "Normal", "HandedOver", message);
  }
  for (const name of handedOver.keys()) peers.waits.retry(name);
  return result;
}

/**
 * Hands over objects while the Release waits for a lower cluster wave, which may itself be waiting for those objects.
 *
 * @param objects the Render that is waiting
 */
export async function handOverEarly(
  ctx: Omit<HandoverContext, "target"> & TargetDeps & Uses<"inventory" | "writer">,
  objects: readonly Unstructured[],
): Promise<void> {
  const find = createManifestFinder(objects, ctx.release);
  const stale = managedEntries(ctx.inventory()).filter((entry) => !find(entryKey(entry)));
  if (stale.length === 0) return;
  const { ids } = await handOver({ ...ctx, target: await getTarget(ctx) }, stale);
  await dropEntries(ctx, ids);
}

/**
 * Turns an ownership conflict into a wait if the owner has yet to read the revision, or is about to hand the object over.
 * If the owner no longer exists, the object is read again, because its handover may have finished since the apply read it.
 *
 * @throws TargetError, TransportError when the target cannot be reached
 */
export async function awaitPendingHandovers(
  ctx: Uses<"release" | "applyCache" | "client" | "peers" | "rendered" | "target" | "signal">,
  items: readonly ApplyItem[],
): Promise<void> {
  const { release, applyCache: { results }, peers, rendered } = ctx;
  const conflicts = items.flatMap((item) => {
    const result = results.get(item.id);
    return result?.state === "conflict" ? { item, owner: result.owner } : [];
  });
  if (conflicts.length === 0) return;
  const others = new Map(peers.list(release, true).map((peer) => [keyOf(peer.release), peer]));
  await forEachLimit(conflicts, async ({ item, owner }) => {
    const other = others.get(owner) ?? await findGivingParent(ctx, owner, item);
    const isTemporary = other
      ? peers.awaitsPrune(other.release) || await isRemovedWithSet(ctx, other.release) ||
        await willHandOverEarly(ctx, item, other) ||
        willHandOver(item.id, other, peers.sourceOverlap(release, other.release), rendered)
      : await hasLeftOwner(ctx, item, owner);
    if (!isTemporary) return;
    results.set(item.id, { state: "waiting", detail: `waits for Release ${owner} to hand it over` });
    // Enqueue the owner so that it hands the object over. It may be idle while it waits for its own objects' health.
    if (other) peers.waits.enqueue(owner);
    else peers.waits.retry(keyOf(release));
  });
}

async function findGivingParent(
  { release, peers }: Uses<"release" | "peers">,
  owner: string,
  item: ApplyItem,
): Promise<Peer | undefined> {
  const giver = release.spec.hub && owner !== keyOf(release) ? await peers.readRelease(owner) : undefined;
  return giver && canTakeOver(release, giver, item) ? await peers.readPeer(giver) : undefined;
}

/** Whether the live object is gone or no longer names this owner. The conflict stands if the object cannot be read. */
async function hasLeftOwner(
  { target, signal }: Uses<"target" | "signal">,
  item: ApplyItem,
  owner: string,
): Promise<boolean> {
  try {
    const live = await getLive(target, item.resource!, item, signal);
    return !live || formatOwner(live) !== owner;
  } catch (error) {
    if (error instanceof StatusError) return false;
    throw error;
  }
}

/** Whether {@link handOverEarly} is going to give the object away. */
async function willHandOverEarly(
  { client }: Uses<"client">,
  item: ApplyItem,
  { release, lastRendered }: Peer,
): Promise<boolean> {
  const next = lastRendered?.next;
  if (!next || !reasonHas(next.reason, "waitsForReleases")) return false;
  const objects = await loadStoredObjects(next.renderRef, release, client);
  return objects !== undefined && !createManifestFinder(objects, release)(item);
}

function willHandOver(id: string, other: Peer, overlap: SourceOverlap | undefined, rendered: Revision): boolean {
  const { release: owner, lastRendered } = other;
  if (isDeletedOrRetired(owner)) return true;
  const applied = findCondition(owner.status?.conditions, "Applied");
  // The last render of an owner that waits for its parent is unknown in another shard, and after a restart.
  const isBehind = lastRendered ? !isSameRevision(lastRendered, rendered) : applied?.reason === "WaitingForDependency";
  if (isBehind && rendered.digest !== undefined && (overlap === "object" || overlap === "ref")) {
    return applied?.status !== "False";
  }
  // An object in the owner's active Render is a real conflict.
  return !other.has(id);
}

export async function dropEntries(
  { release, writer, inventory }: Uses<"release" | "writer" | "inventory">,
  ids: ReadonlySet<string>,
): Promise<void> {
  const current = inventory();
  if (!current || ids.size === 0) return;
  await membershipWriter.run({
    writer,
    release,
    inventory: current,
    entries: managedEntries(current).filter((entry) => !ids.has(entryId(entry))).map(toMembershipEntry),
  });
}
