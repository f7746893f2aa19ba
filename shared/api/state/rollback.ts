/** What a Release can be rolled back from, and what its pin has undone. @module */
import type { Release } from "../kinds/types.ts";
import { activeRender, findOpenRollback, type RenderRow } from "../queries/active_render.ts";
import { findSetReturn } from "../queries/set_renders.ts";
import { activePin } from "./expiry.ts";

/** With these reasons of `Applied`, the newest change has not reached the cluster. */
export const UNRENDERED: readonly string[] = ["SourceFailed", "RenderFailed", "EmptyRender"];

/** Whether a rollback has set `spec.pin`. Before 0.6.0, only the lifecycle request of the same write showed that. */
export function isRollbackPin({ pin, lifecycle }: Release["spec"]): boolean {
  return pin !== undefined && (pin.rollback ??
    (lifecycle?.action === "Rollback" && lifecycle.at === pin.at && pin.reason === (lifecycle.reason ?? "Rollback")));
}

/** Returns the reason that the user has given. A rollback without one stores the name of its action. */
export function getRollbackReason({ reason }: { reason?: string | undefined }): string | undefined {
  return reason === "Rollback" ? undefined : reason;
}

/**
 * Returns the Render that the Release runs, or that its pin will deploy. A rollback names it as its precondition `from`.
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

/** Whether a plain pin has replaced the Render of the source, which its end deploys again. */
export function isUndoneByPin(release: Pick<Release, "metadata" | "status">): boolean {
  const { pin, next, renders = [] } = release.status ?? {};
  return pin !== undefined && !findOpenRollback(release) && next?.renderRef !== pin.renderRef &&
    renders.some(({ renderRef }) => renderRef === next?.renderRef);
}
