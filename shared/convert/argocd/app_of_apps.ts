/** Separates an app of apps from its children, which become Releases of their own. @module */
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { addExclusions } from "./exclusions.ts";
import { GROUP } from "./kinds.ts";
import { getNamespacedName, type InputObject } from "../objects.ts";

export const WAVE_ANNOTATION = "argocd.argoproj.io/sync-wave";

export function getWave({ object }: InputObject): number {
  const { annotations } = object.metadata as JsonObject;
  return (isObject(annotations) && Number(annotations[WAVE_ANNOTATION])) || 0;
}

/**
 * Removes these objects from the render of a Release's spec.
 * @param names whether the objects were built with the Kustomize settings of the spec
 */
export function removeChildren(
  spec: JsonObject,
  children: readonly InputObject[],
  names: "Renamed" | "Original",
): void {
  const [prefix, suffix] = ["namePrefix", "nameSuffix"].map((key) =>
    names === "Original" ? getField(spec, "render", "kustomize", key) ?? "" : ""
  );
  const byKind = Map.groupBy(children, ({ object }) => String(object.kind));
  addExclusions(
    spec,
    [...byKind].map(([kind, all]) => ({
      groups: [GROUP],
      kinds: [kind],
      names: [...new Set(all.map(({ object }) => `${prefix}${getNamespacedName(object).name}${suffix}`))],
    })),
  );
}
