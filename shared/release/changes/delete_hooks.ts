/**
 * Determines which Release an application belongs to. An application can move from one Release to another, and hooks
 * must run only for the Release that really installs or uninstalls it.
 *
 * @module
 */
import { getRelease } from "../../hub/mod.ts";
import { activeRender, goesToHub, type Release } from "../../api/mod.ts";
import { checkOwnership, formatOwner } from "../../cluster/apply/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import { ignoreForbidden, type Unstructured } from "../../kube/client/mod.ts";
import { getGroupVersionKind, isHook, selectManagedObjects } from "../../render/pipeline/mod.ts";
import { type EntryKey, recordedHooks } from "../../status/inventory/mod.ts";
import { Blocked } from "../common/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import type { Uses } from "../context.ts";
import { type ApplyItem, applyOverridesOrBlock, resolveItems } from "../desired/mod.ts";
import { findNewOwners } from "./handover.ts";
import { findLive, isOwned, type LiveObject } from "./live.ts";
import { areHooksDisabled, type RenderHook, selectHooks } from "../diff/mod.ts";
import { isSameHelmRelease } from "./receivers.ts";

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
  const owners = await findNewOwners(ctx, items);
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
  return isNotOwned && !isUninstalling ? "this Release does not own the application's objects" : undefined;
}

export function hasStartedHook({ inventory }: Uses<"inventory">): boolean {
  return recordedHooks(inventory()).some((record) => record.startedAt && record.phase !== "OnFailure");
}

function filterOrKeepAll(items: readonly ApplyItem[], matches: (item: ApplyItem) => boolean): readonly ApplyItem[] {
  return items.some(matches) ? items.filter(matches) : items;
}

function isWorkload({ group, kind }: EntryKey): boolean {
  return group === "apps" && ["Deployment", "StatefulSet", "DaemonSet"].includes(kind);
}

/** Reads the live object. Forbidden counts as not found, because the object cannot have been applied either. */
export async function findReadable(ctx: Uses<"target" | "signal">, item: ApplyItem): Promise<LiveObject | undefined> {
  return item.resource && await ignoreForbidden(findLive(ctx, item, item.version));
}

/** Returns the name of the Render whose delete hooks an uninstall runs, if it runs any. */
export function findDeleteHookRender(release: Release): string | undefined {
  return areHooksDisabled(release) ? undefined : release.status?.renderRef ?? activeRender(release.status)?.renderRef;
}

/** @returns Blocked if a mutation cannot be applied to a hook */
export function selectDeleteHooks(
  objects: readonly Unstructured[],
  release: Release,
  wallTime: number,
): RenderHook[] | Blocked {
  // Hooks cannot run in the hub. A gate rejects them, but not in a Render that was applied before `spec.hub` was set.
  const onCluster = objects.filter((object) =>
    isHook(object) && !goesToHub(release, getGroupVersionKind(object).group)
  );
  const overridden = applyOverridesOrBlock(onCluster, release, wallTime);
  return overridden instanceof Blocked
    ? overridden
    : selectHooks(overridden.objects, ["PreDelete", "PostDelete"], { action: "Upgrade" });
}

/** Whether a retirement has already removed the objects, and run the delete hooks. */
export function isRetired({ spec, status }: Release, objectCount: number): boolean {
  return objectCount === 0 && (spec.desiredState === "Retired" || status?.interruptedBy === "Retirement");
}
