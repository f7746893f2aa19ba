/**
 * Builds the warnings about fields that a rollback or a Git revert leaves at their live value, because the cluster
 * rejects the earlier value. An example is the size of a PersistentVolumeClaim that has been expanded.
 * @module
 */
import type { ReleaseStatus } from "../kinds/release_status.ts";

export function describeKeptFields(fields: readonly string[]): string {
  return `keeps the live value of ${fields.join(", ")}, because the cluster cannot change it back`;
}

export function listKeptFieldsWarnings(status: Pick<ReleaseStatus, "keptFields"> | undefined): string[] {
  return (status?.keptFields ?? []).map(({ object, fields }) => `${object} ${describeKeptFields(fields)}`);
}
