/**
 * Detects from the live object that an apply would change nothing: Convoy owns exactly the fields in the body, and each
 * has the same value. False is inconclusive, because the server may normalize a value or add defaults to it.
 *
 * @module
 */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { type FieldSet, parseElement } from "../../../kube/ssa/mod.ts";
import { sameQuantity } from "../../drift/mod.ts";
import { isOwnEntry, parseEntryFields, resolveElement, unionFields } from "../common/manager.ts";

/** Lists with more items are not compared locally, so the apply is always sent. */
const MAX_ITEMS = 100;

interface Comparison {
  isBuiltIn: boolean;
  /** Compares a value that Convoy owns atomically. `path` has the fieldsV1 elements that lead to it. */
  isEqual(desired: JsonValue, current: JsonValue | undefined, path: readonly string[]): boolean;
}

/** Whether applying `body` is certain to change nothing. `live` must include its managedFields. */
export function isSettled(live: Unstructured, body: Unstructured): boolean {
  const isBuiltIn = hasBuiltInGroup(body);
  return compare(live, body, { isBuiltIn, isEqual: isBuiltIn ? isStoredAs : (a, b) => equalJson(a, b) });
}

/** Whether Convoy owns exactly the fields in `body`. A client that changes or removes a field takes it from Convoy. */
export function ownsExactly(live: Unstructured, body: Unstructured): boolean {
  return compare(live, body, { isBuiltIn: hasBuiltInGroup(body), isEqual: () => true });
}

function hasBuiltInGroup({ apiVersion }: Unstructured): boolean {
  return !parseApiVersion(apiVersion).group.includes(".");
}

/** Whether the server stores `desired` as `current`. It covers the two normalizations that most Pod templates meet. */
function isStoredAs(desired: JsonValue, current: JsonValue | undefined, path: readonly string[]): boolean {
  if (equalJson(desired, current)) return true;
  if (path.at(-1) === "f:fieldRef" && isObject(desired)) return equalJson({ apiVersion: "v1", ...desired }, current);
  // The server preserves the notation of a quantity: binary, exponent or decimal.
  const notation = (value: unknown): string | undefined => /i$|e(?=.)/i.exec(String(value))?.[0];
  return path.at(-3) === "f:resources" && ["f:limits", "f:requests"].includes(path.at(-2)!) &&
    sameQuantity(desired, current) && notation(desired) === notation(current);
}

function compare(live: Unstructured, body: Unstructured, comparison: Comparison): boolean {
  const entries = live.metadata.managedFields ?? [];
  const entry = entries.find(isOwnEntry);
  const own = parseEntryFields(entry);
  if (!own || entry!.apiVersion !== body.apiVersion) return false;
  // The apiVersion, kind, name and namespace are not tracked in managedFields.
  const { apiVersion: _version, kind: _kind, metadata, ...content } = body as unknown as JsonObject;
  const { name: _name, namespace: _namespace, ...writable } = metadata as JsonObject;
  return isSame(
    own,
    unionFields(entries),
    { ...content, metadata: writable },
    live as unknown as JsonObject,
    comparison,
  );
}

/**
 * @param own Convoy's fields below this value, or undefined if it owns the value atomically
 * @param all the fields of all managers below this value
 */
function isSame(
  own: FieldSet | undefined,
  all: FieldSet | undefined,
  desired: JsonValue,
  current: JsonValue | undefined,
  comparison: Comparison,
  path: readonly string[] = [],
): boolean {
  const { isBuiltIn, isEqual } = comparison;
  if (!own) {
    // The server records ownership of empty values but does not store them.
    if (isEmpty(desired)) return current === undefined || isEqual(desired, current, path);
    return all === undefined && isEqual(desired, current, path);
  }
  const isChildSame = (element: string, value: JsonValue, live: JsonValue | undefined) =>
    isSame(own.nodes.get(element)!.below, all?.nodes.get(element)?.below, value, live, comparison, [...path, element]);
  const elements = [...own.nodes.keys()];
  if (isObject(desired) && isObject(current)) {
    // An empty list map has no owner, and neither has a null that was omitted from a custom resource.
    const isUntracked = (key: string) =>
      !own.nodes.has(`f:${key}`) && (desired[key] === null ? current[key] === undefined : Array.isArray(desired[key]) &&
        isEmpty(desired[key]) && (equalJson(current[key], []) || isBuiltIn && current[key] === undefined));
    const keys = Object.keys(desired).filter((key) => !isUntracked(key));
    return keys.length === elements.length && elements.every((element) => {
      const { value } = resolveElement(element, desired);
      return value !== undefined && isChildSame(element, value, resolveElement(element, current).value);
    });
  }
  if (!Array.isArray(desired) || !Array.isArray(current)) return false;
  if (desired.length !== elements.length || current.length > MAX_ITEMS) return false;
  let last = -1;
  return desired.every((item) => {
    const element = elements.find((e) => isElement(e, item, own));
    if (element === undefined) return false;
    const indexes = current.flatMap((live, index) =>
      resolveElement(element, [live]).value === undefined ? [] : [index]
    );
    // An apply reorders items to match the manifest. Duplicate keys are left to the server.
    if (indexes.length !== 1 || indexes[0]! <= last) return false;
    last = indexes[0]!;
    return isChildSame(element, item, current[last]);
  });
}

const isEmpty = (value: JsonValue) => value === null || typeof value === "object" && Object.keys(value).length === 0;

/** Whether a fieldsV1 element identifies the list item. A key that the item omits is defaulted and has no owner. */
function isElement(element: string, item: JsonValue, list: FieldSet): boolean {
  const e = parseElement(element);
  if (e.kind === "value") return equalJson(e.value, item);
  if (e.kind !== "key" || !isObject(item)) return false;
  const below = list.nodes.get(element)!.below;
  return e.fields.every(([k, v]) => item[k] === undefined ? !below?.nodes.has(`f:${k}`) : equalJson(item[k], v));
}
