/** Removes objects from a Release's render: the children of an app of apps, and what Argo CD excludes. @module */
import type { JsonObject } from "../../base/json/mod.ts";

/** An entry of `render.argocd.exclude`. */
export type Exclusion = { groups?: string[]; kinds?: string[]; names?: string[] };

export function addExclusions(spec: JsonObject, exclusions: readonly Exclusion[]): void {
  const argocd = (spec.render as JsonObject).argocd as JsonObject;
  if (exclusions.length > 0) argocd.exclude = [...argocd.exclude as Exclusion[] ?? [], ...exclusions];
}
