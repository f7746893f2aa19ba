/** Prunes the fields that a manager omits from its apply and that no other manager owns. @module */
import type { Obj, SchemaNode, Value } from "./contract.ts";
import { FieldSet } from "./field_set.ts";
import { itemElement, listElements } from "./list_items.ts";
import { fieldElement } from "./path_element.ts";
import { getChildNode, isNamedField } from "./schema.ts";
import { isLeaf } from "./to_field_set.ts";
import { getKey, isEmptyObj, isObj, putKey } from "./value.ts";

/** The fields of one manager, with the schema of the version that the manager used. */
export interface OwnedSet {
  node: SchemaNode;
  set: FieldSet;
}

/**
 * Removes the fields that are in the manager's previous set, `last`, and that none of `owners` owns.
 * @param owners the sets of all managers after this apply, including the applying manager
 * @param config the apply body. A map or list in it that pruning empties stays empty (kube-apiserver makes it null).
 */
export function pruneUnownedFields(merged: Obj, last: OwnedSet, owners: readonly OwnedSet[], config: Obj): Obj {
  const pruned = new FieldSet();
  collectPruned(last, owners, merged, { underPrevious: false, underUnowned: false }, pruned);
  if (pruned.empty) return merged;
  return removeItems(last.node, merged, pruned, (path, empty) => {
    const named = valueAt(last.node, config, path);
    // An explicit null in the apply body is preserved, even if validation rejects it later.
    if (named !== undefined) return named === null ? null : empty;
    return owners.some((o) => o.set.has(path)) ? empty : null;
  });
}

interface PruneContext {
  /** True if an ancestor of the current path was in the manager's previous set. */
  underPrevious: boolean;
  /** True if an ancestor list item or map key is unowned and was not in the previous set. Owners are then ignored. */
  underUnowned: boolean;
  /** The key fields of the current list item, which are retained as long as the item exists. */
  keys?: readonly string[] | undefined;
}

/** Collects the paths to prune. A declared struct field counts as owned if any of its descendants is owned. */
function collectPruned(
  last: OwnedSet,
  owners: readonly OwnedSet[],
  value: Value,
  context: PruneContext,
  pruned: FieldSet,
): void {
  let items: Map<string, Value> | undefined;
  for (const [element, current] of last.set.nodes) {
    const field = element.startsWith("f:");
    const name = element.slice(2);
    let child: Value | undefined;
    let childNode: SchemaNode | undefined;
    if (field) {
      if (!isObj(value) || last.node.kind === "list") continue;
      child = getKey(value, name);
      childNode = getChildNode(last.node, name);
    } else {
      if (!Array.isArray(value) || last.node.kind !== "list" || last.node.listType === "atomic") continue;
      items ??= new Map(listElements(last.node, value).elements.map((e, i) => [e, value[i]!]));
      child = items.get(element);
      childNode = last.node.element;
    }
    if (child === undefined) continue;
    if (field && context.keys?.includes(name)) continue;
    // Most fields are scalars that still have an owner.
    const isScalar = typeof child !== "object";
    if (isScalar && !context.underUnowned && owners.some(({ set }) => set.nodes.get(element)?.member)) continue;
    const named = field && isNamedField(last.node, name);
    const wasOwned = current.member || (named && current.below !== undefined);
    const { owned, below } = findOwners(owners, element);
    const shouldPrune = wasOwned &&
      (!owned || context.underUnowned || (named && !retainsPath(childNode, child, below)));
    if (shouldPrune && hasPath(childNode, child)) {
      pruned.add(element);
      continue;
    }
    if (!current.below || !childNode) continue;
    const inner = new FieldSet();
    collectPruned({ node: childNode, set: current.below }, below, child, {
      underPrevious: context.underPrevious || wasOwned,
      underUnowned: context.underUnowned || (!owned && !named && !wasOwned && context.underPrevious),
      keys: field ? undefined : last.node.keys,
    }, inner);
    pruned.attach(element, false, inner);
  }
}

/** Returns whether any manager owns a path element, and the sets that managers own under it. */
function findOwners(owners: readonly OwnedSet[], element: string): { owned: boolean; below: OwnedSet[] } {
  const name = element.startsWith("f:") ? element.slice(2) : undefined;
  let owned = false;
  const below: OwnedSet[] = [];
  for (const { node, set } of owners) {
    const entry = set.nodes.get(element);
    if (!entry) continue;
    if (entry.member || (entry.below && name !== undefined && isNamedField(node, name))) owned = true;
    const child = name === undefined ? node.element : getChildNode(node, name);
    if (entry.below && child) below.push({ node: child, set: entry.below });
  }
  return { owned, below };
}

/**
 * Reports whether a value still contributes a field path after its unowned fields are removed. This matches
 * kube-apiserver, which prunes even an owned struct if only empty lists remain in it.
 */
function retainsPath(node: SchemaNode | undefined, value: Value, owners: readonly OwnedSet[]): boolean {
  // A list or map that pruning empties becomes null, and null contributes a field path.
  if (!node || isLeaf(node, value) || !isObj(value)) return true;
  let hasPathlessChild = false;
  for (const key of Object.keys(value)) {
    const child = getChildNode(node, key);
    if (!hasPath(child, value[key]!)) hasPathlessChild = true;
    else {
      const { owned, below } = findOwners(owners, fieldElement(key));
      if (!owned) continue;
      if (!isNamedField(node, key) || retainsPath(child, value[key]!, below)) return true;
      hasPathlessChild = true;
    }
  }
  return !hasPathlessChild;
}

/** Reports whether a value contributes a field path. An empty associative list does not, so it is not pruned alone. */
function hasPath(node: SchemaNode | undefined, value: Value): boolean {
  if (!node || value === null || isLeaf(node, value)) return true;
  if (Array.isArray(value)) return value.length > 0;
  if (!isObj(value)) return true;
  const keys = Object.keys(value);
  return keys.length === 0 || keys.some((k) => !isNamedField(node, k) || hasPath(getChildNode(node, k), value[k]!));
}

function valueAt(node: SchemaNode, object: Obj, path: readonly string[]): Value | undefined {
  let value: Value | undefined = object;
  let current: SchemaNode | undefined = node;
  for (const element of path) {
    if (isObj(value) && element.startsWith("f:")) {
      value = getKey(value, element.slice(2));
      current = current && getChildNode(current, element.slice(2));
    } else if (Array.isArray(value) && current?.kind === "list" && current.listType !== "atomic") {
      const list: SchemaNode = current;
      value = value.find((item) => itemElement(list, item) === element);
      current = list.element;
    } else return undefined;
  }
  return value;
}

/** Returns the replacement for the map or list at `path` after its last entry was removed. */
type WhenEmptied = (path: readonly string[], empty: Obj | Value[]) => Value;

/** Returns the object without `paths`, sharing unchanged subtrees. A path inside an atomic value empties that value. */
export function removeItems(node: SchemaNode, object: Obj, paths: FieldSet, whenEmptied: WhenEmptied): Obj {
  return new Remover(whenEmptied).visitMap(node, object, paths) ?? {};
}

class Remover {
  private readonly path: string[] = [];
  constructor(private readonly whenEmptied: WhenEmptied) {}

  private visit(node: SchemaNode | undefined, value: Value, paths: FieldSet): Value {
    if (!node || node.kind === "scalar") return value;
    if (isObj(value) && node.kind !== "list") {
      return this.visitMap(node, value, paths) ?? this.whenEmptied(this.path, {});
    }
    if (Array.isArray(value) && node.kind !== "map" && node.kind !== "struct") {
      return this.visitList(node, value, paths) ?? this.whenEmptied(this.path, []);
    }
    return value;
  }

  visitMap(node: SchemaNode, map: Obj, paths: FieldSet): Obj | undefined {
    if (node.atomic) return undefined;
    const out: Obj = {};
    for (const key of Object.keys(map)) {
      const element = fieldElement(key);
      const entry = paths.nodes.get(element);
      if (entry?.member) continue;
      const value = map[key]!;
      putKey(out, key, entry?.below ? this.visitChild(element, getChildNode(node, key), value, entry.below) : value);
    }
    return isEmptyObj(out) ? undefined : out;
  }

  private visitList(node: SchemaNode, list: Value[], paths: FieldSet): Value[] | undefined {
    if (node.kind === "any" || node.listType === "atomic") return undefined;
    const out: Value[] = [];
    for (const [i, element] of listElements(node, list).elements.entries()) {
      const item = list[i]!;
      const entry = paths.nodes.get(element);
      if (entry?.member) continue;
      out.push(entry?.below ? this.visitChild(element, node.element, item, entry.below) : item);
    }
    return out.length === 0 ? undefined : out;
  }

  private visitChild(element: string, node: SchemaNode | undefined, value: Value, paths: FieldSet): Value {
    this.path.push(element);
    const out = this.visit(node, value, paths);
    this.path.pop();
    return out;
  }
}
