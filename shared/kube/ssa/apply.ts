/** Applies a Server-Side Apply patch to one object. @module */
import type { ApplyRequest, ApplyResult, Obj } from "./contract.ts";
import { ConflictError, TypedError } from "./errors.ts";
import { dropLastAppliedConflicts, LAST_APPLIED_MANAGER, withLastApplied } from "./last_applied.ts";
import { ItemError } from "./list_items.ts";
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
import { type OwnedSet, prune } from "./prune.ts";
import { toFieldSet } from "./to_field_set.ts";
import { typingErrors } from "./typing.ts";
import { trackUpdate, withManagedFields } from "./update.ts";
import { copyUnfrozen, copyValue, getKey, isObj } from "./value.ts";

/** The field manager that is assigned the existing fields when an object without managedFields is first applied. */
export const BEFORE_FIRST_APPLY = "before-first-apply";

/**
 * Merges an apply body into the live object and updates field ownership.
 * @throws TypedError if the body does not match the schema, or a list in the live object cannot be merged
 * @throws ConflictError if the body changes a field of another manager and `force` is not set
 */
export function applyPatch(request: ApplyRequest): ApplyResult {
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
    merged = prune(merged, { node: kind.schemas.get(last.apiVersion)!, set: last.set }, owners, body);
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
