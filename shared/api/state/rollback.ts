/**
 * Answers questions about the pins and rollbacks of a Release. A pin makes a Release stay at one Render (a stored
 * snapshot of rendered manifests), and a rollback sets a pin to an earlier Render.
 * @module
 */
import type { Release } from "../kinds/types.ts";
import { activeRender, findOpenRollback, type RenderRow } from "../queries/active_render.ts";
import { findSetReturn } from "../queries/set_renders.ts";
import { activePin } from "./expiry.ts";

/** The reasons of the `Applied` condition that mean that the newest change could not be fetched or rendered. */
export const UNRENDERED: readonly string[] = ["SourceFailed", "RenderFailed", "EmptyRender"];

/**
 * Whether a rollback has set `spec.pin`. Pins from before Convoy 0.6.0 have no field `rollback`, and are recognized by
 * a Rollback request in `spec.lifecycle` with the same time and reason.
 */
export function isRollbackPin({ pin, lifecycle }: Release["spec"]): boolean {
  return pin !== undefined && (pin.rollback ??
    (lifecycle?.action === "Rollback" && lifecycle.at === pin.at && pin.reason === (lifecycle.reason ?? "Rollback")));
}

/**
 * Returns the reason that the user gave for a rollback. If the user gave none, the stored reason is "Rollback", and
 * this returns undefined.
 */
export function getRollbackReason({ reason }: { reason?: string | undefined }): string | undefined {
  return reason === "Rollback" ? undefined : reason;
}

/**
 * Returns the version that a rollback would leave: the pinned version if the Release has a pin, and otherwise the
 * running one. A client names this version in the field `from` of its rollback request. The rollback fails if the
 * version has changed since the client read it.
 */
export function findRollbackOrigin(release: Pick<Release, "spec" | "status">, now: number): RenderRow | undefined {
  const pin = activePin(release, now);
  const pinned = pin &&
    release.status?.renders?.findLast((row) => row.renderRef === pin.renderRef || row.revision === pin.revision);
  return pinned ?? activeRender(release.status);
}

/**
 * Whether the Release is about to return to an earlier version, but has not started that rollout. Either a pin or the
 * Release's ReleaseSet can request the return.
 */
export function awaitsReturn(release: Release, now: number): boolean {
  return findRollbackOrigin(release, now)?.renderRef !== activeRender(release.status)?.renderRef ||
    findSetReturn(release) !== undefined;
}

/**
 * Whether the pin has undone a rollout, so that removing the pin would repeat that rollout. For example, the Release
 * ran v2, a user pinned it to v1, and the source is still at v2. Returns false if a rollback has set the pin.
 */
export function isUndoneByPin(release: Pick<Release, "metadata" | "status">): boolean {
  const { pin, next, renders = [] } = release.status ?? {};
  return pin !== undefined && !findOpenRollback(release) && next?.renderRef !== pin.renderRef &&
    renders.some(({ renderRef }) => renderRef === next?.renderRef);
}
