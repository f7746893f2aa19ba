/** The last step of a reconcile: stores the upcoming Renders, deletes expired ones, and records them in the status. @module */
import { equalJson } from "../../shared/base/json/mod.ts";
import type { Blocked } from "../../shared/release/common/mod.ts";
import type { Uses } from "./context.ts";
import { type NextContext, reconcileNextRender } from "./next_render.ts";
import { deleteExpiredRenders } from "./retention.ts";
import { reconcileSetPreview } from "./set_preview.ts";
import { hasChildren } from "./status/compute.ts";

/**
 * Updates the stored Renders, and writes the status again if that changes one of its references to them.
 * @param ctx its `status` must be the result of `computeStatus`
 */
export async function retainRenders(
  ctx: NextContext & Uses<"statusWriter" | "previews" | "setRevisions">,
  blocked: Blocked | undefined,
): Promise<void> {
  const { release, status, statusWriter } = ctx;
  if (release.metadata.deletionTimestamp) return;
  const { next, sourceRender } = { ...status, ...await reconcileNextRender(ctx, blocked) };
  const renders = await deleteExpiredRenders({ ...ctx, status: { ...status, next } });
  const setPreview = await reconcileSetPreview({ ...ctx, status: { ...status, next, renders } });
  const recorded = hasChildren(release, ctx.inventory()) ? sourceRender : status.sourceRender;
  const isSame = next === status.next && renders === status.renders && setPreview === status.setPreview &&
    equalJson(recorded ?? null, status.sourceRender ?? null);
  if (!isSame) await statusWriter.write({ ...status, next, renders, setPreview, sourceRender: recorded });
}
