/** Tracks which Render a sync request approves under `spec.syncPolicy: Manual`. See docs/reference/manual-sync.md. @module */
import { findNewApproval, getRestoreState, isRenderName, type ReleaseStatus } from "../../../shared/api/mod.ts";
import { haveSameImages, haveSameRevisions, reasonHas } from "../../../shared/api/state/mod.ts";
import type { Uses } from "../context.ts";
import { type FoundSource, getRevisions, isNamedBy } from "../../../shared/release/render/source.ts";
import type { StatusBuilder } from "./builder.ts";
import type { Outcome } from "./outcome.ts";

/**
 * Records a new sync request as an approval of the Render that it names, or else of the source's current revision.
 * Returns the new status, or undefined if there is no new request.
 */
export function bindApproval(
  { release, status, syncRequest }: Uses<"release" | "status" | "syncRequest">,
  findSource: () => FoundSource | undefined,
): ReleaseStatus | undefined {
  const approval = release.spec.syncPolicy === "Manual" ? findNewApproval(release) : undefined;
  if (!approval || approval.request !== syncRequest) return undefined;
  const { request, target } = approval;
  if (target && isRenderName(target)) return { ...status, approval: { request, renderRef: target } };
  const found = findSource();
  if (!found) return { ...status, approval: { request } };
  // A request that was restored from a backup and names no revision approves nothing. It was meant for the revision
  // that was newest at the time, not for the current one.
  const isTargeted = target ? isNamedBy(found, target, release) : getRestoreState(release)?.syncRequest !== request;
  return { ...status, approval: { request, ...isTargeted && getRevisions(found) } };
}

/** Ends the approval, so that it counts only once. */
export function spendApproval({ status }: StatusBuilder): void {
  if (status.approval) status.approval = { request: status.approval.request };
}

/**
 * Updates `status.approval` after a reconcile. The approval ends if it was used, or if its Render cannot be deployed.
 * If another gate holds the Render back, the approval is narrowed from a revision to that one Render, so that it does
 * not cover later changes of the spec or the values.
 */
export function recordApproval(builder: StatusBuilder, outcome: Outcome): void {
  const { blocked, sourceRender, approvalCandidate: candidate } = outcome;
  const { release, status } = builder;
  if (!blocked || release.spec.observeOnly || reasonHas(blocked.reason, "endsApproval")) return spendApproval(builder);
  const { next, approval } = status;
  if (approval?.revision === undefined) return;
  const { request, revision, valuesRevision, images } = approval;
  // Prefer the Render in `status.next`. If rendering has failed since, it is the only one that a user can have
  // reviewed.
  const isNext = next?.revision === revision && haveSameImages(next.images, images);
  if (isNext && (!sourceRender || sourceRender.valuesRevision === valuesRevision)) {
    status.approval = { request, renderRef: next.renderRef };
  } else if (candidate && haveSameRevisions(approval, candidate)) {
    status.approval = { request, renderRef: candidate.renderRef };
  } else if (candidate === null) spendApproval(builder);
}
