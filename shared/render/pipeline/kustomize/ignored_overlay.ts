/**
 * Earlier versions ignored `render.kustomize` without `patches` for plain manifests of type `Auto`. An upgrade must not
 * change what is deployed, so a Release that they reconciled keeps ignoring it until its spec changes.
 * @module
 */
import type { Release } from "../../../api/mod.ts";
import { hasChanges } from "./overlay.ts";

/** Returns the value for `status.overlayIgnoredGeneration`, given the stored Release. It is unset if it does not matter. */
export function overlayIgnoredGeneration({ metadata, spec, status = {} }: Release): number | undefined {
  const { type = "Auto", kustomize } = spec.render;
  if (type !== "Auto" || kustomize?.patches !== undefined || !hasChanges(kustomize)) return undefined;
  // This version writes the field together with the first generation that it observes.
  const generation = status.overlayIgnoredGeneration ?? status.observedGeneration ?? 0;
  return generation === metadata.generation ? generation : 0;
}

export function ignoresOverlay(release: Release): boolean {
  return Boolean(overlayIgnoredGeneration(release));
}
