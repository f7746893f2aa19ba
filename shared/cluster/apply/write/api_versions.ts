/**
 * Server-side apply converts an object to the API version of each `managedFields` entry. If one conversion fails, every
 * apply fails until that entry is migrated.
 *
 * @module
 */
import type { ManagedFieldsEntry, StatusError, Unstructured } from "../../../kube/client/mod.ts";
import { unionFields } from "../common/manager.ts";
import { withFields } from "./managed_fields.ts";
import { typingErrors } from "../common/errors.ts";

/** Matches errors caused by a removed API version, a failing conversion webhook or a schema mismatch. */
const CONVERSION_FAILED =
  /invalid group\/version|failed to convert|conversion webhook|field not declared in schema|: expected (string|numeric|boolean|list|map)\b/;

export function hasOtherVersions({ apiVersion, metadata }: Unstructured): boolean {
  return metadata.managedFields?.some((entry) => entry.apiVersion !== apiVersion) ?? false;
}

/** Whether migrating the object's `managedFields` to its current API version may fix the error. */
export function needsMigration(live: Unstructured, error: StatusError): boolean {
  return error.code === 500 && !typingErrors(error) && CONVERSION_FAILED.test(error.message) && hasOtherVersions(live);
}

export function migrateEntries(managedFields: readonly ManagedFieldsEntry[], apiVersion: string): ManagedFieldsEntry[] {
  // A manager has one Update entry per API version. Merge them, because the server would keep only one.
  const byManager = Map.groupBy(managedFields, (e) => JSON.stringify([e.manager, e.operation, e.subresource]));
  return [...byManager.values()].map((entries) => withFields({ ...entries.at(-1)!, apiVersion }, unionFields(entries)));
}
