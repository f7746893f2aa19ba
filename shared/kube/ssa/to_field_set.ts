/** Computes the field paths that an apply body owns. @module */
import type { Obj, SchemaNode, Value } from "./contract.ts";
import { FieldSet } from "./field_set.ts";
import { listElements } from "./list_items.ts";
import { fieldElement } from "./path_element.ts";
import { getChildNode } from "./schema.ts";
import { isEmptyObj, isObj } from "./value.ts";

/**
 * Returns the paths that applying `value` would own: scalars, atomic values, nulls, empty maps, free-form map keys, and
 * associative list items with their fields. For duplicate items, only the item path is included.
 * @throws ItemError if an associative list contains an invalid item
 */
export function toFieldSet(node: SchemaNode, value: Value): FieldSet {
  const out = new FieldSet();
  if (isObj(value)) addMap(node, value, out);
  return out;
}

/** Reports whether a value is owned as a single unit rather than field by field. */
export function isLeaf(node: SchemaNode, value: Value): boolean {
  switch (node.kind) {
    case "scalar":
      return true;
    case "list":
      return node.listType === "atomic";
    case "any":
      return value !== null && !isObj(value);
    default:
      return node.atomic === true;
  }
}

function addMap(node: SchemaNode, map: Obj, out: FieldSet): void {
  for (const key of Object.keys(map)) {
    const value = map[key]!;
    const child = getChildNode(node, key);
    const undeclared = !node.fields?.has(key);
    addValue(child, fieldElement(key), value, undeclared || value === null || (isObj(value) && isEmptyObj(value)), out);
  }
}

function addValue(node: SchemaNode | undefined, element: string, value: Value, member: boolean, out: FieldSet): void {
  // A field that was removed from the schema is treated as a leaf.
  if (!node || isLeaf(node, value)) return out.add(element);
  let below: FieldSet | undefined;
  if (isObj(value)) {
    below = new FieldSet();
    if (node.kind !== "list") addMap(node, value, below);
  } else if (Array.isArray(value) && node.kind === "list") {
    below = new FieldSet();
    addList(node, value, below);
  }
  out.attach(element, member, below);
}

function addList(node: SchemaNode, list: Value[], out: FieldSet): void {
  const { elements, isUnique } = listElements(node, list);
  elements.forEach((element, i) => {
    if (!isUnique && out.nodes.has(element)) out.attach(element, true, undefined);
    else if (isUnique && i > 0 && haveSameFields(list[i - 1]!, list[i]!)) {
      // The items of a long list mostly have the same fields, so they share one set.
      out.attach(element, true, out.nodes.get(elements[i - 1]!)!.below);
    } else addValue(node.element, element, list[i]!, true, out);
  });
}

/** Reports whether two values certainly own the same paths: they differ only in scalars, and contain no lists. */
function haveSameFields(a: Value, b: Value): boolean {
  if (typeof a !== "object") return typeof b !== "object";
  if (!isObj(a) || !isObj(b)) return false;
  const keys = Object.keys(a);
  let count = 0;
  for (const key in b) if (key !== keys[count++] || !haveSameFields(a[key]!, b[key]!)) return false;
  return count === keys.length;
}
