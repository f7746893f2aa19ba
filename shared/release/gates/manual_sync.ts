/** Holds back a new Render until a sync request approves it. @module */
import { activeRender } from "../../api/mod.ts";
import { describeImages, findChangedImages, haveSameRevisions } from "../../api/state/mod.ts";
import { Blocked } from "../common/blocked.ts";
import type { Uses } from "../context.ts";
import type { Rendered } from "../render/renderer.ts";

/**
 * Returns `Blocked` for a Render of the source that no sync has approved. A pinned Render needs no approval, because a
 * user chose it explicitly.
 */
export function checkApproval(
  { release, status }: Uses<"release" | "status">,
  rendered: Rendered,
): Blocked | undefined {
  const { renderRef, revision, digest, isFallback } = rendered;
  if (release.spec.syncPolicy !== "Manual" || isFallback || digest === undefined) return undefined;
  // The active Render needs no new approval, except after an observation. Another tool may have deployed something
  // newer during that time, which reapplying the active Render would revert.
  if (renderRef === activeRender(status)?.renderRef && !status.observedSince) return undefined;
  const { approval } = status;
  if (haveSameRevisions(approval, rendered) || approval?.renderRef === renderRef) return undefined;
  const images = describeImages(findChangedImages(status.source?.images, rendered.images));
  return new Blocked(
    "WaitingForSync",
    `A new Render of ${revision}${images && ` with ${images}`} waits for a sync, because spec.syncPolicy is Manual`,
  );
}
