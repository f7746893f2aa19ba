/** Separates an app of apps from its children, which become Releases of their own. @module */
import { isObject, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { GROUP, KINDS } from "./kinds.ts";
import { getNamespacedName, type InputObject } from "../objects.ts";

export const WAVE_ANNOTATION = "argocd.argoproj.io/sync-wave";
const MAX_PATTERN_LENGTH = 1024;

export function getWave({ object }: InputObject): number {
  const { annotations } = object.metadata as JsonObject;
  return (isObject(annotations) && Number(annotations[WAVE_ANNOTATION])) || 0;
}

/**
 * Adds patches to a Release's spec that remove these objects from its render.
 * @param names whether the objects were built with the overlay of the spec
 */
export function removeChildren(
  spec: JsonObject,
  children: readonly InputObject[],
  names: "Renamed" | "Original",
): void {
  const render = spec.render as JsonObject;
  const kustomize = (render.kustomize ??= {}) as JsonObject;
  const patches = (kustomize.patches ??= []) as JsonObject[];
  // The patches run before the overlay renames the objects.
  const [start, end] = [kustomize.namePrefix, kustomize.nameSuffix].map((affix) =>
    names === "Renamed" ? String(affix ?? "").length : 0
  );
  for (const kind of KINDS) {
    const patterns: string[] = [];
    for (const { object } of children.filter(({ object }) => object.kind === kind)) {
      const name = getNamespacedName(object).name.slice(start, -end! || undefined).replaceAll(".", "[.]");
      const last = patterns.at(-1);
      if (last && last.length + name.length < MAX_PATTERN_LENGTH) patterns[patterns.length - 1] += `|${name}`;
      else patterns.push(name);
    }
    const patch = stringifyJson({ $patch: "delete", apiVersion: `${GROUP}/v1alpha1`, kind, metadata: { name: "any" } });
    patches.push(...patterns.map((name) => ({ target: { group: GROUP, kind, name }, patch })));
  }
}
