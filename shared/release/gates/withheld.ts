/** Decides which manifests a parent does not send. It applies the others, except for those of later waves. @module */
import { formatList } from "../../base/format/mod.ts";
import { Blocked } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { findRefusedItems } from "./refusals.ts";
import { type EditContext, findUnconfirmedEdits } from "../changes/fleet_limit.ts";

export interface WithheldObject {
  reason: "NotGranted" | "Unconfirmed";
  message: string;
}

export interface Withheld {
  /** By entry ID. It is empty if only a removal needs the confirmation. */
  objects: ReadonlyMap<string, WithheldObject>;
  /** The hold that a confirmation ends. Nothing is pruned until then. */
  unconfirmed: Blocked | undefined;
  refused: Blocked | undefined;
}

export async function decideWithheld(
  ctx: EditContext & Uses<"objects">,
  items: readonly ApplyItem[],
): Promise<Withheld> {
  const refusals = await findRefusedItems(ctx, items);
  const edits = await findUnconfirmedEdits(ctx, items, new Set(refusals.keys()));
  const objects = new Map<string, WithheldObject>();
  for (const [id, message] of refusals) objects.set(id, { reason: "NotGranted", message });
  for (const [id, message] of edits?.causes ?? []) objects.set(id, { reason: "Unconfirmed", message });
  const refused = refusals.size > 0 ? new Blocked("NotGranted", formatList([...refusals.values()])) : undefined;
  return { objects, unconfirmed: edits?.blocked, refused };
}
