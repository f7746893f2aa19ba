/** A pin holds a Release at a stored Render, regardless of its source. @module */
import type { Release, ReleaseStatus, RenderRow } from "../../../shared/api/mod.ts";
import { Blocked } from "../../../shared/release/common/blocked.ts";

/**
 * Returns the pinned Render. A pin to a revision selects the newest Render of that revision.
 * @returns Blocked with RenderFailed if no such Render is stored
 */
export function findPinnedRender(
  pin: NonNullable<Release["spec"]["pin"]>,
  { renders = [] }: ReleaseStatus,
): RenderRow | Blocked {
  const row = renders.findLast((r) => r.renderRef === pin.renderRef || r.revision === pin.revision);
  if (row) return row;
  const [field, value] = pin.renderRef === undefined ? ["revision", pin.revision] : ["renderRef", pin.renderRef];
  const revisions = [...new Set(renders.map((r) => r.revision))].reverse();
  const stored = revisions.slice(0, 5).join(", ") || "none";
  return new Blocked(
    "RenderFailed",
    `spec.pin.${field} ${value} matches no stored Render (stored revisions: ${stored}); pin an entry of status.renders, or unpin`,
  );
}
