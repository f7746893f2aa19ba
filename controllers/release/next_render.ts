/** Stores the Render that a held Release would apply, for `status.next`, and deletes expired Renders. @module */
import { activeRender, type ReleaseStatus, sourceObjectKey } from "../../shared/api/mod.ts";
import { activePin, needsSync, pickRevisions, reasonHas, type ReferenceVersions } from "../../shared/api/state/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { ArtifactPendingError } from "../../shared/render/artifact/mod.ts";
import { selectManagedObjects } from "../../shared/render/pipeline/mod.ts";
import { Blocked, catchTargetErrors } from "../../shared/release/common/mod.ts";
import { selectTakeoverBase } from "../../shared/release/changes/manifest_changes.ts";
import { RefusedRender } from "../../shared/release/gates/refusals.ts";
import { hasRolledBackChanges } from "../../shared/release/gates/rolled_back.ts";
import type { Uses } from "./context.ts";
import { type CandidateContext, preferredCandidate, sourceCandidate } from "./desired/candidates.ts";
import { listOtherPaths } from "./desired/source_reads.ts";
import { handOverEarly } from "./prune/handover.ts";
import type { Rendered } from "../../shared/release/render/renderer.ts";
import type { Outcome } from "./status/outcome.ts";
import { deleteExpiredRenders, deleteUnreferenced, storeRender } from "./retention.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { recordUnchangedValues } from "./records/unchanged_values.ts";
import { reconcileSetPreview } from "./set_preview.ts";
import { hasChildren } from "./status/compute.ts";

export type NextContext = CandidateContext & Uses<"client" | "inventory" | "writer" | "events" | "signal">;

/** The status fields that describe the upcoming Render. If the key `next` is absent, `status.next` does not change. */
export interface NextRender extends Pick<Outcome, "next" | "sourceRender"> {
  /** When to try again if the Render waits for a parent, in ms. No event reports the progress of one in another shard. */
  parentPollMs?: number | undefined;
  /** The versions of the ConfigMaps and Secrets that were read to render the source's current revision. */
  read?: ReferenceVersions | undefined;
}

/** Stores the upcoming Render, or deletes it if nothing holds the Release back. */
export async function reconcileNextRender(ctx: NextContext, blocked: Blocked | undefined): Promise<NextRender> {
  const { release, status, wallTime, peers } = ctx;
  const reason = blocked?.reason;
  // Keep `status.next` while the target cluster is unavailable, so that users can still review it for a manual sync.
  const isReviewed = needsSync(release) && reasonHas(reason, "targetUnavailable");
  if (status.observedSince || isReviewed) return {};
  // The children of a parent compare their manifests with its Render, even if that is refused.
  const isHeld = reasonHas(reason, "holdsRender") || (blocked instanceof RefusedRender && !!release.spec.hub);
  const isPinned = (!blocked || reason === "Retired") && activePin(release, wallTime);
  if (!isHeld && !isPinned) return { next: await replaceNext(ctx, undefined) };
  // If the Release is held back, its next Render is the pinned one, if any. If the pin is already in effect, the next
  // Render is the one from the source.
  let read: ReferenceVersions | undefined;
  const rendered = await loadCandidate(
    { ...ctx, onRead: (versions) => read = versions },
    isHeld ? preferredCandidate : sourceCandidate,
  );
  // A render error is reported only once the Release is no longer held back.
  if (rendered instanceof Blocked) {
    return rendered.reason === "WaitingForDependency" ? { parentPollMs: rendered.requeueAfter } : {};
  }
  const renderRef = activeRender(status)?.renderRef ?? "";
  const { digest, revision } = rendered;
  const next = await replaceNext(ctx, rendered.renderRef === renderRef ? undefined : rendered);
  peers.recordRender(keyOf(release), {
    generation: release.metadata.generation,
    digest,
    revision,
    renderRef,
    ...(next ? { next: { renderRef: next.renderRef, reason: isHeld ? reason! : "Pinned" } } : {}),
  });
  if (reasonHas(reason, "waitsForReleases")) {
    await catchTargetErrors(release, () => handOverEarly(ctx, rendered.objects));
  }
  if (digest === undefined) return { next };
  return { next, read, sourceRender: { ...pickRevisions(rendered), renderRef: rendered.renderRef } };
}

/**
 * Stores the upcoming Render before the status is written, if the Render waits for a sync or a freeze override, or has
 * just received one. Its diff is then available as soon as `Applied` reports the wait, and the approval or override can
 * refer to the Render by name.
 */
export async function storeReviewedRender(ctx: NextContext, blocked: Blocked | undefined): Promise<NextRender> {
  const { approval, freeze } = ctx.status;
  const isApproved = (approval?.revision ?? freeze?.override?.revision) !== undefined;
  if (!blocked || (blocked.reason !== "WaitingForSync" && blocked.reason !== "Frozen" && !isApproved)) return {};
  try {
    return await reconcileNextRender(ctx, blocked);
  } catch (error) {
    if (error instanceof ArtifactPendingError) return {};
    throw error;
  }
}

/**
 * Identifies the Render that a sync has approved, if the Release cannot deploy it yet. An approval that named only the
 * revision would also cover later changes of the spec and of referenced values, which no user has reviewed.
 *
 * Returns undefined while the source or a parent is not ready, and null if the approval must end because no Render can
 * be produced.
 */
export async function renderForApproval(ctx: NextContext, outcome: Outcome): Promise<Outcome["approvalCandidate"]> {
  const { blocked, started, sourceRender } = outcome;
  const { approval } = started ?? ctx.status;
  if (!blocked || approval?.revision === undefined || ctx.release.metadata.deletionTimestamp) return undefined;
  if (sourceRender) return sourceRender;
  try {
    const rendered = await loadCandidate(ctx, sourceCandidate);
    if (rendered instanceof Blocked) {
      return reasonHas(rendered.reason, "endsApproval") || reasonHas(rendered.reason, "targetUnavailable")
        ? null
        : undefined;
    }
    return { ...pickRevisions(rendered), renderRef: rendered.renderRef };
  } catch (error) {
    if (error instanceof ArtifactPendingError) return undefined;
    throw error;
  }
}

/**
 * Stores the Render and deletes the one in `status.next`. Returns the new `status.next`.
 * @param onStored runs while both Renders exist
 */
export async function replaceNext(
  { release, status, now, client, repositories }: NextContext,
  rendered: Rendered | undefined,
  onStored?: () => Promise<unknown>,
): Promise<ReleaseStatus["next"]> {
  const previous = status.next;
  let next: ReleaseStatus["next"];
  if (rendered) {
    const { renderRef, revision, images, action, chart } = rendered;
    const artifact = repositories.get(sourceObjectKey(release))?.status?.artifact;
    const commit = [artifact, previous].find((known) => known?.revision === revision)?.commit;
    // A commit that changes no object produces the same Render, so only the revisions are updated.
    const { size, objects, time } = previous?.renderRef === renderRef
      ? previous
      : { ...await storeRender(client, release, rendered), time: rfc3339(now) };
    next = { renderRef, size, objects, time, revision, ...images && { images }, ...action && { action } };
    if (commit) next.commit = commit;
    if (previous?.renderRef === renderRef && previous.changedBy) next.changedBy = previous.changedBy;
    if (previous?.renderRef === renderRef && previous.changedAt) next.changedAt = previous.changedAt;
    if (previous?.renderRef === renderRef && previous.unchangedBy) next.unchangedBy = previous.unchangedBy;
    if (chart) next.chart = chart;
    if (objects > 0 && selectManagedObjects(rendered.objects).length === 0) next.unmonitored = true;
    if (await hasRolledBackChanges({ release, status, client }, renderRef, rendered.objects)) next.rolledBack = true;
  }
  await onStored?.();
  await deleteUnreferenced({ release, status, client }, { next, takeoverBase: selectTakeoverBase(release, status) });
  return equalJson(previous, next) ? previous : next;
}

function loadCandidate(ctx: NextContext, select: typeof sourceCandidate): Promise<Rendered | Blocked> {
  return catchTargetErrors(ctx.release, async () => {
    const candidate = await select(ctx, false);
    return candidate instanceof Blocked ? candidate : await candidate.load();
  });
}

/**
 * Updates the stored Renders, and writes the status again if that changes one of its references to them.
 * Returns the requeue delay in ms, if there is one.
 * @param ctx its `status` must be the result of `computeStatus`
 */
export async function retainRenders(
  ctx: NextContext & Uses<"statusWriter" | "previews" | "setRevisions" | "valueReads">,
  blocked: Blocked | undefined,
): Promise<number | undefined> {
  const { release, status, statusWriter } = ctx;
  if (release.metadata.deletionTimestamp) return undefined;
  const { next: pending, sourceRender, parentPollMs, read } = { ...status, ...await reconcileNextRender(ctx, blocked) };
  const confirmation = !blocked && !status.pin
    ? { renderRef: activeRender(status)?.renderRef, read: ctx.valueReads.get(keyOf(release)) }
    : { renderRef: sourceRender?.renderRef, read };
  if (!release.spec.convertedFrom) confirmation.read = undefined;
  const next = pending && recordUnchangedValues(pending, confirmation);
  const takeoverBase = selectTakeoverBase(release, status);
  await deleteUnreferenced({ ...ctx, status: { ...status, next } }, { takeoverBase });
  const retained = await deleteExpiredRenders({ ...ctx, status: { ...status, next, takeoverBase } });
  const rows = retained?.map((row) => recordUnchangedValues(row, confirmation));
  const renders = rows?.some((row, i) => row !== retained![i]) ? rows : retained;
  const setPreview = await reconcileSetPreview({ ...ctx, status: { ...status, next, takeoverBase, renders } });
  const recorded = hasChildren(release, ctx.inventory()) ? sourceRender : status.sourceRender;
  const otherPaths = await listOtherPaths(ctx);
  const isSame = next === status.next && renders === status.renders && setPreview === status.setPreview &&
    takeoverBase === status.takeoverBase &&
    equalJson([recorded ?? null, otherPaths ?? null], [status.sourceRender ?? null, status.otherPaths ?? null]);
  if (!isSame) {
    await statusWriter.write({
      ...status,
      next,
      takeoverBase,
      renders,
      setPreview,
      otherPaths,
      sourceRender: recorded,
    });
  }
  return parentPollMs;
}
