/**
 * Determines which Release an application belongs to. An application can move from one Release to another, and hooks
 * must run only for the Release that really installs or uninstalls it.
 *
 * @module
 */
import { getRelease } from "../../common/mod.ts";
import type { Release } from "../../../shared/api/mod.ts";
import { checkOwnership, formatOwner } from "../../../shared/cluster/apply/mod.ts";
import { isContainerKind } from "../../../shared/cluster/deletion/mod.ts";
import { hasReason, keyOf } from "../../../shared/kube/client/mod.ts";
import { selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { entryId, type EntryKey, formatObjectRef, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import { isDeletedOrRetired } from "../common/queries.ts";
import { POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import { type ApplyItem, resolveItems } from "../desired/items.ts";
import { findClaims, isSameHelmRelease } from "../prune/successor.ts";
import type { HookContext } from "./context.ts";
import { findLive, isOwned, type LiveObject } from "./live.ts";

/**
 * Blocks the first rollout of a Release while its objects belong to another one. Its hooks would otherwise run against that
 * Release's application before the apply finds the conflict.
 */
export async function checkOwnershipBeforeHooks(
  ctx: HookContext & Uses<"status" | "peers">,
  items: readonly ApplyItem[],
): Promise<Blocked | undefined> {
  const { release, status, hooks, peers } = ctx;
  if (status.renderRef !== undefined || !hooks.some(({ phase }) => phase === "PreApply" || phase === "Sync")) return;
  if (hasStartedHook(ctx)) return;
  const others = peers.list(release, true);
  const listed = new Set(others.flatMap((peer) => peer.entries().map(entryId)));
  for (const item of items.filter(({ id, object }) => listed.has(id) && !isContainerKind(object))) {
    const found = await findReadable(ctx, item);
    if (!found || checkOwnership(found.live, release) !== "other") continue;
    const owner = formatOwner(found.live);
    const message = `${
      formatObjectRef(item)
    } belongs to Release ${owner}; no hook runs until that Release hands it over`;
    return others.some((peer) => keyOf(peer.release) === owner && isDeletedOrRetired(peer.release))
      ? new Blocked("Progressing", message, 1000)
      : new Blocked("OwnershipConflict", message, POLL_MS);
  }
}

/**
 * Returns why the delete hooks must be skipped, or undefined if they must run. They are skipped if another Release
 * continues the application, or if this Release does not own it.
 * @param isUninstalling whether the uninstall has started. Objects may then have been deleted or orphaned already, so
 * only a claim of another Release is a reason to skip
 */
export async function findSkipReason(
  ctx: Uses<"release" | "target" | "signal" | "client" | "inventory" | "objects" | "peers" | "releases" | "shard">,
  isUninstalling: boolean,
): Promise<string | undefined> {
  const { release, target } = ctx;
  const all = await resolveItems(selectManagedObjects(ctx.objects), release, target);
  // Namespaces and CRDs are often shared, so their owner does not identify the application's owner.
  const items = all instanceof Blocked ? [] : filterOrKeepAll(all, ({ object }) => !isContainerKind(object));
  const owners = await findClaims(ctx, items);
  const foreign = new Set<string>();
  let hasInstalled = hasStartedHook(ctx);
  await forEachLimit(items, async (item) => {
    const found = await findReadable(ctx, item);
    if (!found) return;
    if (isOwned(ctx, found)) hasInstalled = true;
    else if (!isUninstalling) foreign.add(item.id);
    if (checkOwnership(found.live, release) === "other") owners.set(item.id, formatOwner(found.live));
  });
  const names = [...new Set(owners.values())].sort();
  const core = filterOrKeepAll(items, isWorkload);
  const isMajority = (test: (id: string) => boolean) => core.filter(({ id }) => test(id)).length > core.length / 2;
  const isRenamed = (other: Release | undefined) => other !== undefined && isSameHelmRelease(release, other);
  const successors = await Promise.all(names.map((name) => getRelease(ctx, name, ctx.signal)));
  if (isMajority((id) => owners.has(id)) || successors.some(isRenamed)) {
    return `the application continues under Release ${formatList(names)}`;
  }
  const isNotOwned = release.status?.renderRef === undefined
    ? !hasInstalled || foreign.size > 0
    : isMajority((id) => foreign.has(id));
  return isNotOwned && !isUninstalling ? "this Release does not own the application" : undefined;
}

function hasStartedHook({ inventory }: Uses<"inventory">): boolean {
  return recordedHooks(inventory()).some((record) => record.startedAt && record.phase !== "OnFailure");
}

function filterOrKeepAll(items: readonly ApplyItem[], matches: (item: ApplyItem) => boolean): readonly ApplyItem[] {
  return items.some(matches) ? items.filter(matches) : items;
}

function isWorkload({ group, kind }: EntryKey): boolean {
  return group === "apps" && ["Deployment", "StatefulSet", "DaemonSet"].includes(kind);
}

/** Reads the live object. Forbidden counts as not found, because the object cannot have been applied either. */
async function findReadable(ctx: Uses<"target" | "signal">, item: ApplyItem): Promise<LiveObject | undefined> {
  try {
    return item.resource && await findLive(ctx, item, item.version);
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
  }
}
