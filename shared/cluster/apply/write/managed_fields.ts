/**
 * Edits to `managedFields` that make server-side apply follow the manifest. The server removes a field only when its
 * sole owner stops sending it, so before an apply:
 *
 * - Convoy takes over the fields of adopted managers.
 * - Managers such as `kubectl-create` lose their share of the fields that the manifest has dropped.
 * - Convoy gives up ignored fields, so that omitting them does not remove them.
 *
 * @module
 */
import { advance, covers, type Pattern } from "../../drift/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { type ManagedFieldsEntry, parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { FieldSet, parseElement, type SchemaNode, serializeFieldsV1 } from "../../../kube/ssa/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../target/mod.ts";
import {
  APPLY_MANAGER,
  FALLBACK_MANAGER,
  hasKeys,
  isOwnEntry,
  parseEntryFields,
  resolveElement,
} from "../common/manager.ts";
import type { ApplyPolicy } from "../preserve/policy.ts";
import { findBuiltinSchema } from "../../../kube/schemas/mod.ts";

/** An edit of `managedFields` that leaves the object's values unchanged. */
export interface OwnershipChange {
  /** The new entries at the indexes of the live ones; undefined removes an entry. Unchanged entries are identical. */
  entries: (ManagedFieldsEntry | undefined)[];
  /** The managers whose fields Convoy takes over. */
  takenOver: string[];
}

/** Convoy owns its owner label and annotation regardless of ignore rules. */
const OWNER_FIELDS = new FieldSet();
OWNER_FIELDS.insert(["f:metadata", "f:labels", `f:${OWNER_LABEL}`]);
OWNER_FIELDS.insert(["f:metadata", "f:annotations", `f:${OWNER_ANNOTATION}`]);

/** Returns the `managedFields` edit that the policy requires, or undefined if none is needed. */
export function planOwnershipChange(
  live: Unstructured,
  desired: Unstructured,
  policy: ApplyPolicy,
): OwnershipChange | undefined {
  const before = live.metadata.managedFields ?? [];
  const adopted = before.map((entry) => policy.adoptedFields(entry));
  const donors = before.filter((_, index) => adopted[index]);
  if (donors.length === 0 && policy.ignore.length === 0 && !before.some(policy.yieldsSharedFields)) return undefined;
  const ownIndex = before.findIndex(isOwnEntry);
  const own = parseEntryFields(before[ownIndex]);
  if (!own && (ownIndex >= 0 || donors.length === 0)) return undefined;

  const all = adopted.reduce<FieldSet>(
    (set, fields) => fields ? set.union(withoutEmptyMaps(fields, live)) : set,
    own ?? new FieldSet(),
  );
  const enforced = new FieldSet();
  const field = policy.enforcedField(live);
  if (field) enforced.insert(["f:spec", `f:${field}`]);
  const managed = withoutIgnored(all, live as unknown as JsonObject, policy.ignore)
    .union(all.intersection(OWNER_FIELDS.union(enforced)));

  const entries = before.map((entry, index) => {
    const fields = adopted[index] || policy.yieldsSharedFields(entry) ? parseEntryFields(entry) : undefined;
    if (!fields) return entry;
    const remaining = adopted[index]
      ? fields.difference(adopted[index])
      : withoutDropped(fields, managed, desired as unknown as JsonObject);
    return remaining.empty ? undefined : remaining.equals(fields) ? entry : withFields(entry, remaining);
  });
  if (!own?.equals(managed)) {
    const base = before[ownIndex] ?? donors.find((entry) => entry.apiVersion === live.apiVersion) ?? donors[0]!;
    // The server drops an empty entry, and stops tracking an object that has no entries.
    const fields = managed.empty ? OWNER_FIELDS : managed;
    entries[own ? ownIndex : entries.length] = withFields(
      { ...base, manager: APPLY_MANAGER, operation: "Apply" },
      fields,
    );
  }
  if (entries.every((entry, index) => entry === before[index])) return undefined;
  const takenOver = donors.map((entry) => entry.manager!).filter((manager) => manager !== FALLBACK_MANAGER);
  return { entries, takenOver: [...new Set(takenOver)] };
}

export function withFields(entry: ManagedFieldsEntry, fields: FieldSet): ManagedFieldsEntry {
  return { ...entry, fieldsV1: serializeFieldsV1(fields, "custom") };
}

/** Removes from `theirs` the fields that Convoy also owns and the manifest no longer has. */
function withoutDropped(theirs: FieldSet, own: FieldSet, manifest: JsonValue | undefined): FieldSet {
  const out = new FieldSet();
  for (const [element, node] of theirs.nodes) {
    const shared = own.nodes.get(element);
    const parsed = parseElement(element);
    const value = parsed.kind === "key" && Array.isArray(manifest)
      ? manifest.find((item) => hasKeys(item, parsed.fields))
      : resolveElement(element, manifest).value;
    const below = node.below && shared?.below ? withoutDropped(node.below, shared.below, value) : node.below;
    // A list item is removed entirely. A map remains while it has fields that only the other manager owns.
    const isDropped = shared && value === undefined && (parsed.kind !== "field" || !below || below.empty);
    if (!isDropped) out.attach(element, node.member, below);
  }
  return out;
}

function withoutIgnored(set: FieldSet, value: JsonValue | undefined, ignore: readonly Pattern[]): FieldSet {
  if (ignore.length === 0) return set;
  const out = new FieldSet();
  for (const [element, node] of set.nodes) {
    const { step, value: child } = resolveElement(element, value);
    const remaining = advance(ignore, step);
    if (covers(remaining)) continue;
    const below = node.below && withoutIgnored(node.below, child, remaining);
    // An emptied parent is given up too: omitting an owned parent would remove the ignored fields in it.
    if (!below?.empty) out.attach(element, node.member, below);
  }
  return out;
}

/**
 * Flux converts a manifest to its Go type, and so applies empty maps such as a pod template's `metadata`. If Convoy
 * adopted and then omitted such a map, the server would remove it with the values that it generated, such as a Job's labels.
 * Returns `fields` without the maps that were applied empty and have been filled by someone else.
 */
function withoutEmptyMaps(fields: FieldSet, live: Unstructured): FieldSet {
  const { group, version } = parseApiVersion(live.apiVersion);
  return filter(fields, live as unknown as JsonObject, findBuiltinSchema(group, version, live.kind));
}

function filter(fields: FieldSet, parent: JsonValue | undefined, parentSchema: SchemaNode | undefined): FieldSet {
  if (!parentSchema) return fields;
  const out = new FieldSet();
  for (const [element, node] of fields.nodes) {
    const { step, value } = resolveElement(element, parent);
    // Clients built before Kubernetes 1.34 send a null timestamp in all metadata.
    if (element === "f:creationTimestamp" && (value ?? null) === null) continue;
    const schema = ("key" in step ? parentSchema.fields?.get(step.key) : undefined) ?? parentSchema.element;
    const below = node.below && filter(node.below, value, schema);
    const isFilled = schema?.kind === "struct" && !schema.atomic && isObject(value) && Object.keys(value).length > 0;
    if (below && !below.empty) out.attach(element, node.member, below);
    else if (node.member && !(isFilled && "key" in step)) out.attach(element, true, undefined);
  }
  return out;
}
