/** Applies a Server-Side Apply patch to one object. @module */
import type { ApplyRequest, ApplyResult, Obj, SchemaNode } from "./contract.ts";
import { ConflictError, TypedError } from "./errors.ts";
import { ItemError, withSharedElements } from "./list_items.ts";
import {
  decodeManaged,
  encodeManaged,
  getManagedFields,
  type ManagedEntries,
  type ManagerId,
  managerKey,
} from "./managed.ts";
import { mergeObjects } from "./merge.ts";
import { currentEntries, ignoredFields, takeOwnership, UNOWNED_FIELDS, withoutManagedFields } from "./ownership.ts";
import { type OwnedSet, pruneUnownedFields } from "./prune.ts";
import { toFieldSet } from "./to_field_set.ts";
import { typingErrors } from "./typing.ts";
import { trackUpdate, withManagedFields } from "./update.ts";
import { byteLength, copyUnfrozen, copyValue, getKey, isObj } from "./value.ts";
import { compareFields } from "./compare.ts";
import { encodeJson, formatFieldPath, parseExactJson } from "./path_element.ts";

/** The field manager that is assigned the existing fields when an object without managedFields is first applied. */
export const BEFORE_FIRST_APPLY = "before-first-apply";

/** The only field manager for which the last-applied annotation is read and updated. */
const LAST_APPLIED_MANAGER = "kubectl";
const ANNOTATION = "kubectl.kubernetes.io/last-applied-configuration";
/** The maximum total size of an object's annotations, in bytes. */
const MAX_ANNOTATION_BYTES = 256 * 1024;

/**
 * Merges an apply body into the live object and updates field ownership.
 * @throws TypedError if the body does not match the schema, or a list in the live object cannot be merged
 * @throws ConflictError if the body changes a field of another manager and `force` is not set
 */
export function applyPatch(request: ApplyRequest): ApplyResult {
  return withSharedElements(() => checkAndApply(request));
}

function checkAndApply(request: ApplyRequest): ApplyResult {
  const node = request.kind.schemas.get(request.apiVersion);
  if (!node) throw new Error(`Cannot apply at "${request.apiVersion}": the kind has no such version`);
  const live = request.live ? withoutManagedFields(request.live) : {};
  const base = loadEntries(request, live);
  const errors = typingErrors(node, request.config);
  if (errors.length > 0) {
    throw new TypedError(
      errors,
      `failed to create typed patch object (${formatObjectIdentity(request.config, request)}): `,
    );
  }
  try {
    return applyTyped(request, live, base);
  } catch (error) {
    if (error instanceof ItemError) {
      throw new TypedError(
        [{ field: "", message: error.message }],
        `failed to create typed live object (${formatObjectIdentity(live, request)}): `,
      );
    }
    // kubectl may take over the fields set by its own client-side apply without forcing.
    if (!(error instanceof ConflictError) || request.manager !== LAST_APPLIED_MANAGER) throw error;
    const remaining = dropLastAppliedConflicts(node, live, request.apiVersion, error);
    if (remaining) throw remaining;
    return applyTyped({ ...request, force: true }, live, base);
  }
}

/** Returns the live object's managedFields. If it has none, `before-first-apply` owns all existing fields. */
function loadEntries(request: ApplyRequest, live: Obj): ManagedEntries {
  const { kind, apiVersion, subresource, now } = request;
  const managed = decodeManaged(getManagedFields(request.live)) ?? new Map();
  if (managed.size > 0 || !request.live) return managed;
  try {
    const manager = { kind, apiVersion, manager: BEFORE_FIRST_APPLY, now, ...(subresource ? { subresource } : {}) };
    return trackUpdate(manager, managed, {}, live);
  } catch (error) {
    if (!(error instanceof ItemError)) throw error;
    const errors = typingErrors(kind.schemas.get(apiVersion)!, live, true);
    throw new TypedError(
      errors.length > 0 ? errors : [{ field: "", message: error.message }],
      `failed to create manager for existing fields: failed to convert new object (${
        formatObjectIdentity(live, request)
      }) to smd typed: `,
    );
  }
}

function applyTyped(request: ApplyRequest, live: Obj, base: ManagedEntries): ApplyResult {
  const { kind, apiVersion, config, force, now } = request;
  const node = kind.schemas.get(apiVersion)!;
  const body = withoutManagedFields(config);
  const id: ManagerId = {
    manager: request.manager,
    operation: "Apply",
    apiVersion,
    subresource: request.subresource ?? "",
  };
  const key = managerKey(id);
  const ignored = ignoredFields(kind, request.subresource);
  const managed = currentEntries(kind, base);
  const last = managed.get(key);
  const applied = toFieldSet(node, body).recursiveDifference(ignored);
  managed.set(key, { ...id, set: applied, ...(last?.time === undefined ? {} : { time: last.time }) });

  let merged = mergeObjects(node, live, body);
  if (last && !last.set.subsetOf(applied)) {
    const owners: OwnedSet[] = [...managed.values()].map((e) => ({
      node: kind.schemas.get(e.apiVersion)!,
      set: e.set,
    }));
    merged = pruneUnownedFields(merged, { node: kind.schemas.get(last.apiVersion)!, set: last.set }, owners, body);
  }
  takeOwnership(managed, key, { kind, apiVersion, before: live, after: merged, ignored }, force);
  // Like kube-apiserver, treat `managedFields: null` in the body as a change.
  const unchanged = merged === live && request.live !== undefined && body === config;

  const entry = managed.get(key);
  if (entry) {
    const owned = entry.set.difference(UNOWNED_FIELDS);
    // Reuse the previous set if it is equal, because its serialized form is cached.
    const set = last?.set.equals(owned) ? last.set : owned;
    if (set.empty) managed.delete(key);
    else managed.set(key, { ...entry, set, ...(unchanged ? {} : { time: now }) });
  }
  const object = withManagedFields(
    request.shareFrozen ? copySharingFrozen(merged, request.subresource === "status") : copyValue(merged),
    encodeManaged(managed, kind.flavor),
  );
  return { object: request.manager === LAST_APPLIED_MANAGER ? withLastApplied(object, config) : object, unchanged };
}

/**
 * Copies an object but shares its frozen list items. A status write shares all frozen values, because admission does
 * not modify it. Metadata is always copied in full.
 */
function copySharingFrozen(merged: Obj, isStatus: boolean): Obj {
  const { metadata } = merged;
  const copy = copyUnfrozen(merged, isStatus);
  if (metadata !== undefined) copy.metadata = copyValue(metadata);
  return copy;
}

/** Formats an object as `namespace/name; group/version, Kind=kind` for error messages. */
export function formatObjectIdentity(object: Obj, request: Pick<ApplyRequest, "apiVersion">): string {
  const metadata = getKey(object, "metadata");
  const text = (key: string) => {
    const value = isObj(metadata) ? getKey(metadata, key) : undefined;
    return typeof value === "string" ? value : "";
  };
  const kind = getKey(object, "kind");
  // Go prints the slash even when the group is empty.
  const version = request.apiVersion.includes("/") ? request.apiVersion : `/${request.apiVersion}`;
  return `${text("namespace")}/${text("name")}; ${version}, Kind=${typeof kind === "string" ? kind : ""}`;
}

function getAnnotations(object: Obj): Obj | undefined {
  const metadata = getKey(object, "metadata");
  const annotations = isObj(metadata) ? getKey(metadata, "annotations") : undefined;
  return isObj(annotations) ? annotations : undefined;
}

/**
 * Supports the migration from kubectl's client-side apply to `kubectl apply --server-side`.
 * Drops the conflicts on fields that client-side apply set and that have not changed since.
 * @returns the remaining conflicts, or undefined if there are none and the apply may be forced
 */
function dropLastAppliedConflicts(
  node: SchemaNode,
  live: Obj,
  apiVersion: string,
  conflict: ConflictError,
): ConflictError | undefined {
  const allowed = findUnchangedPaths(node, live, apiVersion);
  if (!allowed) return conflict;
  const remaining = conflict.causes.filter((cause) => !allowed.has(cause.field));
  return remaining.length === 0 ? undefined : new ConflictError(remaining);
}

function findUnchangedPaths(node: SchemaNode, live: Obj, apiVersion: string): Set<string> | undefined {
  const text = getKey(getAnnotations(live) ?? {}, ANNOTATION);
  if (typeof text !== "string" || text === "") return undefined;
  try {
    const applied = parseExactJson(text);
    if (!isObj(applied) || applied.apiVersion !== apiVersion || typingErrors(node, applied).length > 0) {
      return undefined;
    }
    const { added, modified, removed } = compareFields(node, applied, live);
    const set = toFieldSet(node, applied).difference(modified).difference(added).difference(removed);
    return new Set(set.paths().map(formatFieldPath));
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof ItemError) return undefined;
    throw error;
  }
}

/** Rewrites an existing last-applied annotation from the apply body, or removes it if it would be too large. */
function withLastApplied(object: Obj, config: Obj): Obj {
  const annotations = getAnnotations(object);
  if (!annotations || !Object.hasOwn(annotations, ANNOTATION)) return object;
  const metadata = object.metadata as Obj;
  const { [ANNOTATION]: _old, ...rest } = annotations;
  const text = encodeJson(withoutAnnotation(config)) + "\n";
  const next: Obj = { ...rest, [ANNOTATION]: text };
  const bytes = Object.keys(next).reduce((n, k) => n + byteLength(k) + byteLength(String(next[k])), 0);
  return { ...object, metadata: { ...metadata, annotations: bytes > MAX_ANNOTATION_BYTES ? rest : next } };
}

function withoutAnnotation(config: Obj): Obj {
  const annotations = getAnnotations(config);
  const metadata = config.metadata;
  if (!isObj(metadata)) return config;
  const { annotations: _all, ...bare } = metadata;
  const { [ANNOTATION]: _old, ...rest } = annotations ?? {};
  return { ...config, metadata: Object.keys(rest).length > 0 ? { ...bare, annotations: rest } : bare };
}
