/** Adds the rollout settings that have no effect to the warnings of a Render. @module */
import type { Uses } from "../context.ts";
import { getWave } from "../../../shared/hub/mod.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import {
  describeSkippedInstallHooks,
  describeToolDifferences,
  SKIPPED_INSTALL_HOOKS,
  TOOL_DIFFERENCE,
} from "../../../shared/release/diff/mod.ts";

const WAVES = "spec.waves has no effect";
const MAX_PRUNE = "spec.maxPrune has no effect";

/**
 * Returns the value for `status.warnings`: the warnings of the render, and one for each setting that has no effect. A
 * stored Render does not include its warnings, so for it they are taken from the current status.
 */
export function computeWarnings(ctx: Uses<"release" | "status">, desired: DesiredState): string[] {
  const { spec } = ctx.release;
  const { objects } = desired;
  // Search all objects, including hooks, because a wave may contain only hooks.
  const unused = (spec.waves ?? []).filter(({ wave }) => !objects.some((object) => getWave(object) === wave));
  return [
    ...computeRenderWarnings(ctx, desired),
    ...unused.map(({ wave }) => `${WAVES} for wave ${wave}, because no object is in it; correct or remove the entry`),
    ...spec.maxPrune !== undefined && !spec.prune ? [`${MAX_PRUNE}, because spec.prune is false`] : [],
  ];
}

/**
 * Returns the warnings about the manifests: notes from rendering, skipped install hooks, and differences from Argo CD.
 * They also apply to a Release with `observeOnly`.
 */
export function computeRenderWarnings(
  { release, status }: Uses<"release" | "status">,
  { rendered, objects }: Pick<DesiredState, "rendered" | "objects">,
): string[] {
  const isOwn = (text: string): boolean =>
    [WAVES, MAX_PRUNE, SKIPPED_INSTALL_HOOKS, TOOL_DIFFERENCE].some((own) => text.startsWith(own));
  return [
    ...describeSkippedInstallHooks(release, objects),
    ...describeToolDifferences(release, objects),
    ...rendered.notes ?? (status.warnings ?? []).filter((text) => !isOwn(text)),
  ];
}
