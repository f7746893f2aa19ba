/** Computes the path element that identifies an item of an associative list (a set or list map). @module */
import type { Obj, SchemaNode, Value } from "./contract.ts";
import { goQuote } from "./go_text.ts";
import { keyElement, valueElement } from "./path_element.ts";
import { compareBytes, getKey, isObj } from "./value.ts";

/** Thrown for an associative list item that cannot be identified. The messages match kube-apiserver. */
export class ItemError extends Error {
  override readonly name = "ItemError";
}

/** The key fields of a list map, sorted by name, each with the default used when an item omits it. */
type ListKeys = readonly (readonly [name: string, fallback: Value | undefined])[];
const listKeysCache = new WeakMap<SchemaNode, ListKeys>();

function getListKeys(list: SchemaNode): ListKeys {
  let keys = listKeysCache.get(list);
  if (!keys) {
    const fields = list.element?.fields;
    keys = [...list.keys ?? []].sort(compareBytes).map((name) => [name, fields?.get(name)?.default] as const);
    listKeysCache.set(list, keys);
  }
  return keys;
}

/** The path elements of the items of a list. Lists that share this value have the same keys in the same order. */
interface ListElements {
  readonly elements: readonly string[];
  readonly isUnique: boolean;
}

/** The last list of each schema, while {@link withSharedElements} runs. */
let recentLists: Map<SchemaNode, { items: readonly Value[]; result: ListElements }> | undefined;

/**
 * Runs `task`, which must not modify any list. The body of an apply, the live object and the result mostly have the same
 * list items, so {@link listElements} then encodes their keys only once.
 */
export function withSharedElements<T>(task: () => T): T {
  recentLists = new Map();
  try {
    return task();
  } finally {
    recentLists = undefined;
  }
}

/** Returns the path elements of all items. Throws ItemError if an item cannot be identified. */
export function listElements(list: SchemaNode, items: readonly Value[]): ListElements {
  const recent = recentLists?.get(list);
  if (recent && haveSameKeys(list, recent.items, items)) return recent.result;
  const elements = items.map((item) => itemElement(list, item));
  const result = { elements, isUnique: new Set(elements).size === elements.length };
  recentLists?.set(list, { items, result });
  return result;
}

/** Reports whether two associative lists certainly have the same keys in the same order. */
export function haveSameKeys(list: SchemaNode, a: readonly Value[], b: readonly Value[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  const keys = list.listType === "map" ? list.keys : undefined;
  for (let i = 0; i < a.length; i++) {
    const x = a[i];
    const y = b[i];
    if (x === y) continue;
    if (!keys || !isObj(x) || !isObj(y)) return false;
    for (const key of keys) if (x[key] !== y[key]) return false;
  }
  return true;
}

/** Returns the path element of a list item. Throws ItemError if the item cannot be identified. */
export function itemElement(list: SchemaNode, item: Value): string {
  if (list.listType !== "map") return setElement(item);
  if (!Object.isFrozen(item) || !isObj(item)) return keyedElement(list, item);
  // Frozen items are shared between successive applies, so their path elements are worth caching.
  const cached = elementCache.get(item);
  if (cached?.list === list) return cached.element;
  const element = keyedElement(list, item);
  elementCache.set(item, { list, element });
  return element;
}

const elementCache = new WeakMap<Obj, { list: SchemaNode; element: string }>();

function keyedElement(list: SchemaNode, item: Value): string {
  if (item === null) throw new ItemError("associative list with keys may not have a null element");
  if (!isObj(item)) throw new ItemError("associative list with keys may not have non-map elements");
  const found: [string, Value][] = [];
  for (const [name, fallback] of getListKeys(list)) {
    const value = getKey(item, name);
    if (value !== undefined) found.push([name, value]);
    else if (fallback !== undefined && fallback !== null) found.push([name, fallback]);
  }
  if (found.length === 0) {
    const names = (list.keys ?? []).map(goQuote).join(" ");
    throw new ItemError(
      `associative list with keys has an element that omits all key fields [${names}] ` +
        "(and doesn't have default values for any key fields)",
    );
  }
  return keyElement(found);
}

function setElement(item: Value): string {
  if (item === null) throw new ItemError("associative list without keys has an element that's an explicit null");
  if (Array.isArray(item)) throw new ItemError("not supported: associative list with lists as elements");
  if (isObj(item)) throw new ItemError("associative list without keys has an element that's a map type");
  return valueElement(item);
}
