/** Merges an apply body into the live object. @module */
import type { Obj, SchemaNode, Value } from "./contract.ts";
import { listElements } from "./list_items.ts";
import { getChildNode } from "./schema.ts";
import { equalValue, getKey, isEmptyObj, isObj, putKey } from "./value.ts";

/**
 * Returns the merged object, or `live` itself if nothing changes. The result shares subtrees with both arguments, so
 * the caller must copy it before modifying it.
 * @throws ItemError if an associative list in `live` contains an invalid item
 */
export function mergeObjects(node: SchemaNode, live: Obj, config: Obj): Obj {
  let out: Obj | undefined;
  for (const key in config) {
    if (live[key] === config[key]) continue;
    const before = getKey(live, key);
    const after = before === undefined ? config[key]! : merge(getChildNode(node, key), before, config[key]!);
    if (after === before) continue;
    out ??= { ...live };
    putKey(out, key, after);
  }
  return out ?? live;
}

function merge(node: SchemaNode | undefined, live: Value, config: Value): Value {
  if (!node || node.kind === "scalar") return mergeLeaf(live, config);
  const list = node.kind === "list" || (node.kind === "any" && Array.isArray(config));
  if (list) {
    if (node.kind === "any" || node.listType === "atomic") return mergeLeaf(live, config);
    const x = Array.isArray(live) ? live : [];
    const y = Array.isArray(config) ? config : [];
    if (x.length === 0 && y.length === 0) return mergeLeaf(live, config);
    // Applying null or [] to a non-empty associative list leaves its items in place.
    return y.length === 0 ? live : x.length === 0 ? config : mergeLists(node, x, y);
  }
  if (node.kind === "any" && config !== null && !isObj(config)) return mergeLeaf(live, config);
  if (node.atomic) return mergeLeaf(live, config);
  const x = isObj(live) ? live : undefined;
  const y = isObj(config) ? config : undefined;
  if ((!x || isEmptyObj(x)) && (!y || isEmptyObj(y))) return mergeLeaf(live, config);
  if (!y || isEmptyObj(y)) return live;
  return mergeObjects(node, x ?? {}, y);
}

function mergeLeaf(live: Value, config: Value): Value {
  if (!Array.isArray(live) || !Array.isArray(config)) return equalValue(live, config) ? live : config;
  // Later steps skip the items that come from the live list. A full history loses its first item when it gains one.
  const shift = live.length > 1 && !equalValue(live[0], config[0]) && equalValue(live[1], config[0]) ? 1 : 0;
  return reuseList(live, config.map((item, i) => equalValue(live[i + shift], item) ? live[i + shift]! : item));
}

/** Returns `live` if `merged` consists of the same items. */
function reuseList(live: Value[], merged: Value[]): Value[] {
  return merged.length === live.length && merged.every((item, i) => item === live[i]) ? live : merged;
}

/**
 * Merges two associative lists. Applied items follow the order of the apply body, and the other live items retain their
 * relative order. Items present in both lists determine how the two sequences interleave.
 */
function mergeLists(node: SchemaNode, live: Value[], config: Value[]): Value[] {
  const { elements: configElements, isUnique } = listElements(node, config);
  const { elements: liveElements } = listElements(node, live);
  if (liveElements === configElements && isUnique) {
    return reuseList(live, config.map((item, i) => merge(node.element, live[i]!, item)));
  }
  const liveItems = new Map<string, Value>();
  // If the live list has duplicates of a key, the applied item replaces them instead of being merged.
  liveElements.forEach((e, i) => liveItems.set(e, liveItems.has(e) ? null : live[i]!));
  const configItems = new Map(configElements.map((e, i) => [e, config[i]!]));
  const shared = configElements.filter((e) => liveItems.has(e));

  const out: Value[] = [];
  const emitted = new Set<string>();
  let next = 0;
  let i = 0;
  let j = 0;
  const emit = (element: string) => {
    emitted.add(element);
    const before = liveItems.get(element);
    const after = configItems.get(element)!;
    out.push(before === undefined || before === null ? after : merge(node.element, before, after));
  };
  while (i < live.length || j < config.length) {
    const liveKey = liveElements[i];
    const configKey = configElements[j];
    if (liveKey !== undefined && configKey !== undefined) {
      if (liveKey === configKey) {
        emit(configKey);
        i++;
        j++;
        next++;
        continue;
      }
      if (configItems.has(liveKey) && next < shared.length && shared[next] !== liveKey) {
        i++;
        continue;
      }
    }
    if (liveKey !== undefined) {
      if (!configItems.has(liveKey)) {
        out.push(live[i++]!);
        continue;
      }
      if (emitted.has(liveKey)) i++;
    }
    if (configKey !== undefined) {
      emit(configKey);
      if (shared[next] === configKey) next++;
      j++;
    }
  }
  return reuseList(live, out);
}
