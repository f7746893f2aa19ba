/** Transfers field ownership between managers and detects conflicts. @module */
import type { KindInfo, Obj, SchemaNode } from "./contract.ts";
import { compareFields, type Comparison } from "./compare.ts";
import { ConflictError } from "./errors.ts";
import { EMPTY, FieldSet } from "./field_set.ts";
import { goQuote } from "./go_text.ts";
import type { Entry, ManagedEntries } from "./managed.ts";
import { formatFieldPath } from "./path_element.ts";
import { reconcileSet } from "./reconcile.ts";
import { getProtectedPaths } from "./finish.ts";
import { compareBytes, isObj } from "./value.ts";
import { withZeroValues } from "./zero_value.ts";

/** The identity and server-set fields, which a write never takes ownership of. */
export const UNOWNED_FIELDS: FieldSet = buildSet(
  ["apiVersion"],
  ["kind"],
  ["metadata"],
  ...[
    "name",
    "namespace",
    "creationTimestamp",
    "generation",
    "managedFields",
    "resourceVersion",
    "uid",
    "selfLink",
    "clusterName",
  ].map((name) => ["metadata", name]),
);

const STATUS = buildSet(["status"]);

function buildSet(...paths: (readonly string[])[]): FieldSet {
  const out = new FieldSet();
  for (const path of paths) out.insert(path.map((name) => "f:" + name));
  return out;
}

const protectedSets = new WeakMap<KindInfo, FieldSet>();

/** Returns the fields that a write to `subresource` cannot change, and therefore neither owns nor conflicts on. */
export function ignoredFields(kind: KindInfo, subresource: string | undefined): FieldSet {
  if (!kind.statusSubresource) return EMPTY;
  if (subresource !== "status") return subresource ? EMPTY : STATUS;
  let paths = protectedSets.get(kind);
  if (!paths) protectedSets.set(kind, paths = buildSet(...getProtectedPaths(kind)));
  return paths;
}

/** The schema that each set is known to fit, so that the sets of other managers are not walked at every write. */
const reconciled = new WeakMap<FieldSet, SchemaNode>();

/** Adapts managedFields entries to the current schema, and drops those whose version was removed from the kind. */
export function currentEntries(kind: KindInfo, managed: ManagedEntries): ManagedEntries {
  const out: ManagedEntries = new Map();
  for (const [id, entry] of managed) {
    const node = kind.schemas.get(entry.apiVersion);
    if (!node) continue;
    const set = reconciled.get(entry.set) === node ? entry.set : reconcileSet(node, entry.set);
    reconciled.set(set, node);
    out.set(id, set === entry.set ? entry : { ...entry, set });
  }
  return out;
}

/** Returns the object without `metadata.managedFields`. All other values are shared with the argument. */
export function withoutManagedFields(object: Obj): Obj {
  const metadata = object.metadata;
  if (!isObj(metadata) || !Object.hasOwn(metadata, "managedFields")) return object;
  const { managedFields: _removed, ...rest } = metadata;
  return { ...object, metadata: rest };
}

interface Change {
  kind: KindInfo;
  apiVersion: string;
  before: Obj;
  after: Obj;
  ignored: FieldSet;
}

/**
 * Removes the added, modified and removed paths of a write from every entry except `self`.
 * @param managed the entries to modify in place, from which empty entries are deleted
 * @returns the changed paths at the apiVersion of the write
 * @throws ConflictError if another entry owns an added or modified path and `force` is false
 */
export function takeOwnership(managed: ManagedEntries, self: string, change: Change, force: boolean): Comparison {
  const byNode = new Map<SchemaNode, Comparison>();
  const compare = (node: SchemaNode): Comparison => {
    let comparison = byNode.get(node);
    if (!comparison) {
      const normalize = change.kind.flavor === "builtin"
        ? (object: Obj) => withZeroValues(node, object)
        : (object: Obj) => object;
      const raw = compareFields(node, normalize(change.before), normalize(change.after));
      comparison = {
        added: raw.added.recursiveDifference(change.ignored),
        modified: raw.modified.recursiveDifference(change.ignored),
        removed: raw.removed.recursiveDifference(change.ignored),
      };
      byNode.set(node, comparison);
    }
    return comparison;
  };
  const writerChanges = compare(change.kind.schemas.get(change.apiVersion)!);
  const conflicts: [id: string, entry: Entry, set: FieldSet][] = [];
  const removals: [id: string, set: FieldSet][] = [];
  for (const [id, entry] of managed) {
    if (id === self) continue;
    const changes = compare(change.kind.schemas.get(entry.apiVersion)!);
    const set = entry.set.intersection(changes.modified).union(entry.set.intersection(changes.added));
    if (!set.empty) conflicts.push([id, entry, set]);
    if (!entry.set.intersection(changes.removed).empty) removals.push([id, changes.removed]);
  }
  if (conflicts.length > 0 && !force) throw buildConflictError(conflicts);
  for (const [id, , set] of conflicts) subtract(managed, id, set);
  for (const [id, set] of removals) subtract(managed, id, set);
  for (const [id, entry] of managed) if (entry.set.empty) managed.delete(id);
  return writerChanges;
}

function subtract(managed: ManagedEntries, id: string, set: FieldSet): void {
  const entry = managed.get(id)!;
  const rest = entry.set.difference(set);
  if (!rest.equals(entry.set)) managed.set(id, { ...entry, set: rest });
}

/** Builds the error for a 409 response, with causes sorted by manager and then by path. */
function buildConflictError(conflicts: [id: string, entry: Entry, set: FieldSet][]): ConflictError {
  conflicts.sort(([a], [b]) => compareBytes(a, b));
  const causes = conflicts.flatMap(([, entry, set]) => {
    const message = `conflict with ${formatManager(entry)}`;
    return set.paths().map((path) => ({ field: formatFieldPath(path), message }));
  });
  return new ConflictError(causes);
}

function formatManager(entry: Entry): string {
  let out = goQuote(entry.manager);
  if (entry.subresource !== "") out += ` with subresource ${goQuote(entry.subresource)}`;
  if (entry.operation === "Update") out += ` using ${entry.apiVersion}`;
  return out;
}
