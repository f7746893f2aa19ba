/** Finds the rollout settings in a spec that have no effect on its Render. @module */
import type { Release } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { findWaveAnnotation } from "../../common/mod.ts";

/** Returns a warning for each. @param objects including hooks, which can have a wave of their own */
export function describeIneffectiveSettings({ spec }: Release, objects: readonly Unstructured[]): string[] {
  const waves = new Set(
    spec.waves?.length ? objects.map((object) => Number(findWaveAnnotation(object)?.value ?? 0)) : [],
  );
  const unused = (spec.waves ?? []).filter(({ wave }) => !waves.has(wave));
  return [
    ...unused.map(({ wave }) =>
      `spec.waves has no effect for wave ${wave}, because no object is in it; correct or remove the entry`
    ),
    ...spec.maxPrune !== undefined && !spec.prune ? ["spec.maxPrune has no effect, because spec.prune is false"] : [],
  ];
}
