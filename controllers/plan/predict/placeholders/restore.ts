/**
 * Relates objects with placeholders to the real objects of the base. A dry run then gets the real value of every field that
 * the change leaves as it is. This happens after the templates have run, and a value never moves to another field.
 * @module
 */
import { equalJson, isObject, type JsonValue, parseJson, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { createCounterpartFinder } from "../../../../shared/render/pipeline/mod.ts";

type Objects = readonly Unstructured[];
type Value = JsonValue | undefined;

/** The suffix that Kustomize computes from the content of a generated ConfigMap or Secret. */
const HASH_SUFFIX = /-[24-9bcdfghkmt]{10}$/;

/** Returns a function that gives generated ConfigMaps and Secrets their real names, as long as their content stays. */
export function createNameRestorer(base: Objects, real: Objects): (objects: Objects) => Objects {
  const isGenerated = ({ kind, metadata }: Unstructured) =>
    ["ConfigMap", "Secret"].includes(kind) && HASH_SUFFIX.test(metadata.name);
  const identify = ({ kind, metadata }: Unstructured) =>
    `${kind}/${metadata.namespace}/${metadata.name.replace(HASH_SUFFIX, "")}`;
  const findReal = createCounterpartFinder(real);
  const realNames = new Map(real.filter(isGenerated).map((object) => [identify(object), object.metadata.name]));
  const names = new Map(
    base.filter((o) => isGenerated(o) && !findReal(o)).map((o) => [o.metadata.name, realNames.get(identify(o))]),
  );
  if (names.size === 0) return (objects) => objects;
  return (objects) =>
    parseJson(stringifyJson(objects).replace(/[a-z\d.-]+/g, (word) => names.get(word) ?? word)) as unknown as Objects;
}

/** Whether both have the same objects and fields. If not, a replaced value decides what the templates produce. */
export function haveSameShape(base: Objects, real: Objects): boolean {
  const findReal = createCounterpartFinder(real);
  return base.length === real.length && base.every((object) => equalJson(toShape(object), toShape(findReal(object))));
}

function toShape(value: unknown): JsonValue {
  if (Array.isArray(value)) return value.map(toShape);
  return isObject(value) ? Object.fromEntries(Object.entries(value).map(([key, item]) => [key, toShape(item)])) : null;
}

/** Applies the difference between `base` and `merged` to the real objects. */
export function restoreValues(merged: Objects, base: Objects, real: Objects): Objects {
  const findBase = createCounterpartFinder(base);
  const findReal = createCounterpartFinder(real);
  return merged.map((object) =>
    restore(object as never, findBase(object) as never, findReal(object) as never) as never
  );
}

function restore(merged: JsonValue, base: Value, real: Value): JsonValue {
  if (base === undefined || real === undefined) return merged;
  if (equalJson(merged, base)) return real;
  if (isObject(merged) && isObject(base) && isObject(real)) {
    return Object.fromEntries(
      Object.entries(merged).map(([key, item]) => [key, restore(item, getField(base, key), getField(real, key))]),
    );
  }
  if (!Array.isArray(merged) || !Array.isArray(base) || !Array.isArray(real)) return merged;
  const identify = (item: JsonValue): string => stringifyJson(isObject(item) ? item.name ?? item : item);
  const positions = Map.groupBy(base.keys(), (i) => identify(base[i]!));
  return merged.map((item, i) => {
    const at = positions.get(identify(item))?.shift() ?? i;
    return restore(item, base[at], real[at]);
  });
}
