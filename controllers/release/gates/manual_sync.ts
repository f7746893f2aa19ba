/** Holds back a new Render until a sync request approves it. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { Blocked } from "../common/blocked.ts";
import type { Uses } from "../context.ts";
import type { Rendered } from "../render/renderer.ts";

/** Returns `Blocked` for an unapproved Render of the source. A pin is itself a request, so it needs no approval. */
export function checkApproval(
  { release, status }: Uses<"release" | "status">,
  { renderRef, revision, valuesRevision, digest, isFallback }: Rendered,
): Blocked | undefined {
  if (release.spec.syncPolicy !== "Manual" || isFallback || digest === undefined) return undefined;
  // After an observation, another tool may have deployed something newer than the active Render.
  if (renderRef === activeRender(status)?.renderRef && !status.observedSince) return undefined;
  const { approval } = status;
  const isApproved = approval?.revision === revision && approval.valuesRevision === valuesRevision;
  if (isApproved || approval?.renderRef === renderRef) return undefined;
  return new Blocked(
    "WaitingForSync",
    `A new Render of ${revision} waits for a sync, because spec.syncPolicy is Manual`,
  );
}
