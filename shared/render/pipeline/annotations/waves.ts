/** Reads wave annotations. @module */
import type { Unstructured } from "../../../kube/client/mod.ts";

/** The annotations that set an object's wave, in order of precedence. */
const WAVE_ANNOTATIONS = ["convoy.kumodo.io/wave", "argocd.argoproj.io/sync-wave"];

/** Returns the annotation that sets an object's wave, if it has one. */
export function findWaveAnnotation(
  { metadata }: Pick<Unstructured, "metadata">,
): { name: string; value: string } | undefined {
  const name = WAVE_ANNOTATIONS.find((candidate) => metadata.annotations?.[candidate] !== undefined);
  return name === undefined ? undefined : { name, value: metadata.annotations![name]! };
}

/** Returns an object's wave. An annotation that is not an integer counts as 0, because only the apply rejects it. */
export function getWave(object: Pick<Unstructured, "metadata">): number {
  const wave = Number(findWaveAnnotation(object)?.value);
  return Number.isInteger(wave) ? wave : 0;
}
