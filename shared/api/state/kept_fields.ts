/** Records in `status.warnings` the fields that the cluster cannot change back. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";

const KEEPS = " keeps the live value of ";
const CAUSE = ", because the cluster cannot change it back";

export function describeKeptFields(fields: readonly string[]): string {
  return `${KEEPS}${fields.join(", ")}${CAUSE}`.trim();
}

export function isKeptFieldsWarning(text: string): boolean {
  return text.includes(KEEPS) && text.endsWith(CAUSE);
}

export function listKeptFieldsWarnings(status: ReleaseStatus | undefined): string[] {
  return (status?.warnings ?? []).filter(isKeptFieldsWarning);
}

/**
 * Returns the new value of `status.warnings`.
 * @param objects the kept fields of every object of the Render, by its name in messages. An object that was not sent has
 * undefined, and its warning stays.
 */
export function withKeptFieldsWarnings(
  warnings: readonly string[],
  objects: ReadonlyMap<string, readonly string[] | undefined>,
): string[] {
  const stored = new Map(warnings.filter(isKeptFieldsWarning).map((text) => [text.split(KEEPS)[0]!, text]));
  const kept = [...objects].flatMap(([name, fields]) =>
    fields ? fields.length > 0 ? `${name} ${describeKeptFields(fields)}` : [] : stored.get(name) ?? []
  );
  return [...kept, ...warnings.filter((text) => !isKeptFieldsWarning(text))];
}
