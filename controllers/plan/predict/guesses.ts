/**
 * Finds the values of a change that may be guesses of hidden values. Admission can compare any field with its old value,
 * so no field counts as mutable. No decision here compares a value of the change with a hidden one.
 * @module
 */
import type { Release } from "../../../shared/api/mod.ts";
import { equalJson, isObject } from "../../../shared/base/json/mod.ts";
import { sameQuantity } from "../../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { createCounterpartFinder } from "../../../shared/render/pipeline/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

type Objects = readonly Unstructured[];
type Replace = (value: unknown, path: string) => unknown;

/** Takes the place of a guess in a dry run. It is valid as a name, a label value and base64. */
export const SUBSTITUTE = "placeholder0000000000000";

/** Replaces each text with which the change overwrites a hidden value, so that no cluster receives it. */
export function replaceGuesses(merged: Objects, shown: Objects, real: Objects): Objects {
  const findShown = createCounterpartFinder(shown);
  const findReal = createCounterpartFinder(real);
  const replace: Replace = (value) => typeof value === "string" ? SUBSTITUTE : value;
  return merged.map((object) => mapGuesses(object, findShown(object), findReal(object), "", replace) as Unstructured);
}

/** Returns the path and the value of each field that the change sets, and in which `real` differs from `shown`. */
export function listGuesses(merged: unknown, shown: unknown, real: unknown): [path: string, value: unknown][] {
  const guesses: [string, unknown][] = [];
  mapGuesses(merged, shown, real, "", (value, path) => {
    guesses.push([path, value]);
    return value;
  });
  return guesses;
}

/**
 * Returns the paths of the fields in which the change overwrites a secret value. Such an edit is called a guess,
 * because a dry run would reveal whether the new value equals the secret one. A field is omitted if one of the `known`
 * manifests already shows its real value. See {@link listGuesses}.
 * @param known other versions of the object's manifest, with their secret text masked
 */
export function listUnknownPaths(merged: unknown, shown: unknown, real: unknown, known: readonly unknown[]): string[] {
  const listPaths = (from: unknown, to: unknown): string[] => listGuesses(from, to, real).map(([path]) => path);
  // Replace the change's new values with a dummy before comparing them with the `known` manifests. `listGuesses` skips
  // equal fields, so it would miss a guess that copies a value from such a manifest. Do not replace `name` fields,
  // because they are used to pair list items.
  const blank = mapGuesses(merged, shown, real, "", (value, path) => path.endsWith("/name") ? value : SUBSTITUTE);
  const others = known.map((manifest) => listPaths(blank, manifest));
  return listPaths(merged, shown).filter((path) => others.every((other) => other.includes(path)));
}

function mapGuesses(merged: unknown, shown: unknown, real: unknown, path: string, replace: Replace): unknown {
  if (merged === null || real === undefined || equalJson(merged, shown) || equalJson(shown, real)) return merged;
  if (isObject(merged) && isObject(real)) {
    return Object.fromEntries(
      Object.entries(merged).map((
        [key, value],
      ) => [key, mapGuesses(value, getField(shown, key), getField(real, key), `${path}/${key}`, replace)]),
    );
  }
  if (Array.isArray(merged) && Array.isArray(real)) {
    return mapItems(merged, Array.isArray(shown) ? shown : [], real, path, replace);
  }
  return sameQuantity(shown, real) ? merged : replace(merged, path);
}

/** A new item may be a guess of any hidden item, because a server can ignore the order or reject a duplicate. */
function mapItems(merged: unknown[], shown: unknown[], real: unknown[], path: string, replace: Replace): unknown[] {
  const getName = (item: unknown) => getField(item, "name");
  const shownByName = Map.groupBy(shown, getName);
  const pairs = real.map((item, i) => {
    const name = getName(item);
    const namesake = name === undefined ? undefined : shownByName.get(name)?.shift();
    return { name: getName(namesake), from: namesake ?? shown[i], item };
  });
  return merged.map((value, i) => {
    if (shown.some((item) => equalJson(item, value))) return value;
    const name = pairs.find((pair) => pair.name === getName(value))?.name;
    return pairs.filter((pair) => pair.name === name)
      .reduce((result, { from, item }) => mapGuesses(result, from, item, `${path}/${i}`, replace), value);
  });
}

/** Whether the change has new patches or rules, which would be evaluated on objects with real values. */
export function hasNewOverrides(before: Release | undefined, after: Release): boolean {
  const list = ({ spec }: Release): unknown[] => [...spec.mutations ?? [], ...spec.drift?.ignore ?? []];
  const reviewed = before ? list(before) : [];
  return list(after).some((override) => !reviewed.some((other) => equalJson(other, override)));
}
