/** Compares two Renders, for the API server, the CLI and Plans. @module */
import type { Release } from "../../api/mod.ts";
import { compareObjects, type DiffContent, type DiffRemarks, type DiffSide } from "../../cluster/diff/mod.ts";
import type { Mask, RenderFacts } from "../../masking/mod.ts";
import { createMask } from "../../render/pipeline/mod.ts";

/** Only `changes` is masked. The objects of the sides must not be shown. */
export interface ComparedRenders extends DiffContent {
  from: DiffSide & RenderFacts;
  to: DiffSide & RenderFacts;
}

/** @param mask required if the objects of a side are not exactly those that it has recorded, as with mutations */
export function compareRenders(
  release: Release,
  from: DiffSide & RenderFacts,
  to: DiffSide & RenderFacts,
  remarks: DiffRemarks = {},
  mask: Mask = createMask(release, [from, to]),
): ComparedRenders {
  const changes = compareObjects(from.objects, to.objects, mask);
  return { from, to, changes, total: to.objects.length, isStrict: mask.isStrict, remarks };
}
