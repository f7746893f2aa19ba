/**
 * Server-side apply converts an object to the API version of each `managedFields` entry. If one conversion fails, every
 * apply fails until that entry is migrated.
 *
 * @module
 */
import {
  isKubeMessage,
  type ManagedFieldsEntry,
  type StatusError,
  type Unstructured,
} from "../../../kube/client/mod.ts";
import { unionFields } from "../common/manager.ts";
import { withFields } from "./managed_fields.ts";
import { parseTypingErrors } from "../common/errors.ts";

export function hasOtherVersions({ apiVersion, metadata }: Unstructured): boolean {
  return metadata.managedFields?.some((entry) => entry.apiVersion !== apiVersion) ?? false;
}

/** Whether migrating the object's `managedFields` to its current API version may fix the error. */
export function needsMigration(live: Unstructured, error: StatusError): boolean {
  return error.code === 500 && !parseTypingErrors(error) && isKubeMessage(error.message, "ConversionFailed") &&
    hasOtherVersions(live);
}

export function migrateEntries(managedFields: readonly ManagedFieldsEntry[], apiVersion: string): ManagedFieldsEntry[] {
  // A manager has one Update entry per API version. Merge them, because the server would keep only one.
  const byManager = Map.groupBy(managedFields, (e) => JSON.stringify([e.manager, e.operation, e.subresource]));
  return [...byManager.values()].map((entries) => withFields({ ...entries.at(-1)!, apiVersion }, unionFields(entries)));
}
