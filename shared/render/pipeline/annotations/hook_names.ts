import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { hasHookAnnotation } from "./hooks.ts";
import { sha256 } from "../../artifact/mod.ts";

const MAX_NAME_LENGTH = 63;
const HASH_LENGTH = 8;

interface NameIndex {
  /** The number of objects whose names are in `taken`. */
  count: number;
  taken: Set<string>;
  /** The last number that was used for each kind of hook. */
  numbers: Map<string, number>;
}
/** Avoids rescanning the preceding objects for each hook. */
const indexes = new WeakMap<object, NameIndex>();

/**
 * Gives an unnamed hook a name that depends on its file, not on its content. The name is therefore stable across commits,
 * and a new run waits for the previous one.
 *
 * @param others the preceding objects of the Render, to which the caller only appends
 */
export function withHookName(
  object: JsonObject,
  file: string,
  others: readonly { object: Unstructured }[],
): JsonObject {
  const { kind, metadata } = object;
  if (!isObject(metadata) || metadata.name || typeof metadata.generateName !== "string") return object;
  const { generateName, ...rest } = metadata;
  if (generateName === "" || !hasHookAnnotation(metadata.annotations)) return object;
  const index = indexes.getOrInsertComputed(others, () => ({ count: 0, taken: new Set(), numbers: new Map() }));
  const { taken, numbers } = index;
  const key = JSON.stringify([file, kind, generateName]);
  while (index.count < others.length) taken.add(others[index.count++]!.object.metadata.name);
  for (let number = numbers.get(key) ?? 1;; number++) {
    numbers.set(key, number);
    const hash = sha256(JSON.stringify([file, kind, generateName, number]));
    const name = generateName.slice(0, MAX_NAME_LENGTH - HASH_LENGTH) + hash.slice(0, HASH_LENGTH);
    if (!taken.has(name)) return { ...object, metadata: { ...rest, name } };
  }
}
