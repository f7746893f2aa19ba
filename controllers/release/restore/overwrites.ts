/**
 * Finds what a new Release would overwrite in objects that a lost Release deployed. A Release is lost if the hub no
 * longer has it, for example after the hub's store was lost. The changes need a review, because only the lost Release
 * knew whether the source's current version had been rolled back or held.
 * @module
 */
import {
  activeRender,
  getRestoreState,
  goesToHub,
  type ReleaseStatus,
  SYNC_APPROVES,
} from "../../../shared/api/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { checkOwnership, findSkipMarker } from "../../../shared/cluster/apply/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { findLive, isTransient } from "../../../shared/release/changes/live.ts";
import { isRejection, listTakeoverChanges } from "../../../shared/release/changes/takeover.ts";
import { type Blocked, Rejected } from "../../../shared/release/common/mod.ts";
import type { ApplyItem, DesiredState } from "../../../shared/release/desired/mod.ts";
import { formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { findWatched, watchAfterBurst } from "../apply/watched.ts";
import type { Uses } from "../context.ts";

/** Limits the size of `status.overwrites`. */
const MAX_OBJECTS = 5;

/**
 * Returns the status with `overwrites` for this Render, which the gate for manual syncs reads. Returns `Blocked` while the
 * cluster fails to say who owns an object.
 * @throws TargetError, TransportError if the target cannot be reached
 */
export async function recordOverwrites(
  reconcile: Uses<"release" | "status" | "signal" | "clock" | "applyCache">,
  { items: all, rendered: { renderRef, objects }, cluster: { target } }: DesiredState,
): Promise<ReleaseStatus | Blocked> {
  const ctx = { ...reconcile, target };
  const { release, status, applyCache } = ctx;
  const { overwrites, ...rest } = status;
  // Skip this check after a restore, and for a converted Release that `convoy switch` lets take over from Argo CD or
  // Flux. Both have checks of their own.
  const isChecked = getRestoreState(release) || (release.spec.convertedFrom && status.observedSince);
  if (activeRender(status) || isChecked) return overwrites ? rest : status;
  if (overwrites?.renderRef === renderRef && status.approval?.renderRef === renderRef) return status;
  const inputs = `${renderRef} ${release.metadata.generation}`;
  if (applyCache.overwritesNothing === inputs) return rest;
  // Skip objects in the hub, such as child Releases, because they keep their owner labels when their parent is deleted.
  // Each child runs this check itself.
  const items = all.filter(({ group, object }) => !goesToHub(release, group) && !findSkipMarker(object));
  const isInherited = await hasFormerOwner(ctx, items);
  if (typeof isInherited !== "boolean") return isInherited;
  const changed = isInherited ? await listTakeoverChanges(ctx, items, objects) : [];
  if (changed.length === 0) {
    applyCache.overwritesNothing = inputs;
    return rest;
  }
  const { approval } = status;
  // Under manual sync, an approval that names no revision may be older than this check, so it does not cover the
  // overwrites.
  const isUnnamed = approval && !overwrites &&
    !release.metadata.annotations?.[SYNC_APPROVES]?.startsWith(`${approval.request} `);
  return {
    ...rest,
    ...isUnnamed && { approval: { request: approval.request } },
    overwrites: {
      renderRef,
      count: changed.length,
      objects: changed.map(formatObjectRef).sort().slice(0, MAX_OBJECTS),
    },
  };
}

/**
 * Whether any of the objects belongs to an earlier Release with the same name. An object of a Release with another name
 * does not count: that is an ownership conflict, which a sync does not resolve.
 */
async function hasFormerOwner(
  ctx: Uses<"release" | "target" | "signal" | "clock">,
  items: readonly ApplyItem[],
): Promise<boolean | Blocked> {
  const { release, target, clock } = ctx;
  let isFound = false;
  let failure: Blocked | undefined;
  await forEachLimit(items, async (item) => {
    if (isFound || !item.resource) return;
    // The watches hold all objects with an owner label, so most installs need no request here.
    const watched = findWatched(target, item);
    if (watched && !watched.object) return;
    if (!watched) watchAfterBurst(target, item, clock.monotonic());
    try {
      const { live } = await findLive(ctx, item, item.version) ?? {};
      if (live && !live.metadata.deletionTimestamp && checkOwnership(live, release) === "former") isFound = true;
    } catch (error) {
      if (!isRejection(error)) throw error;
      // Block only on a transient error for a built-in kind. The apply reports a permanent error, and a custom kind can
      // depend on a webhook that this Release has yet to install.
      if (error instanceof StatusError && isTransient(error) && !item.group.includes(".")) {
        failure = new Rejected(`Cannot read ${formatObjectRef(item)}: ${error.message}`, error);
      }
    }
  });
  return isFound || (failure ?? false);
}
