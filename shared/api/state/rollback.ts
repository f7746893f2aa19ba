/** Answers questions about the pins and rollbacks of a Release, such as which Render a rollback would leave. @module */
import type { Release } from "../kinds/types.ts";
import { activeRender, findOpenRollback, type RenderRow } from "../queries/active_render.ts";
import { findSetReturn } from "../queries/set_renders.ts";
import { activePin } from "./expiry.ts";

/** With these reasons of `Applied`, the newest change has not reached the cluster. */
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
 * Returns the Render that the Release runs, or that its pin will deploy. A rollback request sends it as the
 * precondition `from`.
 * @param now in ms since the epoch
 */
export function findRollbackOrigin(release: Pick<Release, "spec" | "status">, now: number): RenderRow | undefined {
  const pin = activePin(release, now);
  const pinned = pin &&
    release.status?.renders?.findLast((row) => row.renderRef === pin.renderRef || row.revision === pin.revision);
  return pinned ?? activeRender(release.status);
}

/** Whether a pin or the Release's set has selected a stored Render whose rollout has not started. */
export function awaitsReturn(release: Release, now: number): boolean {
  return findRollbackOrigin(release, now)?.renderRef !== activeRender(release.status)?.renderRef ||
    findSetReturn(release) !== undefined;
}

/**
 * Whether a pin that is not a rollback has replaced a deployed Render that the source still produces. Removing the pin
 * deploys that Render again.
 */
export function isUndoneByPin(release: Pick<Release, "metadata" | "status">): boolean {
  const { pin, next, renders = [] } = release.status ?? {};
  return pin !== undefined && !findOpenRollback(release) && next?.renderRef !== pin.renderRef &&
    renders.some(({ renderRef }) => renderRef === next?.renderRef);
}
