/**
 * Writes a manifest with server-side apply. If the server rejects it for a reason that does not affect Helm or
 * client-side `kubectl apply`, Convoy merges on the client and sends an ordinary create or patch.
 *
 * @module
 */
import type { Release } from "../../../api/mod.ts";
import type { Pattern } from "../../drift/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import {
  isKubeMessage,
  type ManagedFieldsEntry,
  type Resource,
  StatusError,
  type Unstructured,
  type WriteOptions,
} from "../../../kube/client/mod.ts";
import type { Target } from "../../target/mod.ts";
import { allowsUnknownFields } from "../common/annotations.ts";
import { migrateEntries, needsMigration } from "./api_versions.ts";
import { removeIncompatibleFields } from "./incompatible.ts";
import { FALLBACK_MANAGER } from "../common/manager.ts";
import { sendWithoutNulls } from "../common/nulls.ts";
import { mergeManifest } from "./merge.ts";
import { immutableFields } from "./recreate.ts";
import { parseTypingErrors } from "../common/errors.ts";
import { type RequestOptions, sendApply, sendChanges, withCreatePrecondition } from "./requests.ts";

export interface WriteContext {
  target: Pick<Target, "client">;
  resource: Resource;
  release: Release;
  options: RequestOptions & { dryRun?: boolean };
}

interface UpdateResult {
  object: Unstructured;
  /** Paths of live fields that were removed because they are incompatible with the manifest. */
  removed: string[];
  /** Another apply must follow, to record Convoy's fields after a patch or to restore an empty map. */
  needsReapply: boolean;
}

/** Creates the object. @throws StatusError 409 if it exists */
export async function createObject(context: WriteContext, manifest: Unstructured): Promise<Unstructured> {
  const { target, resource, release, options } = context;
  try {
    return await sendApply(target, resource, withCreatePrecondition(manifest), options);
  } catch (error) {
    if (!(error instanceof StatusError) || !needsClientSideMerge(error, manifest, release)) throw error;
    return await sendCreate(context, manifest, { ...options, fieldManager: FALLBACK_MANAGER });
  }
}

/** Creates the object with a plain create request, and handles unknown fields in the same way as an apply. */
export function sendCreate(
  { target, resource, release }: Omit<WriteContext, "options">,
  manifest: Unstructured,
  options: WriteOptions,
): Promise<Unstructured> {
  const request = { ...options, fieldValidation: selectValidation(manifest, release) };
  return sendWithoutNulls(manifest, (body) => target.client.create(resource, body, request));
}

/** Applies `body` to the live object. The paths in `ignore` are never removed. */
export async function updateObject(
  context: WriteContext,
  body: Unstructured,
  live: Unstructured,
  ignore: readonly Pattern[],
): Promise<UpdateResult> {
  const { target, resource, options } = context;
  try {
    const object = await sendApply(target, resource, body, options);
    return { object, removed: [], needsReapply: lostEmptyMap(body.spec, live.spec, object.spec) };
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    if (needsClientSideMerge(error, body, context.release)) return await patchMerged(context, body, live, ignore);
    const migrated = needsMigration(live, error)
      ? migrateEntries(live.metadata.managedFields!, live.apiVersion)
      : undefined;
    if (!migrated && !mayBeIncompatible(error)) throw error;
    return { ...await patchMerged(context, body, live, ignore, migrated), needsReapply: true };
  }
}

/**
 * Merges `body` into the live object on the client, and writes the result in one patch.
 *
 * @param managedFields replaces the live object's entries
 */
export function patchMerged(
  context: WriteContext,
  body: Unstructured,
  live: Unstructured,
  ignore: readonly Pattern[],
  managedFields?: ManagedFieldsEntry[],
): Promise<UpdateResult> {
  return sendWithoutNulls(body, (body) => sendMerged(context, body, live, ignore, managedFields));
}

/**
 * Merges `body` into `edited`, a modified copy of `live`, on the client. One patch then writes both those modifications
 * and `body`.
 */
export async function updateEdited(
  context: WriteContext,
  body: Unstructured,
  live: Unstructured,
  ignore: readonly Pattern[],
  edited: Unstructured,
): Promise<UpdateResult> {
  const result = await sendWithoutNulls(body, (body) => sendMerged(context, body, live, ignore, undefined, edited));
  return { ...result, needsReapply: true };
}

async function sendMerged(
  { target, resource, release, options }: WriteContext,
  body: Unstructured,
  live: Unstructured,
  ignore: readonly Pattern[],
  managedFields?: ManagedFieldsEntry[],
  base: Unstructured = live,
): Promise<UpdateResult> {
  const merged = mergeManifest(body, managedFields ? { ...base, metadata: { ...base.metadata, managedFields } } : base);
  const exact = managedFields !== undefined || body.metadata.resourceVersion !== undefined;
  const request = {
    ...options,
    fieldManager: FALLBACK_MANAGER,
    fieldValidation: selectValidation(body, release),
    exact,
  };
  const send = (object: Unstructured, overrides: WriteContext["options"] = {}): Promise<Unstructured> =>
    sendChanges(target, resource, live, object, { ...request, ...overrides });
  const isValid = (object: Unstructured): Promise<boolean> =>
    send(object, { dryRun: true, onWarning: () => {} }).then(() => true, (error) => {
      if (error instanceof StatusError && [400, 403, 422].includes(error.code)) return false;
      throw error;
    });
  try {
    return { object: await send(merged.object), removed: [], needsReapply: false };
  } catch (error) {
    if (!(error instanceof StatusError) || !mayBeIncompatible(error)) throw error;
    const resolution = await removeIncompatibleFields(merged, error, ignore, isValid);
    if (!resolution) throw error;
    return { object: await send(resolution.object), removed: resolution.removed, needsReapply: false };
  }
}

/**
 * The server removes a map along with its last field, even if the manifest has `{}` there. A second apply
 * restores the map, which would otherwise be reported as drift.
 */
function lostEmptyMap(desired: unknown, before: unknown, after: unknown): boolean {
  if (!desired || typeof desired !== "object" || !before) return false;
  if (!after) return isObject(desired);
  return Object.entries(desired).some(([key, value]) => lostEmptyMap(value, Object(before)[key], Object(after)[key]));
}

function needsClientSideMerge(error: StatusError, manifest: Unstructured, release: Release): boolean {
  const errors = parseTypingErrors(error);
  if (errors) {
    const isAllowedField = (text: string): boolean =>
      isKubeMessage(text, "UndeclaredField") && allowsUnknownFields(manifest, release);
    return errors.every((text) => isKubeMessage(text, "InvalidListKey") || isAllowedField(text));
  }
  // The live object may also have a list with duplicate or missing keys.
  if (error.code === 500) return isKubeMessage(error.message, "InvalidListKey");
  // The server drops nulls from custom resources in every request except an apply.
  return error.code === 422 &&
    (error.status.details?.causes ?? []).some((c) => isKubeMessage(c.message, "EndsWithNull"));
}

/** Whether a validation error could be caused by live fields that the manifest does not set. */
function mayBeIncompatible(error: StatusError): boolean {
  const causes = error.status.details?.causes ?? [];
  return error.code === 422 && causes.length > 0 && !immutableFields(error) &&
    causes.every(({ field }) => field && field !== "patch" && !field.startsWith("metadata"));
}

function selectValidation(manifest: Unstructured, release: Release): "Warn" | "Strict" {
  return allowsUnknownFields(manifest, release) ? "Warn" : "Strict";
}
