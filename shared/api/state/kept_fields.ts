/** Builds the warnings about fields that keep their live value because the cluster cannot change them back. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";

export function describeKeptFields(fields: readonly string[]): string {
  return `keeps the live value of ${fields.join(", ")}, because the cluster cannot change it back`;
}

export function listKeptFieldsWarnings(status: Pick<ReleaseStatus, "keptFields"> | undefined): string[] {
  return (status?.keptFields ?? []).map(({ object, fields }) => `${object} ${describeKeptFields(fields)}`);
}
