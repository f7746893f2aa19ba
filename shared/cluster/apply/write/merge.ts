/**
 * Computes the result of an apply on the client, for the cases that the server cannot merge. It needs no schema:
 * `managedFields` shows the keys of lists, and which values are atomic.
 *
 * @module
 */
import type { Step } from "../../drift/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import type { FieldSet } from "../../../kube/ssa/mod.ts";
import { getListKeys, hasKeys, isOwnEntry, ownFields, resolveElement, unionFields } from "../common/manager.ts";

/** A value of the merged object that the manifest does not set. */
export interface ForeignField {
  path: readonly Step[];
  value: JsonValue;
}

export interface MergeResult {
  object: Unstructured;
  /** The outermost values that come only from the live object. */
  foreign: ForeignField[];
}

type Node = { member: boolean; below: FieldSet | undefined } | undefined;

/** The fields that Convoy and the other managers own at one path. */
interface Owners {
  own: Node;
  others: Node;
}

/** Sets the manifest's fields on the live object, and removes those that only Convoy owns and the manifest lacks. */
export function mergeManifest(manifest: Unstructured, live: Unstructured): MergeResult {
  const others = unionFields((live.metadata.managedFields ?? []).filter((entry) => !isOwnEntry(entry)));
  const owners = { own: { member: false, below: ownFields(live) }, others: { member: false, below: others } };
  const foreign: ForeignField[] = [];
  const object = mergeMap(manifest as unknown as JsonObject, live as unknown as JsonObject, owners, [], foreign);
  return { object: object as unknown as Unstructured, foreign };
}

function merge(
  desired: JsonValue,
  live: JsonValue | undefined,
  owners: Owners,
  path: readonly Step[],
  foreign: ForeignField[],
): JsonValue {
  const hasOwnedParts = (owners.own?.below ?? owners.others?.below) !== undefined;
  const isAtomic = !hasOwnedParts && (owners.own ?? owners.others) !== undefined;
  if (live === undefined || isAtomic) return desired;
  if (desired === null) return (hasOwnedParts ? prune(live, owners) : undefined) ?? null;
  if (isObject(desired) && isObject(live)) return mergeMap(desired, live, owners, path, foreign);
  return Array.isArray(desired) && Array.isArray(live) ? mergeList(desired, live, owners, path, foreign) : desired;
}

function mergeMap(
  desired: JsonObject,
  live: JsonObject,
  owners: Owners,
  path: readonly Step[],
  foreign: ForeignField[],
): JsonObject {
  const out: JsonObject = {};
  for (const [key, value] of Object.entries(desired)) {
    const current = getField(live, key);
    setKey(out, key, merge(value, current, getChildOwners(owners, `f:${key}`), [...path, { key }], foreign));
  }
  for (const [key, current] of Object.entries(live)) {
    const value = Object.hasOwn(desired, key) ? undefined : prune(current, getChildOwners(owners, `f:${key}`));
    if (value === undefined) continue;
    setKey(out, key, value);
    foreign.push({ path: [...path, { key }], value });
  }
  return out;
}

function mergeList(
  desired: JsonValue[],
  live: JsonValue[],
  owners: Owners,
  path: readonly Step[],
  foreign: ForeignField[],
): JsonValue[] {
  const parts = owners.own?.below ?? owners.others?.below;
  const keys = parts
    ? getListKeys(parts)
    : live.every((item) => isObject(item) && "name" in item)
    ? ["name"]
    : undefined;
  if (!parts && !keys) return desired;
  const getItemKeys = (item: JsonValue): [string, JsonValue][] =>
    isObject(item) ? Object.entries(item).filter(([key]) => keys?.includes(key)) : [];
  const isSame = (item: JsonValue, current: JsonValue): boolean =>
    keys ? hasKeys(item, getItemKeys(current)) : item === current;

  // Items of other managers keep their positions, because reordering a pod template would restart the pods.
  const slots: { item: JsonValue; current?: JsonValue; isForeign?: true }[] = desired.map((item) => ({ item }));
  let position = 0;
  for (const current of live) {
    const index = slots.findIndex((s) => !s.isForeign && s.current === undefined && isSame(s.item, current));
    if (index >= 0) {
      slots[index]!.current = current;
      position = index + 1;
      continue;
    }
    const itemOwners = getItemOwners(owners, current);
    if (itemOwners.own?.member && !itemOwners.others?.member || desired.some((item) => isSame(item, current))) continue;
    const rest = prune(current, itemOwners) ?? current;
    const item = isObject(rest) ? { ...Object.fromEntries(getItemKeys(current)), ...rest } : rest;
    slots.splice(position++, 0, { item, isForeign: true });
  }
  return slots.map(({ item, current, isForeign }, index) => {
    const itemPath = [...path, { index, item, ...(keys ? { keys: getItemKeys(current ?? item) } : {}) }];
    if (isForeign) foreign.push({ path: itemPath, value: item });
    return current === undefined ? item : merge(item, current, getItemOwners(owners, current), itemPath, foreign);
  });
}

/** For a live value that is absent from the manifest, removes the fields that only Convoy owns. */
function prune(live: JsonValue, owners: Owners): JsonValue | undefined {
  if (owners.own && !owners.others) return undefined;
  if (!owners.own?.below) return live;
  if (Array.isArray(live)) return mergeList([], live, owners, [], []);
  return isObject(live) ? mergeMap({}, live, owners, [], []) : live;
}

function getChildOwners({ own, others }: Owners, element: string): Owners {
  return { own: own?.below?.nodes.get(element), others: others?.below?.nodes.get(element) };
}

function getItemOwners(list: Owners, item: JsonValue): Owners {
  const find = (node: Node): Node =>
    node?.below?.nodes.entries().find(([element]) => resolveElement(element, [item]).value !== undefined)?.[1];
  return { own: find(list.own), others: find(list.others) };
}
