/** Converts between field sets and their serialized form, fieldsV1. @module */
import type { Obj, Value } from "./contract.ts";
import { FieldSet } from "./field_set.ts";
import { PathElementError, readElement } from "./path_element.ts";
import { compareBytes, isEmptyObj, isObj, putKey } from "./value.ts";

type Order = "custom" | "builtin";

/** Caches parsed sets by object identity, so the fieldsV1 of a cached object is decoded only once. */
const decoded = new WeakMap<Obj, FieldSet>();
/** Caches serialized sets, so an unchanged managedFields entry is not encoded again. */
const encoded = new WeakMap<FieldSet, Partial<Record<Order, Obj>>>();
const MAX_DEPTH = 1000;

/**
 * Parses a fieldsV1 object. The result is cached, so neither the input nor the result may be modified afterward.
 * @throws PathElementError if the object is malformed
 */
export function parseFieldsV1(fields: Obj): FieldSet {
  const existing = decoded.get(fields);
  if (existing) return existing;
  const reader = new Reader();
  const set = reader.readLevel(fields, 0).below ?? new FieldSet();
  decoded.set(fields, set);
  if (reader.canonical && !Object.hasOwn(fields, ".")) encoded.set(set, { custom: fields });
  return set;
}

interface Level {
  member: boolean;
  below: FieldSet | undefined;
}

class Reader {
  /** True while the input matches the canonical encoding for custom kinds, which lets serialization reuse it. */
  canonical = true;

  readLevel(fields: Value, depth: number): Level {
    if (!isObj(fields)) {
      this.canonical = false;
      if (fields === null) return { member: true, below: undefined };
      throw new PathElementError("Cannot read fieldsV1: a value is not an object");
    }
    if (depth > MAX_DEPTH) throw new PathElementError(`Cannot read fieldsV1: nested deeper than ${MAX_DEPTH} levels`);
    let member = false;
    let set: FieldSet | undefined;
    let previous = "";
    let lastFields: Value | undefined;
    let lastNode: Level | undefined;
    for (const key of Object.keys(fields)) {
      if (this.canonical && compareBytes(previous, key) >= 0) this.canonical = false;
      previous = key;
      if (key === ".") {
        member = true;
        const dot = fields[key]!;
        if (!isObj(dot) || !isEmptyObj(dot)) this.canonical = false;
        continue;
      }
      const element = readElement(key);
      if (element !== key) this.canonical = false;
      if (element === undefined) continue;
      const node: Level = lastNode && fields[key] === lastFields ? lastNode : this.readLevel(fields[key]!, depth + 1);
      lastFields = fields[key];
      lastNode = node;
      set ??= new FieldSet();
      const existing = set.nodes.get(element);
      // Merge keys that are different encodings of the same path element.
      if (!existing) set.nodes.set(element, node);
      else {
        const below = existing.below && node.below ? existing.below.union(node.below) : existing.below ?? node.below;
        set.nodes.set(element, { member: existing.member || node.member, below });
      }
    }
    if (member && !set) this.canonical = false;
    return { member: member || !set, below: set };
  }
}

/**
 * Serializes a set as fieldsV1. Like kube-apiserver, it sorts keys bytewise for custom kinds and by decoded value for
 * built-in kinds. The result is cached and must not be modified.
 */
export function serializeFieldsV1(set: FieldSet, order: Order): Obj {
  const existing = encoded.get(set);
  if (existing?.[order]) return existing[order];
  const out = writeLevel(set, order);
  encoded.set(set, { ...existing, [order]: out });
  decoded.set(out, set);
  return out;
}

const LEAF: Obj = Object.freeze({});

function writeLevel(set: FieldSet, order: Order, isMember = false): Obj {
  const out: Obj = isMember ? { ".": LEAF } : {};
  const elements = order === "builtin" ? set.sorted() : [...set.nodes.keys()].sort(compareBytes);
  let last: Level | undefined;
  let child = LEAF;
  for (const element of elements) {
    const node = set.nodes.get(element)!;
    if (!node.below) child = LEAF;
    else if (node.below !== last?.below || node.member !== last.member) {
      child = writeLevel(node.below, order, node.member);
    }
    putKey(out, element, child);
    last = node;
  }
  return out;
}
