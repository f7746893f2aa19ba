/**
 * Applies a JSON patch (RFC 6902) as kube-apiserver does. No library is used, because `constructor` and `__proto__`
 * must be ordinary keys, integers beyond 2^53 must stay exact, and `replace` must add a missing key.
 * @module
 */
import {
  cloneJson,
  equalJson,
  isObject,
  type JsonObject,
  type JsonValue,
  setKey,
  stringifyJson,
} from "../../base/json/mod.ts";
import { cloneWithKeyOrder, markSorted, type SortedObjects } from "./serialize.ts";

/** A JSON patch operation that has not been validated yet. */
export type JsonPatchOp = { [key: string]: JsonValue };

/** Maximum nesting depth of an object. It is far above real objects, but low enough to avoid a stack overflow. */
export const MAX_DEPTH = 1_000;

/** Reports that an operation cannot be applied to the document, or that the patch exceeds a limit. */
export class PatchError extends Error {
  constructor(readonly reason: "Invalid" | "TooLarge", message = "the patch cannot be applied") {
    super(message);
  }
}

/** Maximum total number of characters that `copy` operations may add. Each copy can double the document's size. */
const MAX_COPIED = 3 * 1024 * 1024;
/** Maximum total number of list items that a patch may shift. Repeated moves in a long list would take seconds. */
const MAX_SHIFTED = 50_000_000;

interface PatchState {
  /** The number of list items that the patch may still shift. */
  remainingShifts: number;
  /** The objects that the patch has traversed. */
  sorted: SortedObjects;
}

/**
 * Applies the operations to `object` in place.
 * @param sorted Collects the objects that the patch traverses.
 * @returns `object`, or the new root if an operation replaced the entire document.
 * @throws PatchError if an operation is invalid or a limit is exceeded.
 */
export function jsonPatch(
  object: JsonObject,
  ops: readonly JsonPatchOp[],
  sorted: SortedObjects = new Set(),
): JsonObject | JsonValue[] {
  let root: JsonObject | JsonValue[] = object;
  const state: PatchState = { remainingShifts: MAX_SHIFTED, sorted };
  sorted.add(object);
  let copied = 0;
  for (const op of ops) {
    // Only `replace` and `test` may target the document root.
    if (op.path === "" && op.op === "replace") {
      const value = cloneOperand(op);
      if (!isObject(value) && !Array.isArray(value)) throw new PatchError("Invalid");
      root = value;
      if (isObject(value)) sorted.add(value);
      continue;
    }
    if (op.path === "" && op.op === "test") {
      test(root, op, state);
      continue;
    }
    const path = parsePointer(op.path);
    switch (op.op) {
      case "add":
        add(root, path, cloneOperand(op), state);
        break;
      case "remove":
        remove(root, path, state);
        break;
      case "replace":
        replace(root, path, cloneOperand(op), state);
        break;
      case "test":
        test(getValue(root, path, state), op, state);
        break;
      case "move":
        add(root, path, remove(root, parsePointer(op.from), state), state);
        break;
      case "copy": {
        const value = getValue(root, parsePointer(op.from), state);
        checkDepth(value);
        copied += stringifyJson(value).length;
        if (copied > MAX_COPIED) throw new PatchError("TooLarge", `limit is ${MAX_COPIED}`);
        add(root, path, cloneWithKeyOrder(value, sorted), state);
        break;
      }
      default:
        throw new PatchError("Invalid");
    }
  }
  checkDepth(root);
  return root;
}

/** `move` operations can nest a document deeper than the limit for request bodies. */
function checkDepth(value: JsonValue): void {
  if (exceedsDepth(value, MAX_DEPTH)) {
    throw new PatchError("TooLarge", `the patched object exceeds the nesting limit of ${MAX_DEPTH} levels`);
  }
}

/** Applies a `test` operation. The comparison counts as traversing every object in the value. */
function test(value: JsonValue, op: JsonPatchOp, { sorted }: PatchState): void {
  if (!equalJson(value, cloneOperand(op))) throw new PatchError("Invalid");
  markSorted(value, sorted);
}

function exceedsDepth(value: JsonValue, levels: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  return levels === 0 || Object.values(value).some((inner) => exceedsDepth(inner, levels - 1));
}

/**
 * Returns the value at a path. As in kube-apiserver, a missing map key yields null, but a missing list item or parent
 * is an error.
 */
function getValue(root: JsonValue, keys: string[], state: PatchState): JsonValue {
  const parent = getParent(root, keys, state);
  const value = getChild(parent, keys.at(-1)!);
  if (value === undefined && Array.isArray(parent)) throw new PatchError("Invalid");
  return value ?? null;
}

/** Splits a JSON pointer (RFC 6901) into keys. As in kube-apiserver, text before the first slash is ignored. */
function parsePointer(path: JsonValue | undefined): string[] {
  if (typeof path !== "string" || !path.includes("/")) throw new PatchError("Invalid");
  return path.split("/").slice(1).map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
}

/** Returns a copy of the operation's value, or null if it has none. */
function cloneOperand(op: JsonPatchOp): JsonValue {
  return Object.hasOwn(op, "value") ? cloneJson(op.value!) : null;
}

function getChild(value: JsonValue | undefined, key: string): JsonValue | undefined {
  if (Array.isArray(value)) {
    const i = parseIndex(value, key);
    return i === undefined ? undefined : value[i];
  }
  return isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}

/** Parses a list index, or returns undefined. As in kube-apiserver, a negative index counts from the end. */
function parseIndex(list: JsonValue[], key: string): number | undefined {
  if (!INDEX.test(key)) return undefined;
  const i = Number(key) < 0 ? list.length + Number(key) : Number(key);
  return i >= 0 && i < list.length ? i : undefined;
}

const INDEX = /^[-+]?\d+$/;

/** Returns the object or list that contains the last key of the path. */
function getParent(root: JsonValue, keys: string[], { sorted }: PatchState): JsonObject | JsonValue[] {
  let value: JsonValue | undefined = root;
  for (const key of keys.slice(0, -1)) {
    value = getChild(value, key);
    if (isObject(value)) sorted.add(value);
  }
  if (isObject(value) || Array.isArray(value)) return value;
  throw new PatchError("Invalid");
}

function add(root: JsonValue, keys: string[], value: JsonValue, state: PatchState): void {
  const parent = getParent(root, keys, state);
  const key = keys.at(-1)!;
  if (!Array.isArray(parent)) return setKey(parent, key, value);
  // For `add`, a negative index counts from one past the end, so -1 appends.
  const i = key === "-"
    ? parent.length
    : INDEX.test(key)
    ? Number(key) + (Number(key) < 0 ? parent.length + 1 : 0)
    : -1;
  if (i < 0 || i > parent.length) throw new PatchError("Invalid");
  countShifts(state, parent.length - i);
  parent.splice(i, 0, value);
}

function countShifts(state: PatchState, items: number): void {
  state.remainingShifts -= items;
  if (state.remainingShifts < 0) {
    throw new PatchError("TooLarge", `the patch shifts more than ${MAX_SHIFTED} list items`);
  }
}

function replace(root: JsonValue, keys: string[], value: JsonValue, state: PatchState): void {
  const parent = getParent(root, keys, state);
  const key = keys.at(-1)!;
  if (!Array.isArray(parent)) return setKey(parent, key, value);
  const i = parseIndex(parent, key);
  if (i === undefined) throw new PatchError("Invalid");
  parent[i] = value;
}

function remove(root: JsonValue, keys: string[], state: PatchState): JsonValue {
  const parent = getParent(root, keys, state);
  const key = keys.at(-1)!;
  if (Array.isArray(parent)) {
    const i = parseIndex(parent, key);
    if (i === undefined) throw new PatchError("Invalid");
    countShifts(state, parent.length - i);
    return parent.splice(i, 1)[0]!;
  }
  if (!Object.hasOwn(parent, key)) throw new PatchError("Invalid");
  const value = parent[key]!;
  delete parent[key];
  return value;
}
