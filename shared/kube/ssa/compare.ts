/** Computes the difference between two objects as sets of field paths. @module */
import type { Obj, SchemaNode, Value } from "./contract.ts";
import { FieldSet } from "./field_set.ts";
import { listElements } from "./list_items.ts";
import { fieldElement } from "./path_element.ts";
import { getChildNode } from "./schema.ts";
import { equalValue, getKey, isEmptyObj, isObj } from "./value.ts";

/** The paths that differ between two objects. An added or removed map or list is included with its contents. */
export interface Comparison {
  added: FieldSet;
  modified: FieldSet;
  removed: FieldSet;
}

/**
 * Compares two objects, skipping subtrees that are identical by reference.
 * @throws ItemError if an associative list contains an invalid item
 */
export function compareFields(node: SchemaNode, before: Obj, after: Obj): Comparison {
  const comparer = new Comparer();
  comparer.compareMaps(node, before, after);
  return comparer.result;
}

class Comparer {
  readonly result: Comparison = { added: new FieldSet(), modified: new FieldSet(), removed: new FieldSet() };
  private readonly path: string[] = [];

  private record(set: "added" | "modified" | "removed"): void {
    this.result[set].insert(this.path);
  }

  private compareLeaf(before: Value | undefined, after: Value | undefined): void {
    if (before === undefined) this.record("added");
    else if (after === undefined) this.record("removed");
    else if (!equalValue(before, after)) this.record("modified");
  }

  private visitChild(
    element: string,
    node: SchemaNode | undefined,
    before: Value | undefined,
    after: Value | undefined,
  ): void {
    if (before === after) return;
    this.path.push(element);
    this.visit(node, before, after);
    this.path.pop();
  }

  /** Compares two values, at least one of which is defined. */
  private visit(node: SchemaNode | undefined, before: Value | undefined, after: Value | undefined): void {
    if (!node || node.kind === "scalar") return this.compareLeaf(before, after);
    if (node.kind === "any" && before !== undefined && after !== undefined) {
      // A schemaless value changed shape. Compare it as both shapes to record the old and the new children.
      const x = deduceShape(before);
      const y = deduceShape(after);
      if (x !== y) {
        const leafBefore = this.compareAs(node, x, before, after);
        const leafAfter = this.compareAs(node, y, before, after);
        if (leafBefore || leafAfter) this.record("modified");
        return;
      }
    }
    const shape = node.kind === "any" ? deduceShape(after ?? before!) : node.kind === "list" ? "list" : "map";
    if (this.compareAs(node, shape, before, after)) return this.compareLeaf(before, after);
    if (before === undefined) this.record("added");
    else if (after === undefined) this.record("removed");
  }

  /** Compares the children of two values as `shape`. Returns true, recording nothing, if both values are leaves. */
  private compareAs(node: SchemaNode, shape: Shape, before: Value | undefined, after: Value | undefined): boolean {
    if (shape === "scalar") return true;
    if (shape === "list") {
      const x = Array.isArray(before) ? before : [];
      const y = Array.isArray(after) ? after : [];
      if (node.kind === "any" || node.listType === "atomic" || (x.length === 0 && y.length === 0)) return true;
      this.compareLists(node, x, y);
      return false;
    }
    const x = isObj(before) && !isEmptyObj(before) ? before : undefined;
    const y = isObj(after) && !isEmptyObj(after) ? after : undefined;
    if (node.atomic || (!x && !y)) return true;
    this.compareMaps(node, x ?? {}, y ?? {});
    return false;
  }

  compareMaps(node: SchemaNode, before: Obj, after: Obj): void {
    for (const key in before) {
      if (before[key] === after[key]) continue;
      this.visitChild(fieldElement(key), getChildNode(node, key), before[key], getKey(after, key));
    }
    for (const key in after) {
      if (!Object.hasOwn(before, key)) {
        this.visitChild(fieldElement(key), getChildNode(node, key), undefined, after[key]);
      }
    }
  }

  private compareLists(node: SchemaNode, before: Value[], after: Value[]): void {
    const { elements, isUnique } = listElements(node, before);
    const { elements: afterElements } = listElements(node, after);
    if (elements === afterElements && isUnique) {
      return elements.forEach((element, i) => this.visitChild(element, node.element, before[i], after[i]));
    }
    const x = indexItems(elements, before);
    const y = indexItems(afterElements, after);
    for (const [element, items] of x) this.compareItems(node, element, items, y.get(element));
    for (const [element, items] of y) if (!x.has(element)) this.compareItems(node, element, undefined, items);
  }

  /** Compares the list items that share one key. Duplicate items are compared as a single value at the item path. */
  private compareItems(node: SchemaNode, element: string, before: Items | undefined, after: Items | undefined): void {
    const dupBefore = before instanceof Duplicates;
    const dupAfter = after instanceof Duplicates;
    if (!dupBefore && !dupAfter) return this.visitChild(element, node.element, before, after);
    if (dupBefore && !dupAfter && after !== undefined) this.visitChild(element, node.element, undefined, after);
    if (!dupBefore && dupAfter && before !== undefined) this.visitChild(element, node.element, before, undefined);
    this.path.push(element);
    if (!dupBefore) this.record("added");
    else if (!dupAfter) this.record("removed");
    else if (!equalValue(before.items, after.items)) this.record("modified");
    this.path.pop();
  }
}

type Shape = "scalar" | "list" | "map";

/** Deduces the shape of a schemaless value. Null is treated as a map. */
function deduceShape(value: Value): Shape {
  return value === null || isObj(value) ? "map" : Array.isArray(value) ? "list" : "scalar";
}

class Duplicates {
  constructor(readonly items: Value[]) {}
}
type Items = Value | Duplicates;

function indexItems(elements: readonly string[], list: Value[]): Map<string, Items> {
  const out = new Map<string, Items>();
  for (const [i, item] of list.entries()) {
    const element = elements[i]!;
    const existing = out.get(element);
    if (existing === undefined) out.set(element, item);
    else if (existing instanceof Duplicates) existing.items.push(item);
    else out.set(element, new Duplicates([existing, item]));
  }
  return out;
}
