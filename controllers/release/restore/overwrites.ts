/**
 * Finds the live objects that a new Release would overwrite, if they belong to an earlier Release of the same name.
 * Such objects remain on the cluster if Convoy's store was lost, for example.
 *
 * A user must review the changes. The earlier Release may have rolled back or held back the source's current version,
 * and the new Release cannot know that.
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
 * Returns the status with the field `overwrites`. It lists the objects of an earlier Release that the rendered
 * manifests would change. The controller uses that field to decide whether the rollout needs a manual sync. Returns
 * `Blocked` if a transient error prevents reading an object's owner.
 * @throws TargetError, TransportError if the target cluster cannot be reached
 */
export async function recordOverwrites(
  reconcile: Uses<"release" | "status" | "signal" | "clock" | "applyCache">,
  { items: all, rendered: { renderRef, objects }, cluster: { target } }: DesiredState,
): Promise<ReleaseStatus | Blocked> {
  const ctx = { ...reconcile, target };
  const { release, status, applyCache } = ctx;
  const { overwrites, ...rest } = status;
  // Two kinds of Release skip this check, because they have checks of their own: one that was restored from a backup,
  // and one that takes over from Argo CD or Flux through `convoy switch`.
  const isChecked = getRestoreState(release) || (release.spec.convertedFrom && status.observedSince);
  if (activeRender(status) || isChecked) return overwrites ? rest : status;
  if (overwrites?.renderRef === renderRef && status.approval?.renderRef === renderRef) return status;
  const inputs = `${renderRef} ${release.metadata.generation}`;
  if (applyCache.overwritesNothing === inputs) return rest;
  // Skip objects that are applied to Convoy's own API server, such as child Releases. They keep their owner label when
  // their parent Release is deleted, so the label does not show that a Release was lost. Each child Release runs this
  // check for its own objects.
  const items = all.filter(({ group, object }) => !goesToHub(release, group) && !findSkipMarker(object));
  const isInherited = await hasFormerOwner(ctx, items);
  if (typeof isInherited !== "boolean") return isInherited;
  const changed = isInherited ? await listTakeoverChanges(ctx, items, objects) : [];
  if (changed.length === 0) {
    applyCache.overwritesNothing = inputs;
    return rest;
  }
  const { approval } = status;
  // When overwrites are first found, revoke an existing approval, because the user may have given it without seeing
  // them. Keep the approval if its sync request named a revision or a Render.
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
    // Skip the request if a watch shows that the object is missing. The watches contain every object that has Convoy's
    // owner label, so most first installs send no request here.
    const watched = findWatched(target, item);
    if (watched && !watched.object) return;
    if (!watched) watchAfterBurst(target, item, clock.monotonic());
    try {
      const { live } = await findLive(ctx, item, item.version) ?? {};
      if (live && !live.metadata.deletionTimestamp && checkOwnership(live, release) === "former") isFound = true;
    } catch (error) {
      if (!isRejection(error)) throw error;
      // Block the rollout only on a transient error for a built-in kind. Ignore a permanent error, because the apply
      // will report it. Ignore a custom kind, because reading it may need a webhook that this Release installs later.
      if (error instanceof StatusError && isTransient(error) && !item.group.includes(".")) {
        failure = new Rejected(`Cannot read ${formatObjectRef(item)}: ${error.message}`, error);
      }
    }
  });
  return isFound || (failure ?? false);
}
