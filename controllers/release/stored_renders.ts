/** The last step of a reconcile: stores the next Render, deletes expired ones, and records both in the status. @module */
import { equalJson } from "../../shared/base/json/mod.ts";
import type { Blocked } from "./common/blocked.ts";
import type { Uses } from "./context.ts";
import { type NextContext, reconcileNextRender } from "./next_render.ts";
import { deleteExpiredRenders } from "./retention.ts";
import { hasChildren } from "./status/compute.ts";

/** @param ctx its `status` is the computed one */
export async function retainRenders(
  ctx: NextContext & Uses<"statusWriter">,
  blocked: Blocked | undefined,
): Promise<void> {
  const { release, status, statusWriter } = ctx;
  if (release.metadata.deletionTimestamp) return;
  const { next, sourceRender } = { ...status, ...await reconcileNextRender(ctx, blocked) };
  const renders = await deleteExpiredRenders(ctx);
  const recorded = hasChildren(release, ctx.inventory()) ? sourceRender : status.sourceRender;
  const isSame = next === status.next && renders === status.renders &&
    equalJson(recorded ?? null, status.sourceRender ?? null);
  if (!isSame) await statusWriter.write({ ...status, next, renders, sourceRender: recorded });
}
