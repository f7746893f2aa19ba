/** Decodes, encodes, sorts and caps managedFields entries. @module */
import type { ManagedEntry, Obj, Value } from "./contract.ts";
import { EMPTY, type FieldSet } from "./field_set.ts";
import { parseFieldsV1, serializeFieldsV1 } from "./fields_v1.ts";
import { encodeJson, PathElementError } from "./path_element.ts";
import { compareBytes, getKey, isObj } from "./value.ts";

export interface ManagerId {
  manager: string;
  operation: "Apply" | "Update";
  apiVersion: string;
  subresource: string;
}

export interface Entry extends ManagerId {
  set: FieldSet;
  /** The RFC 3339 time at which the manager last changed the object, if any. */
  time?: string;
}

/** Decoded managedFields entries, keyed by {@link managerKey}. */
export type ManagedEntries = Map<string, Entry>;

/** The number of Update entries above which the oldest ones are merged. */
const MAX_UPDATE_ENTRIES = 10;
/** The field manager that receives the fields of merged Update entries. */
const ANCIENT_CHANGES = "ancient-changes";

/** Returns an entry's unique key, which sorts as in kube-apiserver. Only Update keys include the apiVersion. */
export function managerKey(id: ManagerId): string {
  let out = "{";
  if (id.manager !== "") out += `"manager":${encodeJson(id.manager)},`;
  out += `"operation":"${id.operation}"`;
  if (id.operation === "Update") out += `,"apiVersion":${encodeJson(id.apiVersion)}`;
  if (id.subresource !== "") out += `,"subresource":${encodeJson(id.subresource)}`;
  return out + "}";
}

/** Returns the raw `metadata.managedFields` of an object, or undefined if it is unset or null. */
export function getManagedFields(object: Obj | undefined): Value | undefined {
  const metadata = object && getKey(object, "metadata");
  return isObj(metadata) ? getKey(metadata, "managedFields") ?? undefined : undefined;
}

/** Decodes managedFields, or returns undefined if any entry is malformed. The last of duplicate entries wins. */
export function decodeManaged(entries: Value | undefined): ManagedEntries | undefined {
  const out: ManagedEntries = new Map();
  if (entries === undefined || entries === null) return out;
  if (!Array.isArray(entries)) return undefined;
  for (const raw of entries) {
    const entry = isObj(raw) ? decodeEntry(raw) : undefined;
    if (!entry) return undefined;
    out.set(managerKey(entry), entry);
  }
  return out;
}

function decodeEntry(raw: Obj): Entry | undefined {
  const operation = getString(raw, "operation");
  const apiVersion = getString(raw, "apiVersion");
  if (operation !== "Apply" && operation !== "Update") return undefined;
  if (apiVersion === "" || getString(raw, "fieldsType") !== "FieldsV1") return undefined;
  const fields = getKey(raw, "fieldsV1");
  const time = getString(raw, "time");
  try {
    return {
      manager: getString(raw, "manager"),
      operation,
      apiVersion,
      subresource: getString(raw, "subresource"),
      set: isObj(fields) ? parseFieldsV1(fields) : EMPTY,
      ...(time === "" ? {} : { time }),
    };
  } catch (error) {
    if (error instanceof PathElementError) return undefined;
    throw error;
  }
}

function getString(entry: Obj, key: string): string {
  const value = getKey(entry, key);
  return typeof value === "string" ? value : "";
}

/** Reports whether the client requests a managedFields reset by sending `[{}]` or, for built-in kinds, `[]`. */
export function isReset(fields: Value | undefined, flavor: "custom" | "builtin"): boolean {
  if (!Array.isArray(fields)) return false;
  if (fields.length === 0) return flavor === "builtin";
  return fields.length === 1 && isObj(fields[0]) && isEmptyEntry(fields[0]);
}

function isEmptyEntry(entry: Obj): boolean {
  return Object.values(entry).every((value) => value === null || value === "");
}

/** Serializes entries in the order used by kube-apiserver. Returns undefined if there are none. */
export function encodeManaged(managed: ManagedEntries, flavor: "custom" | "builtin"): ManagedEntry[] | undefined {
  if (managed.size === 0) return undefined;
  return [...managed.values()].sort(compareEntries).map((entry) => {
    const fieldsV1 = serializeFieldsV1(entry.set, flavor);
    const out: Partial<ManagedEntry> = { apiVersion: entry.apiVersion, fieldsType: "FieldsV1", fieldsV1 };
    if (entry.manager !== "") out.manager = entry.manager;
    out.operation = entry.operation;
    if (entry.subresource !== "") out.subresource = entry.subresource;
    if (entry.time !== undefined) out.time = entry.time;
    return out as ManagedEntry;
  });
}

function compareEntries(a: Entry, b: Entry): number {
  return compareBytes(a.operation, b.operation) || (a.time === b.time ? 0 : toSeconds(a.time) - toSeconds(b.time)) ||
    compareBytes(a.manager, b.manager) || compareBytes(a.apiVersion, b.apiVersion) ||
    compareBytes(a.subresource, b.subresource);
}

function toSeconds(time: string | undefined): number {
  if (time === undefined) return 0;
  const ms = Date.parse(time);
  return Number.isNaN(ms) ? 0 : Math.floor(ms / 1000);
}

/** Merges the oldest Update entries until the cap is met. Entries of different apiVersions are never merged. */
export function capUpdates(managed: ManagedEntries): void {
  const updates = [...managed].filter(([, e]) => e.operation === "Update");
  let count = updates.length;
  if (count <= MAX_UPDATE_ENTRIES) return;
  updates.sort(([x, a], [y, b]) => toSeconds(a.time) - toSeconds(b.time) || compareBytes(x, y));
  const oldestByVersion = new Map<string, string>();
  for (const [id, entry] of updates) {
    if (count <= MAX_UPDATE_ENTRIES) return;
    const first = oldestByVersion.get(entry.apiVersion);
    if (first === undefined) {
      oldestByVersion.set(entry.apiVersion, id);
      continue;
    }
    const bucket: ManagerId = {
      manager: ANCIENT_CHANGES,
      operation: "Update",
      apiVersion: entry.apiVersion,
      subresource: "",
    };
    const bucketId = managerKey(bucket);
    if (id === bucketId) continue;
    const into = managed.get(bucketId) ?? managed.get(first)!;
    if (!managed.has(bucketId)) managed.delete(first);
    managed.delete(id);
    managed.set(bucketId, {
      ...bucket,
      set: into.set.union(entry.set),
      ...(entry.time === undefined ? {} : { time: entry.time }),
    });
    count--;
  }
}
