/** Tracks which Render a sync request approves under `spec.syncPolicy: Manual`. See docs/manual-sync.md. @module */
import { findNewApproval, isRenderName, matchesRevision } from "../../../shared/api/mod.ts";
import { ArtifactPendingError } from "../../../shared/render/artifact/mod.ts";
import { Blocked } from "../common/blocked.ts";
import type { ReconcileContext } from "../context.ts";
import { currentArtifact } from "../desired/candidates.ts";
import { reconcileNextRender } from "../next_render.ts";
import type { StatusBuilder } from "./builder.ts";

/** With these reasons the approved Render cannot be deployed, and a later one has not been reviewed. */
const ENDS_APPROVAL: ReadonlySet<string> = new Set(["WaitingForSync", "RenderFailed", "EmptyRender"]);

/** Binds a new request to the source's current revision. It is stored first, so that a restart cannot bind it again. */
export async function recordApproval(ctx: ReconcileContext, builder: StatusBuilder): Promise<void> {
  const { release } = ctx, { status } = builder;
  if (release.spec.syncPolicy !== "Manual") return void delete status.approval;
  const approval = findNewApproval(release);
  if (!approval) return;
  const { request, target } = approval, found = currentArtifact(ctx);
  const revision = found instanceof Blocked ? undefined : found.artifact.revision;
  const valuesRevision = found instanceof Blocked ? undefined : found.values?.revision;
  const isTargeted = !target || [revision, valuesRevision].some((candidate) => matchesRevision(candidate, target));
  if (target && isRenderName(target)) status.approval = { request, renderRef: target };
  else if (revision && isTargeted) status.approval = { request, revision, ...(valuesRevision && { valuesRevision }) };
  else status.approval = { request };
  // The other fields do not describe a new generation yet.
  const { observedGeneration } = status;
  status.observedGeneration = release.status?.observedGeneration;
  await builder.write(ctx);
  status.observedGeneration = observedGeneration;
}

/** Ends the approval, so that it counts only once. */
export function spendApproval({ status }: StatusBuilder): void {
  if (status.approval) status.approval = { request: status.approval.request };
}

/**
 * Stores the Render that waits, so that its diff is available as soon as `Applied` reports it. An approval that something
 * else holds back is narrowed from the revision to that Render.
 */
export async function reconcileApproval(
  ctx: ReconcileContext,
  builder: StatusBuilder,
  blocked: Blocked | undefined,
): Promise<void> {
  const { status } = builder;
  if (!blocked || ctx.release.spec.observeOnly || ENDS_APPROVAL.has(blocked.reason)) spendApproval(builder);
  if (blocked?.reason !== "WaitingForSync" && !status.approval?.revision) return;
  status.next = await reconcileNextRender(ctx, blocked).catch((error) => {
    if (!(error instanceof ArtifactPendingError)) throw error;
    return status.next;
  });
  const { next, approval } = status, found = currentArtifact(ctx);
  if (!next || approval?.revision !== next.revision || found instanceof Blocked) return;
  if (approval.valuesRevision === found.values?.revision) {
    status.approval = { request: approval.request, renderRef: next.renderRef };
  }
}
