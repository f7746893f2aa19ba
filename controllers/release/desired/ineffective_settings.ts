/** Adds the rollout settings that have no effect to the warnings of a Render. @module */
import type { Uses } from "../context.ts";
import { getWave } from "../../common/mod.ts";
import type { DesiredState } from "./select_render.ts";

const WAVES = "spec.waves has no effect";
const MAX_PRUNE = "spec.maxPrune has no effect";

/** Returns the value for `status.warnings`. After a restart, those of the render itself are known only from the status. */
export function computeWarnings(
  { release: { spec }, status }: Uses<"release" | "status">,
  { rendered, objects }: DesiredState,
): string[] {
  const notes = rendered.notes ??
    (status.warnings ?? []).filter((text) => !text.startsWith(WAVES) && !text.startsWith(MAX_PRUNE));
  // Hooks can have a wave of their own.
  const unused = (spec.waves ?? []).filter(({ wave }) => !objects.some((object) => getWave(object) === wave));
  return [
    ...notes,
    ...unused.map(({ wave }) => `${WAVES} for wave ${wave}, because no object is in it; correct or remove the entry`),
    ...spec.maxPrune !== undefined && !spec.prune ? [`${MAX_PRUNE}, because spec.prune is false`] : [],
  ];
}
