/** Convoy's field managers on target clusters, and helpers for reading `managedFields`. @module */
import type { Step } from "../../drift/mod.ts";
import { equalJson, isObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import type { ManagedFieldsEntry, Unstructured } from "../../../kube/client/mod.ts";
import { FieldSet, parseElement, parseFieldsV1 } from "../../../kube/ssa/mod.ts";

/** Applies and dry runs use the same manager, so that a dry run shows exactly what an apply would change. */
export const APPLY_MANAGER = "convoy";

/** The manager for manifests that server-side apply rejects. Its fields then move to {@link APPLY_MANAGER}. */
export const FALLBACK_MANAGER = "convoy-client-side";

export function isOwnEntry(entry: ManagedFieldsEntry): boolean {
  return entry.manager === APPLY_MANAGER && entry.operation === "Apply" && !entry.subresource;
}

/** Whether Convoy has applied the object. This is more reliable than the owner label, which controllers may copy. */
export function wasApplied({ metadata }: Pick<Unstructured, "metadata">): boolean {
  return metadata.managedFields?.some(isOwnEntry) ?? false;
}

/** Parses the fields of a `managedFields` entry. Returns undefined if they are missing or malformed. */
export function parseEntryFields(entry: ManagedFieldsEntry | undefined): FieldSet | undefined {
  if (!entry || !isObject(entry.fieldsV1)) return undefined;
  try {
    return parseFieldsV1(entry.fieldsV1);
  } catch {
    return undefined;
  }
}

export function unionFields(entries: readonly ManagedFieldsEntry[]): FieldSet {
  return entries.reduce((set, entry) => set.union(parseEntryFields(entry) ?? new FieldSet()), new FieldSet());
}

/** Returns the fields of a live object that Convoy owns through server-side apply. */
export function ownFields(live: Unstructured): FieldSet | undefined {
  return parseEntryFields(live.metadata.managedFields?.find(isOwnEntry));
}

/** Resolves a fieldsV1 element, such as `f:spec`, to the value in `parent` and the corresponding path step. */
export function resolveElement(
  element: string,
  parent: JsonValue | undefined,
): { step: Step; value: JsonValue | undefined } {
  const parsed = parseElement(element);
  if (parsed.kind === "field") {
    const value = isObject(parent) ? getField(parent, parsed.name) : undefined;
    return { step: { key: parsed.name }, value };
  }
  const list = Array.isArray(parent) ? parent : [];
  if (parsed.kind === "key") {
    const index = list.findIndex((item) => isObject(item) && parsed.fields.every(([k, v]) => equalJson(item[k], v)));
    return { step: { index, keys: parsed.fields, item: list[index] }, value: list[index] };
  }
  const index = parsed.kind === "index" ? parsed.index : list.findIndex((item) => equalJson(item, parsed.value));
  return { step: { index }, value: list[index] };
}

/** Whether a manifest's list item has these key values. An omitted key is assumed to default to the given value. */
export function hasKeys(item: JsonValue, keys: readonly (readonly [string, JsonValue])[]): boolean {
  if (!isObject(item) || keys.every(([key]) => (item[key] ?? null) === null)) return keys.every(([, v]) => v === "");
  return keys.length > 0 && keys.every(([k, v]) => equalJson(item[k] ?? (k === "protocol" ? "TCP" : v), v));
}

/** Returns the key names of a list map, or undefined for other lists. */
export function getListKeys(list: FieldSet | undefined): string[] | undefined {
  for (const element of list?.nodes.keys() ?? []) {
    const parsed = parseElement(element);
    if (parsed.kind === "key") return parsed.fields.map(([name]) => name);
  }
  return undefined;
}
